import type { LookupAddress } from "node:dns";

/** Returns all addresses of a host, in the order to try them. Rejects with Node's error. */
export type LookUp = (host: string) => Promise<readonly LookupAddress[]>;

const LOOPBACK: readonly LookupAddress[] = [
  { address: "127.0.0.1", family: 4 },
  { address: "::1", family: 6 },
];

/** Looks a host up in `/etc/hosts` and DNS. */
export const systemLookUp: LookUp = async (host) => {
  const { promises } = process.getBuiltinModule("node:dns");
  try {
    return await promises.lookup(host, { all: true, order: "verbatim" });
  } catch (error) {
    // A container may have no `/etc/hosts`, but the meaning of "localhost" is fixed (RFC 6761
    // §6.3).
    if (host === "localhost") return LOOPBACK;
    throw error;
  }
};

/** Sorts addresses so that the one that Go would choose for the host is first. */
export function ipv4First(found: readonly LookupAddress[]): LookupAddress[] {
  return found.toSorted((a, b) => a.family - b.family);
}
