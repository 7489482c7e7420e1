/**
 * Judges the certificates of a finished handshake, for servers and for clients. OpenSSL has checked
 * that the other side holds the key of the leaf. OpenSSL's verdict on the chain is ignored.
 *
 * Node has two ways to the certificates. `getPeerCertificate` leaves out those that OpenSSL cannot
 * link to the leaf. `getPeerX509Certificate` returns all, but Node 22 and 24 answer it only once,
 * and never free the certificates. So the second way is taken only where the first is not enough.
 */
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import {
  type Certificate,
  chainProblem,
  parseCertificate,
  type Purpose,
  type Roots,
} from "../x509/index.ts";
import { ALERT } from "./tls-alert.ts";

/** The certificates that one side accepts of the other. */
export interface Trust {
  readonly roots: Roots;
  /** Why a trusted leaf is refused all the same. */
  readonly leafProblem?: (leaf: Certificate) => string | undefined;
  /** The same for all certificates that were sent, also those that the chain does not need. */
  readonly sentProblem?: ((sent: readonly Certificate[]) => string | undefined) | undefined;
}

export type Verdict =
  | { readonly kind: "accepted"; readonly leaf: Certificate }
  | {
      readonly kind: "refused";
      /** In Go's words. */
      readonly reason: string;
      /** The alert that a server in Go sends. */
      readonly alert: number;
      /** Set if an authority vouches for the leaf. */
      readonly leaf?: Certificate;
    };

/** More are refused unread. The 100 kB that OpenSSL takes from a stranger can hold hundreds. */
const CERTIFICATES_MAX = 32;

/**
 * Bytes of refused certificates that may still be read the second way, which leaks some six times
 * as much memory. At zero, a chain is accepted only if OpenSSL can link it.
 */
let refusedBytesLeft = 4 * 1024 * 1024;

/** Call this once, when the handshake ends, and before any application data is read or written. */
export function verdictOn(socket: TLSSocket, trust: Trust, purpose: Purpose): Verdict {
  const linked = linkedCertificates(socket);
  const first = judge(linked, { ...trust, sentProblem: undefined }, purpose);
  const isFinal =
    first.kind === "accepted"
      ? trust.sentProblem === undefined
      : first.leaf !== undefined || linked.length > CERTIFICATES_MAX || refusedBytesLeft <= 0;
  if (isFinal) return first;
  const all = allCertificates(socket);
  const isRefusedAgain = first.kind === "refused" && isDeepStrictEqual(all, linked);
  const verdict = isRefusedAgain ? first : judge(all, trust, purpose);
  // A server reads the leaf of its client without a leak.
  const leaked = purpose.usage === "client" ? all.slice(1) : all;
  if (verdict.kind === "refused") for (const der of leaked) refusedBytesLeft -= der.length;
  return verdict;
}

function judge(ders: readonly Buffer[], trust: Trust, purpose: Purpose): Verdict {
  if (ders.length > CERTIFICATES_MAX) {
    const reason = `tls: a chain has more than ${CERTIFICATES_MAX} certificates`;
    return { kind: "refused", reason, alert: ALERT.badCertificate };
  }
  let sent: Certificate[];
  try {
    sent = ders.map(parseCertificate);
  } catch (error) {
    const whose = purpose.usage === "client" ? "client certificate" : "certificate from server";
    const reason = `tls: failed to parse ${whose}: ${(error as Error).message}`;
    return { kind: "refused", reason, alert: ALERT.decodeError };
  }
  const problem = chainProblem(sent, { ...purpose, roots: trust.roots, nowMs: Date.now() });
  if (problem !== undefined) {
    const reason = `tls: failed to verify certificate: ${problem}`;
    return { kind: "refused", reason, alert: alertFor(problem) };
  }
  const leaf = sent[0]!;
  const reason = trust.leafProblem?.(leaf) ?? trust.sentProblem?.(sent);
  if (reason === undefined) return { kind: "accepted", leaf };
  return { kind: "refused", reason, alert: ALERT.badCertificate, leaf };
}

function alertFor(problem: string): number {
  if (problem.startsWith("x509: certificate signed by unknown authority")) return ALERT.unknownCa;
  if (problem.startsWith("x509: certificate has expired")) return ALERT.certificateExpired;
  return ALERT.badCertificate;
}

/** The list may end with trusted authorities that the other side has not sent. */
function linkedCertificates(socket: TLSSocket): Buffer[] {
  const ders = new Set<Buffer>();
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer.
  for (; next?.raw !== undefined && !ders.has(next.raw); next = next.issuerCertificate)
    ders.add(next.raw);
  return [...ders];
}

function allCertificates(socket: TLSSocket): Buffer[] {
  const ders: Buffer[] = [];
  for (let next = socket.getPeerX509Certificate(); next; next = next.issuerCertificate)
    ders.push(next.raw);
  return ders;
}
