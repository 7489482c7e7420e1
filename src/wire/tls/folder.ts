/**
 * The folder of `--certs`, as `quordutl certs` writes it or as cert-manager fills a secret:
 *
 *   ca.crt               the authorities
 *   NAME.crt, NAME.key   the pair of a member or a client
 *   root.crt, root.key   the administrator's pair
 *   tls.crt, tls.key     a pair under Kubernetes' names, for whoever reads the folder
 *
 * A program chooses its pair once, at its start. The files are then followed like any others.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { ipBytes, ipText } from "../x509/index.ts";
import type { TlsFiles } from "./files.ts";

/** The names with a fixed meaning, without `.crt` and `.key`. */
export const PAIR_NAMES = { authority: "ca", administrator: "root", shared: "tls" } as const;

/**
 * The name of the pair for a host: the first label of a DNS name, or an IP address with `_` for
 * each colon. A wildcard is for all members, and gets the shared name.
 */
export function pairNameOf(host: string): string {
  const address = ipBytes(host);
  if (address !== undefined) return ipText(address).replaceAll(":", "_");
  return host.startsWith("*.") ? PAIR_NAMES.shared : host.split(".", 1)[0]!.toLowerCase();
}

/**
 * Fills the paths that `given` leaves empty with a member's files in `folder`. `hosts` are those
 * that the member advertises to its peers. Throws if the folder has no pair for the member.
 */
export function memberFilesIn(
  folder: string,
  { name, hosts }: { readonly name: string; readonly hosts: readonly string[] },
  given: TlsFiles,
): TlsFiles {
  const names = [name, PAIR_NAMES.shared, ...[...hosts, name].map(pairNameOf)];
  const own = names.filter(
    (one) => one !== PAIR_NAMES.authority && one !== PAIR_NAMES.administrator,
  );
  return fill(folder, given, () => own);
}

/**
 * Fills the paths that `given` leaves empty with a client's files in `folder`: the administrator's
 * pair, the shared one, or else the only one. An empty `folder` changes nothing. Throws if the
 * folder has no such pair.
 */
export function clientFilesIn(folder: string, given: TlsFiles): TlsFiles {
  if (folder === "") return given;
  const usual = [PAIR_NAMES.administrator, PAIR_NAMES.shared];
  return fill(folder, given, (present) => (present.length === 1 ? present : usual));
}

/** `wanted` is given the names of the folder's pairs, and returns names with the best one first. */
function fill(
  folder: string,
  given: TlsFiles,
  wanted: (present: readonly string[]) => readonly string[],
): TlsFiles {
  const caFile = given.caFile || join(folder, `${PAIR_NAMES.authority}.crt`);
  if (given.certFile !== "" && given.keyFile !== "") return { ...given, caFile };
  const present = readdirSync(folder)
    .filter((file) => file.endsWith(".crt"))
    .map((file) => file.slice(0, -".crt".length))
    .filter((name) => name !== PAIR_NAMES.authority);
  const names = [...new Set(wanted(present))];
  const found = names.find((name) => present.includes(name));
  if (found === undefined) {
    throw new Error(`${folder} has no ${names.map((name) => `${name}.crt`).join(" and no ")}`);
  }
  return {
    caFile,
    certFile: given.certFile || join(folder, `${found}.crt`),
    keyFile: given.keyFile || join(folder, `${found}.key`),
  };
}
