import { namesOf, systemLookUp } from "../sockets/index.ts";
import { type Certificate, hostProblem } from "../x509/index.ts";

/**
 * Why a client's certificate is not valid for the client's address; undefined if it is, or if it
 * lists neither IP addresses nor DNS names (etcd: `checkCertSAN`). A DNS name matches if it
 * resolves to the address, or if the address resolves to it.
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

/**
 * Whether one of the DNS names belongs to the address. All look-ups run in parallel and the first
 * match decides, so a name that hangs delays no other.
 */
function isNamed(address: string, dns: readonly string[]): Promise<boolean> {
  const covers = (found: string): boolean =>
    dns.some((given) => {
      const [pattern, name] = [given.toLowerCase(), found.replace(/\.$/, "")];
      return pattern.startsWith("*.") ? name.endsWith(pattern.slice(1)) : name === pattern;
    });
  const over = new AbortController();
  const leadsHere = async (name: string): Promise<boolean> =>
    (await systemLookUp(name, over.signal).catch(() => [])).some((one) => one.address === address);
  const checks = [
    namesOf(address).then((names) => names.some(covers)),
    ...dns.filter((name) => !name.startsWith("*.")).map(leadsHere),
  ];
  return new Promise<boolean>((resolve) => {
    const all = checks.map(async (check) => (await check) && resolve(true));
    void Promise.allSettled(all).then(() => resolve(false));
  }).finally(() => over.abort());
}
