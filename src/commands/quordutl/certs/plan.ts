/** Decides which files a run writes. It reads and writes none itself. */
import { createPrivateKey, type KeyObject } from "node:crypto";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { PAIR_NAMES } from "../../../wire/tls/index.ts";
import {
  type Authority,
  authorityCertificate,
  type Certificate,
  chainProblem,
  hostsOf,
  issueCertificate,
  newKey,
  parseAuthorities,
  parseKeyPair,
  pemText,
  Pool,
  type Subject,
} from "../../../wire/x509/index.ts";
import { LOOPBACK, type Wanted } from "./subjects.ts";

export const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Certificates begin this much earlier, so that a machine whose clock is late accepts them. */
const CLOCK_SKEW_MS = DAY_MS;

export const CA_CERT = `${PAIR_NAMES.authority}.crt`;
export const CA_KEY = `${PAIR_NAMES.authority}.key`;

/** The folder before the run. */
export interface Folder {
  readonly files: readonly string[];
  /** The text of a file; undefined only if there is no such entry. Throws if it cannot be read. */
  read(file: string): string | undefined;
}

/** One pair of files after the run. */
export interface Outcome {
  readonly name: string;
  readonly kind: "authority" | Subject["kind"];
  /** "rekeyed" is a renewal with another key, so that its holder needs both files. */
  readonly action: "created" | "renewed" | "rekeyed" | "kept";
  readonly certificate: Certificate;
  /** The files to write, by name, with the key before its certificate. */
  readonly writes: readonly (readonly [file: string, text: string])[];
}

interface Period {
  readonly nowMs: number;
  readonly days: number;
}

/** The outcome for the authority, then one for each subject. Throws `Exit` if it refuses. */
export function plan(folder: Folder, wanted: readonly Wanted[], period: Period): Outcome[] {
  const { key, ...first } = existingAuthority(folder, period) ?? newAuthority(folder, period);
  const authority = { certificate: first.certificate, key };
  return [first, ...wanted.map((one) => issue(folder, one, { authority, ...period }))];
}

function refuse(reason: string): never {
  throw new Exit(EXIT.error, `${reason}. Nothing was changed`);
}

const START_ANEW = "For a new authority, use an empty folder";

function existingAuthority(folder: Folder, { nowMs }: Period): (Outcome & Authority) | undefined {
  const [cert, key] = [folder.read(CA_CERT), folder.read(CA_KEY)];
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined || key === undefined) {
    const [has, lacks] = cert === undefined ? [CA_KEY, CA_CERT] : [CA_CERT, CA_KEY];
    refuse(`the folder has ${has} but no ${lacks}; put that back. ${START_ANEW}`);
  }
  const secret = parsed(CA_KEY, () => createPrivateKey(key));
  // While an authority is being replaced, the file has the old one and the new one.
  const [certificate] = parsed(CA_CERT, () => certificatesIn(cert))
    .filter((one) => isKeyOf(one, key))
    .toSorted((a, b) => b.notAfterMs - a.notAfterMs);
  if (certificate === undefined) refuse(`${CA_KEY} is not the key of ${CA_CERT}. ${START_ANEW}`);
  if (certificate.notAfterMs < nowMs) {
    refuse(`${CA_CERT} expired on ${dayText(certificate.notAfterMs)}. ${START_ANEW}`);
  }
  const name = PAIR_NAMES.authority;
  return { name, kind: "authority", action: "kept", certificate, key: secret, writes: [] };
}

function newAuthority(folder: Folder, { nowMs, days }: Period): Outcome & Authority {
  // Whoever holds that certificate would not trust the new ones.
  const other = folder.files.find((file) => file.endsWith(".crt"));
  if (other !== undefined) {
    refuse(`the folder has ${other} but no ${CA_CERT} and ${CA_KEY}; put them back. ${START_ANEW}`);
  }
  const key = newKey();
  const from = new Date(nowMs - CLOCK_SKEW_MS);
  const until = new Date(nowMs + Math.max(days, AUTHORITY_DAYS) * DAY_MS);
  const cert = authorityCertificate(key, { from, until });
  return {
    name: PAIR_NAMES.authority,
    kind: "authority",
    action: "created",
    certificate: certificatesIn(cert)[0]!,
    key,
    writes: [
      [CA_KEY, keyText(key)],
      [CA_CERT, cert],
    ],
  };
}

