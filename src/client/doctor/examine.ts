import { parseCertificate, pemBlocks } from "../../wire/x509/index.ts";
import { type ClientTls, fetchPage } from "../core/index.ts";
import { type Metrics, parseMetrics } from "./metrics.ts";
import type { Connections, FailedEndpoint, Reading, Survey } from "./survey.ts";

/** All that can be learned of a cluster at one moment, from its client ports. */
export interface Examination {
  /** The time of the examination, in milliseconds since 1970. */
  readonly nowMs: number;
  readonly members: readonly ExaminedMember[];
  /**
   * The user's endpoints that have not answered. Endpoints of members in `members` that have no
   * status are left out, because the member's `error` covers them.
   */
  readonly failedEndpoints: readonly FailedEndpoint[];
  /** The certificates that this client presents: its own first, then those of the authorities. */
  readonly ownCertificates: readonly CertificateFacts[];
}

/** A member that has a `status` also has `metrics` or a `metricsError`. */
export interface ExaminedMember extends Reading {
  readonly metrics?: Metrics;
  readonly metricsError?: string;
  /**
   * The ids of the members to which this one is connected. Undefined if it has not reported them.
   */
  readonly peers?: readonly bigint[] | undefined;
  /** Whether its client port lets the scripts of all web pages read its answers. */
  readonly allowsAllOrigins?: boolean;
  /** The certificate of its client port, then those of the authorities. */
  readonly certificates: readonly CertificateFacts[];
}

export interface CertificateFacts {
  /** The serial number and the issuer. Equal certificates have the same id. */
  readonly id: string;
  /** The common name, or the serial number. */
  readonly name: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export interface ExamineOptions {
  /** The TLS settings of the survey's client. */
  readonly tls: ClientTls | undefined;
  /** If set, no metrics are fetched, and this text is reported as the reason. */
  readonly metricsRefusal?: string | undefined;
}

/**
 * Collects the status, connections, metrics and certificates of all members. It only reads. The
 * failure of a member is recorded in the result, and does not cause a rejection.
 */
export async function examine(survey: Survey, options: ExamineOptions): Promise<Examination> {
  const { readings, failedEndpoints } = await survey.look();
  const results = await Promise.all(readings.map((each) => examineMember(each, survey, options)));
  const reported = results.flatMap(({ connections }) => connections);
  const members = results.map(({ member }) =>
    Object.assign(member, {
      peers: reported.find(({ memberId }) => memberId === member.id)?.peers,
    }),
  );
  const own = pemBlocks(options.tls?.certificate ?? "").filter(
    ({ type }) => type === "CERTIFICATE",
  );
  const ownCertificates = own.flatMap(({ der }) => factsOf(der));
  return { nowMs: Date.now(), members, failedEndpoints, ownCertificates };
}

/**
 * Adds metrics and certificates to a reading. If the endpoint is a load balancer, the returned
 * `connections` may be those of other members.
 */
async function examineMember(
  reading: Reading,
  survey: Survey,
  options: ExamineOptions,
): Promise<{ member: ExaminedMember; connections: Connections[] }> {
  const { id, endpoint, status, error } = reading;
  const bare = { ...reading, certificates: [] };
  // Metrics need no permission, so a member that has denied the status call still lists its peers
  // in its metrics.
  if (status === undefined && error?.kind !== "denied") return { member: bare, connections: [] };
  const [reported, page] = await Promise.all([
    survey.connections(endpoint),
    readMetrics(endpoint, options, survey.timeoutMs),
  ]);
  const { metrics, certificates } = page;
  const connections = [reported ?? [], metrics ? connectionsIn(metrics) : []].flat();
  if (status === undefined) return { member: bare, connections };
  if (metrics === undefined || metrics.memberId === id.toString(16)) {
    return { member: { ...reading, ...page }, connections };
  }
  const metricsError = "the client port gave the metrics of another member";
  return { member: { ...reading, certificates, metricsError }, connections };
}

const connectionsIn = ({ memberId, connectedPeers }: Metrics): Connections => ({
  memberId: BigInt(`0x${memberId}`),
  peers: connectedPeers.map((peer) => BigInt(`0x${peer}`)),
});

async function readMetrics(
  endpoint: string,
  { tls, metricsRefusal }: ExamineOptions,
  timeoutMs: number,
): Promise<Pick<ExaminedMember, "metrics" | "metricsError" | "certificates" | "allowsAllOrigins">> {
  let certificates: CertificateFacts[] = [];
  let allowsAllOrigins = false;
  if (metricsRefusal) return { certificates, metricsError: metricsRefusal };
  try {
    const page = await fetchPage(endpoint, "/metrics", {
      tls,
      timeoutMs,
      onCertificates: (chain) => (certificates = chain.flatMap(factsOf)),
      onHeaders: (headers) => (allowsAllOrigins = headers["access-control-allow-origin"] === "*"),
    });
    return { certificates, allowsAllOrigins, metrics: parseMetrics(page) };
  } catch (error) {
    const metricsError = `the client port gave no metrics (${(error as Error).message})`;
    return { certificates, metricsError };
  }
}

/**
 * Returns the facts of a certificate as a list of one, or an empty list for a malformed
 * certificate. Either the TLS handshake has reported that certificate already, or the handshake
 * does not need it.
 */
function factsOf(der: Buffer): CertificateFacts[] {
  try {
    const { subject, issuer, serial, notBeforeMs, notAfterMs } = parseCertificate(der);
    const name = subject.commonName || `serial ${serial}`;
    return [{ id: `${serial} ${issuer.id}`, name, notBeforeMs, notAfterMs }];
  } catch {
    return [];
  }
}
