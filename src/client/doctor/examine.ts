import { parseCertificate, pemBlocks } from "../../wire/x509/index.ts";
import { type ClientTls, fetchPage } from "../core/index.ts";
import { type Metrics, parseMetrics } from "./metrics.ts";
import type { Miss, Reading, Survey } from "./survey.ts";

/** All that can be learned of a cluster at one moment, from its client ports. */
export interface Examination {
  /** Since 1970. */
  readonly nowMs: number;
  readonly members: readonly Patient[];
  /** The user's endpoints that have not answered, and belong to no known member. */
  readonly strays: readonly Miss[];
  /** The certificates that this client shows, its own first. */
  readonly ownCertificates: readonly CertificateFacts[];
}

/** A member that has a `status` also has `metrics` or a `metricsError`. */
export interface Patient extends Reading {
  readonly metrics?: Metrics;
  readonly metricsError?: string;
  /** The certificate of its client port, then those of the authorities. */
  readonly certificates: readonly CertificateFacts[];
}

export interface CertificateFacts {
  /** The same for equal certificates. */
  readonly id: string;
  /** The common name, or the serial number. */
  readonly name: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export interface ExamineOptions {
  /** That of the survey's client. */
  readonly tls: ClientTls | undefined;
  /** Why no metrics may be fetched, if that is so. */
  readonly metricsRefusal?: string | undefined;
}

/** Changes nothing, and never rejects for the failure of a member. */
export async function examine(survey: Survey, options: ExamineOptions): Promise<Examination> {
  const { readings, strays } = await survey.look();
  const members = await Promise.all(
    readings.map((reading) => withMetrics(reading, options, survey.patienceMs)),
  );
  const own = pemBlocks(options.tls?.certificate ?? "").filter(
    ({ type }) => type === "CERTIFICATE",
  );
  const ownCertificates = own.flatMap(({ der }) => factsOf(der));
  return { nowMs: Date.now(), members, strays, ownCertificates };
}

async function withMetrics(
  reading: Reading,
  { tls, metricsRefusal }: ExamineOptions,
  timeoutMs: number,
): Promise<Patient> {
  let certificates: CertificateFacts[] = [];
  if (reading.status === undefined) return { ...reading, certificates };
  if (metricsRefusal) return { ...reading, certificates, metricsError: metricsRefusal };
  const onCertificates = (chain: readonly Buffer[]) => (certificates = chain.flatMap(factsOf));
  try {
    const page = await fetchPage(reading.endpoint, "/metrics", { tls, timeoutMs, onCertificates });
    const metrics = parseMetrics(page);
    // A load balancer may give the call to one member, and the page to another.
    if (metrics.memberId !== reading.id.toString(16)) throw new Error("another member answers");
    return { ...reading, certificates, metrics };
  } catch (error) {
    const metricsError = `the client port gave no metrics (${(error as Error).message})`;
    return { ...reading, certificates, metricsError };
  }
}

/** Nothing for a malformed certificate: the handshake has reported it, or does not need it. */
function factsOf(der: Buffer): CertificateFacts[] {
  try {
    const { subject, issuer, serial, notBeforeMs, notAfterMs } = parseCertificate(der);
    const name = subject.commonName || `serial ${serial}`;
    return [{ id: `${serial} ${issuer.id}`, name, notBeforeMs, notAfterMs }];
  } catch {
    return [];
  }
}