/**
 * A renewal keeps the key. Then only one file changes, and no crash and no slow copy can leave a
 * member with a certificate for another key.
 */
function issue(
  folder: Folder,
  wanted: Wanted,
  { authority, nowMs, days }: Period & { readonly authority: Authority },
): Outcome {
  const { name, kind } = wanted;
  const [certFile, keyFile] = [`${name}.crt`, `${name}.key`];
  const [oldCert, oldKey] = [folder.read(certFile), folder.read(keyFile)];
  const old =
    oldCert === undefined ? undefined : parsed(certFile, () => certificatesIn(oldCert))[0];
  const key = oldKey === undefined ? newKey() : parsed(keyFile, () => createPrivateKey(oldKey));
  const cert = issueCertificate(authority, {
    subject: renewed(wanted, old),
    key,
    from: new Date(nowMs - CLOCK_SKEW_MS),
    until: new Date(Math.min(nowMs + days * DAY_MS, authority.certificate.notAfterMs)),
  });
  const certificate = certificatesIn(cert)[0]!;
  // An authority from elsewhere may be no authority at all, or be limited in names and usages.
  const roots = new Pool([authority.certificate]);
  for (const usage of kind === "member" ? (["server", "client"] as const) : (["client"] as const)) {
    const problem = chainProblem([certificate], { roots, nowMs, usage });
    if (problem !== undefined) refuse(`${CA_CERT} cannot sign ${certFile}: ${problem}`);
  }
  const keyWrites = oldKey === undefined ? [[keyFile, keyText(key)] as const] : [];
  const action = old === undefined ? "created" : isKeyOf(old, keyText(key)) ? "renewed" : "rekeyed";
  return { name, kind, action, certificate, writes: [...keyWrites, [certFile, cert]] };
}

/**
 * The subject of the certificate that replaces `old`. Refuses to replace that of somebody else. A
 * member keeps its other hosts, unless the command line has both its name and its hosts.
 */
function renewed(wanted: Wanted, old: Certificate | undefined): Subject {
  const before = old === undefined ? [] : hostsOf(old);
  const taken = (holder: string, advice: string): never =>
    refuse(`${wanted.name}.crt is the certificate of ${holder}; ${advice}`);
  const holder = before.length > 0 ? before.join(", ") : `the user ${old?.subject.commonName}`;
  if (wanted.kind === "client") {
    const isSame =
      old === undefined || (before.length === 0 && old.subject.commonName === wanted.name);
    return isSame ? wanted : taken(holder, "choose another name");
  }
  if (old !== undefined && before.length === 0) taken(holder, "choose another name, as NAME=HOST");
  const kept = wanted.isNameImplied ? before : [];
  if (kept.length > 0 && !kept.includes(wanted.hosts[0]!)) {
    taken(holder, "write NAME=HOST to change its hosts, or to add a member with another name");
  }
  const hosts = [...wanted.hosts, ...kept].filter((host) => !LOOPBACK.includes(host));
  return { ...wanted, hosts: [...new Set([...hosts, ...LOOPBACK])] };
}

function certificatesIn(pem: string): readonly Certificate[] {
  const { certificates } = parseAuthorities(pem);
  if (certificates.length === 0) throw new Error("it has no complete certificate");
  return certificates;
}

function isKeyOf({ der }: Certificate, key: string): boolean {
  try {
    parseKeyPair({ cert: pemText(der), key });
    return true;
  } catch {
    return false;
  }
}

/** The result of `parse`. If that throws, the run is refused with the name of the file. */
function parsed<T>(file: string, parse: () => T): T {
  try {
    return parse();
  } catch {
    const isAuthority = file === CA_CERT || file === CA_KEY;
    const advice = isAuthority
      ? `put a good copy back. ${START_ANEW}`
      : "delete it to get a new one";
    return refuse(`${file} is damaged${file.endsWith(".key") ? " or encrypted" : ""}; ${advice}`);
  }
}

const keyText = (key: KeyObject): string => key.export({ type: "pkcs8", format: "pem" }).toString();

/** The day in UTC, such as `2027-12-27`. */
export const dayText = (ms: number): string => new Date(ms).toISOString().slice(0, 10);
