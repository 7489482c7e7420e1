/** Writes certificates field by field, also ones that no tool would issue. */
import { constants, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import {
  BIT_STRING,
  BOOLEAN,
  field,
  GENERALIZED_TIME,
  INTEGER,
  NESTED,
  NULL,
  OCTET_STRING,
  OID,
  SEQUENCE,
  SET,
  TAGGED,
  UTC_TIME,
} from "./der.ts";
import { ipBytes } from "./ip.ts";
import { NAME_TAG } from "./names.ts";

export interface Holder {
  /** The common name. */
  readonly name: string;
  /** The tag of the name's string; UTF8String by default. */
  readonly tag?: number;
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

export interface Extension {
  readonly id: string;
  readonly value: Buffer;
  readonly isCritical?: boolean;
}

export interface Details {
  readonly version?: number;
  /** One byte. */
  readonly serial?: number;
  /** As in DER. A text of 15 characters becomes a GeneralizedTime. */
  readonly from?: string;
  readonly until?: string;
  readonly hash?: keyof typeof HASH_ARCS;
  /** Signs by RSA-PSS, if the key is for RSA. */
  readonly saltLength?: number;
  /** Changes the bytes before they are signed. */
  readonly damage?: (body: Buffer) => void;
}

/** `key` is the name of a curve, or the size of an RSA key. */
export function holder(name: string, key: string | number = "P-256"): Holder {
  if (typeof key === "number")
    return { name, ...generateKeyPairSync("rsa", { modulusLength: key }) };
  if (key === "ed25519") return { name, ...generateKeyPairSync(key) };
  return { name, ...generateKeyPairSync("ec", { namedCurve: key }) };
}

/** The certificate of `subject`, in DER. */
export function issue(
  subject: Holder,
  issuer: Holder,
  extensions: readonly Extension[] = [],
  details: Details = {},
): Buffer {
  const { version = 3, serial = 1, from = "200101000000Z", until = "21200101000000Z" } = details;
  const { algorithm, signatureOf } = signer(issuer.privateKey, details);
  const encoded = extensions.map(({ id, value, isCritical }) =>
    sequence(oid(id), isCritical ? TRUE : NONE, field(OCTET_STRING, value)),
  );
  const body = sequence(
    version === 1 ? NONE : field(NESTED, small(version - 1)),
    small(serial),
    algorithm,
    nameOf(issuer),
    sequence(time(from), time(until)),
    nameOf(subject),
    subject.publicKey.export({ type: "spki", format: "der" }),
    encoded.length === 0 ? NONE : field(NESTED + 3, sequence(...encoded)),
  );
  details.damage?.(body);
  return sequence(body, algorithm, field(BIT_STRING, Buffer.of(0), signatureOf(body)));
}

/** A list that revokes a serial number of one byte, in DER. */
export function revocationList(issuer: Holder, serial: number): Buffer {
  const { algorithm, signatureOf } = signer(issuer.privateKey, {});
  const since = time("200101000000Z");
  const body = sequence(algorithm, nameOf(issuer), since, sequence(sequence(small(serial), since)));
  return sequence(body, algorithm, field(BIT_STRING, Buffer.of(0), signatureOf(body)));
}

const USAGES = {
  server: "1.3.6.1.5.5.7.3.1",
  client: "1.3.6.1.5.5.7.3.2",
  code: "1.3.6.1.5.5.7.3.3",
  any: "2.5.29.37.0",
};

/** Extensions. Names are written like `dns:a.test` or `address:10.0.0.0/255.0.0.0`. Policy 0 is any policy. */
export const has = {
  authority: (pathLength?: number) => standard(19, sequence(TRUE, small(pathLength))),
  noAuthority: () => standard(19, sequence()),
  keyUsage: (bits: number) => standard(15, field(BIT_STRING, Buffer.of(0, bits))),
  usages: (...names: (keyof typeof USAGES)[]) =>
    standard(37, sequence(...names.map((name) => oid(USAGES[name])))),
  names: (...names: string[]) => standard(17, sequence(...names.map(generalName))),
  constraints: ({ permitted = [], excluded = [] }: { permitted?: string[]; excluded?: string[] }) =>
    standard(30, sequence(subtrees(NESTED, permitted), subtrees(NESTED + 1, excluded))),
  keyId: (id: number) => standard(14, small(id, OCTET_STRING)),
  issuerKeyId: (id: number) => standard(35, sequence(small(id, TAGGED))),
  policies: (...ids: number[]) => standard(32, sequence(...ids.map((id) => sequence(policy(id))))),
  mappings: (...pairs: number[][]) =>
    standard(33, sequence(...pairs.map((pair) => sequence(...pair.map(policy))))),
  policyLimits: (explicit?: number, mapping?: number) =>
    standard(36, sequence(small(explicit, TAGGED), small(mapping, TAGGED + 1))),
  anyPolicyLimit: (count: number) => standard(54, small(count)),
  unknown: () => standard(99, sequence()),
};

const NONE = Buffer.alloc(0);
const TRUE = field(BOOLEAN, Buffer.of(0xff));
const UTF8_STRING = 12;
const REGISTERED_ID = TAGGED + 8;

const sequence = (...parts: Buffer[]): Buffer => field(SEQUENCE, ...parts);
const small = (byte: number | undefined, tag = INTEGER): Buffer =>
  byte === undefined ? NONE : field(tag, Buffer.of(byte));
const standard = (arc: number, value: Buffer): Extension => ({ id: `2.5.29.${arc}`, value });
const policy = (id: number): Buffer => oid(`2.5.29.32.${id}`);
const time = (text: string): Buffer =>
  field(text.length === 15 ? GENERALIZED_TIME : UTC_TIME, Buffer.from(text));

function nameOf({ name, tag = UTF8_STRING }: Holder): Buffer {
  return sequence(field(SET, sequence(oid("2.5.4.3"), field(tag, Buffer.from(name)))));
}

function subtrees(tag: number, names: readonly string[]): Buffer {
  return names.length === 0
    ? NONE
    : field(tag, ...names.map((name) => sequence(generalName(name))));
}

function generalName(text: string): Buffer {
  const kind = text.split(":", 1)[0] as keyof typeof NAME_TAG;
  const name = text.slice(kind.length + 1);
  const parts =
    kind === "address" ? name.split("/").map((ip) => ipBytes(ip)!) : [Buffer.from(name)];
  return field(NAME_TAG[kind] ?? REGISTERED_ID, ...parts);
}

function oid(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split(".").map(Number);
  const high = (arc: number): number[] =>
    arc === 0 ? [] : [...high(arc >> 7), 0x80 | (arc & 0x7f)];
  return field(
    OID,
    Buffer.from([40 * first + second, ...rest].flatMap((arc) => high(arc >> 7).concat(arc & 0x7f))),
  );
}

/** The last arcs of the identifiers of each hash: alone, with RSA and with ECDSA. */
const HASH_ARCS = {
  sha1: { alone: 0, rsa: 5, ec: "1" },
  sha224: { alone: 4, rsa: 14, ec: "3.1" },
  sha256: { alone: 1, rsa: 11, ec: "3.2" },
  sha384: { alone: 2, rsa: 12, ec: "3.3" },
  sha512: { alone: 3, rsa: 13, ec: "3.4" },
};

function signer(key: KeyObject, { hash = "sha256", saltLength }: Details) {
  const { alone, rsa, ec } = HASH_ARCS[hash];
  const pkcs1 = (arc: number, parameters: Buffer) =>
    sequence(oid(`1.2.840.113549.1.1.${arc}`), parameters);
  const by = (algorithm: Buffer, digest: string | null, options = {}) => ({
    algorithm,
    signatureOf: (body: Buffer) => sign(digest, body, { key, ...options }),
  });
  if (key.asymmetricKeyType === "ed25519") return by(sequence(oid("1.3.101.112")), null);
  if (key.asymmetricKeyType === "ec") return by(sequence(oid(`1.2.840.10045.4.${ec}`)), hash);
  if (saltLength === undefined) return by(pkcs1(rsa, field(NULL)), hash);
  const digest = sequence(oid(`2.16.840.1.101.3.4.2.${alone}`), field(NULL));
  const parameters = [digest, pkcs1(8, digest), small(saltLength)].map((each, i) =>
    field(NESTED + i, each),
  );
  return by(pkcs1(10, sequence(...parameters)), hash, {
    padding: constants.RSA_PKCS1_PSS_PADDING,
    saltLength,
  });
}
