import { isIP } from "node:net";

/**
 * Domains that public DNS does not have. The first row is reserved, or withheld by ICANN. The
 * second row is in wide private use: `quord.default` is a Service in Kubernetes's first namespace.
 */
const PRIVATE_DOMAINS: readonly string[] = [
  ["localhost", "local", "internal", "home.arpa", "home", "corp"],
  ["svc", "default", "consul", "lan", "localdomain"],
].flat();

/** A host as names are compared: `KV.example.` becomes `kv.example`, and `[::1]` becomes `::1`. */
export function canonicalHost(host: string): string {
  return host.toLowerCase().replaceAll(/^\[|[\].]$/g, "");
}

/**
 * Whether somebody could own this canonical host in public DNS. That is so for `quord.shop`, and
 * not for `192.0.2.7`, `quord`, `quord.shop.svc` or `quord.team-a`.
 */
export function mayBePublic(host: string): boolean {
  if (isIP(host) !== 0 || !host.includes(".")) return false;
  if (PRIVATE_DOMAINS.some((domain) => host.endsWith(`.${domain}`))) return false;
  // A top-level domain has only letters, or is in Punycode (RFC 1123 §2.1, RFC 5890).
  const top = host.slice(host.lastIndexOf(".") + 1);
  return top.startsWith("xn--") || !/[\d_-]/.test(top);
}

/** Browsers resolve all names below `localhost` to loopback themselves (RFC 6761 §6.3). */
export function isLoopback(host: string): boolean {
  if (isIP(host) === 4) return host.startsWith("127.");
  return host === "::1" || host === "localhost" || host.endsWith(".localhost");
}
