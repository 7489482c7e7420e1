import { lookup, reverse } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { plainAddress, shortAddress } from "../sockets/index.ts";
import { type Certificate, hostProblem } from "../x509/index.ts";

/**
 * Why a client's certificate is not valid for the client's address; undefined if it is, or if it
 * has no names (etcd: `checkCertSAN`). Names are resolved, and the address is resolved to names.
 */
export async function addressProblem(
  certificate: Certificate,
  address: string,
): Promise<string | undefined> {
  const { dns = [], addresses = [] } = certificate.names ?? {};
  if (addresses.length > 0) {
    const problem = hostProblem(certificate, address);
    if (problem === undefined || dns.length === 0) return problem;
  }
  if (dns.length === 0 || (await isNamed(address, dns))) return undefined;
  const names = dns.map((name) => JSON.stringify(name)).join(" ");
  return `tls: "${address}" does not match any of DNSNames [${names}]`;
}

async function isNamed(address: string, dns: readonly string[]): Promise<boolean> {
  const wildcards = dns.filter((name) => name.startsWith("*.")).map((name) => name.slice(1));
  const names = dns.filter((name) => !name.startsWith("*."));
  for (const found of await namesOf(address)) {
    const name = found.replace(/\.$/, "");
    if (names.includes(name) || wildcards.some((end) => name.endsWith(end))) return true;
  }
  for (const name of names) {
    const found = await lookup(name, { all: true }).catch(() => []);
    if (found.some((one) => one.address === address)) return true;
  }
  return false;
}

/** As Go's `LookupAddr`. Node's `reverse` leaves out the first name of a line in the hosts file. */
async function namesOf(address: string): Promise<string[]> {
  const listed = namesInHosts(await readFile("/etc/hosts", "utf8").catch(() => ""), address);
  return listed.length > 0 ? listed : reverse(address).catch(() => []);
}

/** All names that the text of a hosts file has for an address. */
export function namesInHosts(hosts: string, address: string): string[] {
  return hosts.split("\n").flatMap((line) => {
    const [first = "", ...names] = line.split("#", 1)[0]!.trim().split(/\s+/);
    return shortAddress(plainAddress(first)) === address ? names : [];
  });
}
