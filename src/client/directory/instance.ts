import { isIP } from "node:net";
import { quoteText } from "../../common/base/index.ts";
import { type HostPort, splitHostPort } from "../../wire/sockets/index.ts";

export type Health = "passing" | "failing" | "drained";

/** One instance of a service, as consumers see it. */
export interface Instance {
  /** One DNS label in lower case. */
  readonly service: string;
  /** `host:port` or `[IPv6]:port`. The host is an IP address or a DNS name. */
  readonly address: string;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  readonly health: Health;
  /** Why the instance is not passing. May be empty. */
  readonly reason: string;
}

/** An instance as its owner registers it. Every `Instance` is also a valid `Offer`. */
export interface Offer {
  readonly service: string;
  readonly address: string;
  readonly tags?: readonly string[] | undefined;
  /** Any JSON. `Instance.metadata` shows its fields as text. */
  readonly metadata?: unknown;
  /** "passing" by default. */
  readonly health?: Health | undefined;
  readonly reason?: string | undefined;
}

/** An operator's order that an address of a service gets no traffic. */
export interface Drain {
  readonly service: string;
  readonly address: string;
  readonly reason: string;
  /** When the drain began, in RFC 3339. Empty if the drain mark has no time. */
  readonly since: string;
}

/** The limit on an instance's tags and metadata. Every agent holds every instance in memory. */
const DESCRIPTION_BYTES_MAX = 16 * 1024;
const HOST_LENGTH_MAX = 253;

/** Why a text is not the name of a service (RFC 1123 §2.1); undefined if it is one. */
export function nameProblem(name: string): string | undefined {
  if (/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) return undefined;
  const rule = "1 to 63 lower-case letters, digits and inner hyphens";
  return `the name of a service has ${rule}, unlike ${shown(name)}`;
}

/** Why a text is not the address of an instance; undefined if it is one. */
export function addressProblem(address: string): string | undefined {
  if (hostPortOf(address) !== undefined) return undefined;
  return `an address is host:port or [IPv6]:port, unlike ${shown(address)}`;
}

/** The parts of an instance's address; undefined if the text is not one. */
export function hostPortOf(address: string): HostPort | undefined {
  const parts = splitHostPort(address);
  if (parts === undefined) return undefined;
  const { host, port } = parts;
  if (port < 1 || port > 65_535 || !address.endsWith(`:${port}`)) return undefined;
  // An IPv6 zone, as in `%eth0`, means nothing on another machine, so it is refused.
  if (address.startsWith("[")) return isIP(host) === 6 && !host.includes("%") ? parts : undefined;
  return isIP(host) === 4 || isHostName(host) ? parts : undefined;
}

/** Why an offer cannot be stored; undefined if it can. */
export function offerProblem({ service, address, tags, metadata }: Offer): string | undefined {
  const problem = nameProblem(service) ?? addressProblem(address);
  if (problem !== undefined) return problem;
  if (/^(?:0\.0\.0\.0|\[::\]):/.test(address))
    return `${address} is an address to listen on: give the one that other machines can dial`;
  const bytes = Buffer.byteLength(JSON.stringify([tags, metadata]));
  if (bytes <= DESCRIPTION_BYTES_MAX) return undefined;
  return `tags and metadata take ${bytes} bytes, but may take ${DESCRIPTION_BYTES_MAX}`;
}

/**
 * Whether a text is a DNS name. A last label of only digits is refused, as a mistyped IPv4 address.
 * Underscores are allowed, because the names of containers have them.
 */
export function isHostName(host: string): boolean {
  if (host.length > HOST_LENGTH_MAX) return false;
  const labels = host.replace(/\.$/, "").split(".");
  return labels.every((label) => /^\w[\w-]{0,62}$/.test(label)) && /\D/.test(labels.at(-1)!);
}

/** Shortens and quotes an untrusted text for an error message. */
export function shown(text: string): string {
  return quoteText(text.length > 400 ? `${text.slice(0, 400)}…` : text);
}
