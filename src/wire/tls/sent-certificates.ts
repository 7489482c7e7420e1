/**
 * Node has two ways to the other side's certificates. `getPeerCertificate` leaves out those that
 * OpenSSL cannot link to the leaf. `getPeerX509Certificate` returns all, but Node 22 to 26 never
 * free them, and may answer only once. So the second way is the last resort.
 */
import { hash } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import type { Certificate } from "../x509/index.ts";

/** Certificates in DER, the leaf first. */
type Chain = readonly Buffer[];

/** Bytes of certificates. They leak some six times as much memory. */
const ALLOWANCE_BYTES = 4 * 1024 * 1024;
/** The end of all leaking, also for trusted clients, whose chains may be too many or too long. */
const LEAKED_BYTES_MAX = 3 * ALLOWANCE_BYTES;
/** Older chains are forgotten, and longer ones are not kept. */
const KNOWN_CHAINS_MAX = 1024;
const KNOWN_CHAIN_BYTES_MAX = 16 * 1024;

/** The list may end with trusted authorities that the other side has not sent. */
export function linkedCertificates(socket: TLSSocket): Buffer[] {
  const ders = new Set<Buffer>();
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer.
  for (; next?.raw !== undefined && !ders.has(next.raw); next = next.issuerCertificate)
    ders.add(next.raw);
  return [...ders];
}

export function allCertificates(socket: TLSSocket): Buffer[] {
  const ders: Buffer[] = [];
  for (let next = socket.getPeerX509Certificate(); next; next = next.issuerCertificate)
    ders.push(next.raw);
  return ders;
}

/** Counts the bytes that `allCertificates` has leaked, and keeps trusted chains to spare calls. */
export class LeakLedger {
  readonly #leakedBytes = { accepted: 0, refused: 0 };
  /** All certificates of handshakes with a trusted leaf, by the digest of the linked ones. */
  readonly #known = new Map<string, Chain>();

  /** Whether more may leak. A stranger is one for whose leaf no authority has vouched yet. */
  affords({ isStranger }: { readonly isStranger: boolean }): boolean {
    const { accepted, refused } = this.#leakedBytes;
    return accepted + refused < LEAKED_BYTES_MAX && (!isStranger || refused < ALLOWANCE_BYTES);
  }

  /**
   * Once the allowance has leaked: all certificates of an earlier handshake with the same linked
   * ones. The other side holds the same key, and could send them again, so it gains no right.
   */
  substituteFor(linked: Chain): Chain | undefined {
    const { accepted, refused } = this.#leakedBytes;
    return accepted + refused < ALLOWANCE_BYTES ? undefined : this.#known.get(digestOf(linked));
  }

  record(
    { kind, leaf }: { readonly kind: "accepted" | "refused"; readonly leaf?: Certificate },
    { linked, all, leaked }: Record<"linked" | "all" | "leaked", Chain>,
  ): void {
    this.#leakedBytes[kind] += sizeOf(leaked);
    // A revoked chain is kept, too, so that it stays refused when nothing more may leak.
    if (leaf === undefined || leaked.length === 0 || sizeOf(all) > KNOWN_CHAIN_BYTES_MAX) return;
    this.#known.set(digestOf(linked), all);
    if (this.#known.size > KNOWN_CHAINS_MAX) this.#known.delete(this.#known.keys().next().value!);
  }
}

const sizeOf = (chain: Chain): number => chain.reduce((sum, { length }) => sum + length, 0);
const digestOf = (chain: Chain): string => hash("sha256", Buffer.concat(chain));
