import type { Certificate } from "./certificate.ts";
import { ipBytes, ipText } from "./ip.ts";

/** From this number on, a message counts the names of a certificate and does not list them. */
const LISTED_MAX = 100;

/** The DNS names and IP addresses for which a certificate is valid. */
export function hostsOf({ names }: Certificate): string[] {
  return names === undefined ? [] : [...names.dns, ...names.addresses.map(ipText)];
}

/**
 * Why a certificate is not valid for a host name or IP address; undefined if it is (Go:
 * `VerifyHostname`). Only alternative names count. A wildcard is the whole first label, and stands
 * for one label. The zone of an address is ignored.
 */
export function hostProblem(certificate: Certificate, host: string): string | undefined {
  const { dns = [], addresses = [] } = certificate.names ?? {};
  const bare = host.startsWith("[") && host.endsWith("]") ? host.slice(1, -1) : host;
  const address = ipBytes(bare);
  if (certificate.names === undefined && matches(certificate.subject.commonName, host)) {
    return "x509: certificate relies on legacy Common Name field, use SANs instead";
  }
  if (address === undefined) {
    if (dns.some((name) => matches(name, host))) return undefined;
    if (dns.join() !== "") return mismatch(dns, "names", host);
    return `x509: certificate is not valid for any names, but wanted to match ${host}`;
  }
  const valid = addresses.map(ipText);
  if (valid.includes(ipText(address))) return undefined;
  if (valid.length > 0) return mismatch(valid, "IP SANs", bare);
  return `x509: cannot validate certificate for ${bare} because it doesn't contain any IP SANs`;
}

function matches(name: string, host: string): boolean {
  const [pattern, given] = [lowerAscii(name), lowerAscii(host)];
  const wanted = given.replace(/\.$/, "");
  if (pattern === given) return wanted !== "";
  return isHostName(wanted) && [wanted, wanted.replace(/^[^.]+\./, "*.")].includes(pattern);
}

/**
 * Lowers the case of ASCII letters only. `toLowerCase` alone would turn the Kelvin sign into a k.
 */
const lowerAscii = (text: string): string => text.replace(/[A-Z]+/g, (run) => run.toLowerCase());
const isHostName = (text: string): boolean =>
  text.split(".").every((label) => /^\w[\w-]*$/.test(label));

function mismatch(valid: readonly string[], kind: "names" | "IP SANs", host: string): string {
  return valid.length < LISTED_MAX
    ? `x509: certificate is valid for ${valid.join(", ")}, not ${host}`
    : `x509: certificate is valid for ${valid.length} ${kind}, but none matched ${host}`;
}
