import type { Agent } from "node:http";
import { bytesToText, quoteText, textToBytes } from "../../common/base/index.ts";
import { api, decodeMessage, type ErrorName, encodeMessage, fail } from "../../wire/proto/index.ts";
import type {
  PeerHash,
  PeerLease,
  PeerReply,
  PeerTtls,
  PeerVersion,
  StateSummary,
} from "../member/index.ts";
import type { Identity } from "./dial.ts";
import { type Call, call, type Reply } from "./http/call.ts";
import { WRONG_CLUSTER } from "./compatibility.ts";
import { BATCH_BYTES_MAX, BATCH_PATH, decodeTtls, encodeIds } from "./lease-batch.ts";
import { hex, idOf, reasonOf } from "./local.ts";
import { parseSummary, SUMMARY_BYTES_MAX, SUMMARY_PATH } from "./state-summary.ts";

/** How to reach another member. */
export interface PeerRoute {
  /** The URLs, which are tried in order. */
  readonly urls: readonly string[];
  readonly agent?: Agent | undefined;
  readonly signal?: AbortSignal;
  readonly identity?: Identity | undefined;
  /** The limit for all URLs together. */
  readonly timeoutMs: number;
  readonly dialTimeoutMs: number;
  /** Called for each URL that was not reached. */
  readonly failed?: (address: string, error: string) => void;
}

type Question = Pick<Call, "method" | "path" | "fields" | "body" | "bytesMax"> &
  Partial<Pick<Call, "isIdempotent">>;

/** Parses an answer. Throws, or returns undefined, if the answer is not valid. */
type Read<T> = (reply: Reply) => PeerReply<T> | undefined;

/** Tries the URLs in order, until one gives a valid answer or the time is over. Never rejects. */
async function ask<T>(route: PeerRoute, question: Question, read: Read<T>): Promise<PeerReply<T>> {
  const until = performance.now() + route.timeoutMs;
  let reason = "the peer is unknown";
  for (const url of route.urls) {
    try {
      const timeoutMs = Math.max(1, until - performance.now());
      const reply = await call({ isIdempotent: true, ...route, ...question, url, timeoutMs }).catch(
        (error: unknown) => {
          throw notReached(route, question, { url, error });
        },
      );
      const answer = read(reply);
      if (answer !== undefined) return answer;
      reason = `unknown error(${bytesToText(reply.body).trim()})`;
    } catch (error) {
      reason = reasonOf(error);
    }
    if (performance.now() >= until) break;
  }
  return { kind: "unreached", reason };
}

/** Reports a request without an answer in the words of Go's `net/http`. */
function notReached(
  { failed }: PeerRoute,
  { method, path }: Question,
  { url, error }: { readonly url: string; readonly error: unknown },
): Error {
  const address = url.replace(/\/$/, "") + path;
  const verb = method === "GET" ? "Get" : "Post";
  const reason = `${verb} ${quoteText(address)}: ${reasonOf(error)}`;
  failed?.(address, reason);
  return new Error(reason);
}

function refused<T>(name: ErrorName): PeerReply<T> {
  return { kind: "refused", failure: fail(name) };
}

function value<T>(found: T): PeerReply<T> {
  return { kind: "value", value: found };
}

const LEASE_BYTES_MAX = 100 * 1024 * 1024;

export function renewLease(route: PeerRoute, lease: bigint): Promise<PeerReply<number>> {
  const body = encodeMessage(api.LeaseKeepAliveRequest, { ID: lease });
  return ask(route, leaseQuestion("/leases", body), ({ status, body: bytes }) => {
    if (status === 404) return refused("leaseNotFound");
    if (status !== 200) return undefined;
    const { ID, TTL } = decodeMessage(api.LeaseKeepAliveResponse, bytes);
    return ID === lease ? value(TTL) : undefined;
  });
}

/**
 * Renews a batch of leases. The value has their TTLs, or is empty if the other member does not
 * support batches.
 */
export function renewLeases(
  route: PeerRoute,
  leases: readonly bigint[],
): Promise<PeerReply<PeerTtls>> {
  const body = encodeIds(leases);
  const question: Question = { method: "POST", path: BATCH_PATH, body, bytesMax: BATCH_BYTES_MAX };
  return ask<PeerTtls>(route, question, ({ status, body: bytes }) => {
    if (status === 404) return value([]);
    const ttls = status === 200 ? decodeTtls(bytes) : undefined;
    return ttls?.length === leases.length ? value(ttls) : undefined;
  });
}

export function timeToLive(
  route: PeerRoute,
  { lease, keys }: { readonly lease: bigint; readonly keys: boolean },
): Promise<PeerReply<PeerLease>> {
  const request = { LeaseTimeToLiveRequest: { ID: lease, keys } };
  const body = encodeMessage(api.LeaseInternalRequest, request);
  return ask(route, leaseQuestion("/leases/internal", body), ({ status, body: bytes }) => {
    if (status === 404) return refused("leaseNotFound");
    if (status !== 200) return undefined;
    const found = decodeMessage(api.LeaseInternalResponse, bytes).LeaseTimeToLiveResponse;
    if (found?.ID !== lease) return undefined;
    return value({ ttlSeconds: found.TTL, grantedSeconds: found.grantedTTL, keys: found.keys });
  });
}

function leaseQuestion(path: string, body: Uint8Array): Question {
  const fields = { "Content-Type": "application/protobuf" };
  return { method: "POST", path, fields, body, bytesMax: LEASE_BYTES_MAX };
}

export function promote(
  route: PeerRoute,
  learner: bigint,
  token?: string,
): Promise<PeerReply<string>> {
  const question: Question = {
    method: "POST",
    path: `/members/promote/${learner}`,
    fields: token === undefined ? {} : { Authorization: token },
    body: new Uint8Array(0),
    // A repetition would be refused, because the member is no longer a learner.
    isIdempotent: false,
  };
  return ask(route, question, ({ status, body }) => {
    const text = bytesToText(body);
    if (status === 200) return value(text);
    if (status === 408) return refused("timeout");
    if (status === 404) return refused("memberNotFound");
    if (status !== 412) return undefined;
    if (text.includes("can only promote a learner member which is in sync with leader")) {
      return refused("learnerNotReady");
    }
    return text.includes("can only promote a learner member")
      ? refused("memberNotLearner")
      : undefined;
  });
}

export function hashKv(
  route: PeerRoute & { readonly clusterId: bigint },
  revision: number,
): Promise<PeerReply<PeerHash>> {
  const question: Question = {
    method: "GET",
    path: "/members/hashkv",
    fields: { "Content-Type": "application/json", "X-Etcd-Cluster-ID": hex(route.clusterId) },
    body: textToBytes(JSON.stringify({ revision })),
  };
  return ask(route, question, ({ status, body }) => {
    const text = bytesToText(body);
    if (status === 200) return value(parseHash(text));
    if (status === 412 && text.includes(WRONG_CLUSTER)) return refused("clusterIdMismatch");
    if (status !== 400) return undefined;
    if (text.includes("mvcc: required revision has been compacted")) return refused("compacted");
    return text.includes("mvcc: required revision is a future revision")
      ? refused("futureRev")
      : undefined;
  });
}

function parseHash(text: string): PeerHash {
  const found = JSON.parse(text) as Record<string, unknown>;
  const header = (found["header"] ?? {}) as Record<string, unknown>;
  return {
    hash: count(found["hash"]),
    compactRevision: count(found["compact_revision"]),
    hashRevision: count(found["hash_revision"]),
    revision: count(header["revision"]),
  };
}

/** A number in JSON; 0 if it is missing. */
function count(found: unknown = 0): number {
  if (typeof found !== "number") throw new Error("not a number");
  return found;
}

/** The reply of a peer that does not know the request for a summary. */
export const NO_SUMMARIES: PeerReply<never> = refused("notCapable");

export function stateSummary(
  route: PeerRoute & { readonly clusterId: bigint },
  member: bigint,
  index: number,
): Promise<PeerReply<StateSummary | undefined>> {
  const question: Question = {
    method: "GET",
    path: SUMMARY_PATH + index,
    fields: { "X-Etcd-Cluster-ID": hex(route.clusterId), "X-Raft-To": hex(member) },
    bytesMax: SUMMARY_BYTES_MAX,
  };
  return ask(route, question, ({ status, body }) => {
    if (status === 404) return NO_SUMMARIES;
    return status === 200 ? value(parseSummary(bytesToText(body))) : undefined;
  });
}

export const LOG_END_PATH = "/quord/log-end";

/** The last entry of a member's log, committed or not. */
export interface LogEnd {
  readonly term: number;
  readonly index: number;
}

/** The value is undefined for a peer that does not know the request, such as etcd. */
export function fetchLogEnd(route: PeerRoute): Promise<PeerReply<LogEnd | undefined>> {
  const question: Question = { method: "GET", path: LOG_END_PATH };
  return ask<LogEnd | undefined>(route, question, ({ status, body }) => {
    if (status === 404) return value(undefined);
    if (status !== 200) return undefined;
    const { term, index } = JSON.parse(bytesToText(body)) as LogEnd;
    return [term, index].every(Number.isSafeInteger) ? value({ term, index }) : undefined;
  });
}

/** Logs each URL that was not reached when asking for a member's version (etcd: `getVersion`). */
export function logNotReached(
  logger: { warn(message: string, fields: object): void },
  member: bigint,
): NonNullable<PeerRoute["failed"]> {
  return (address, error) => {
    const fields = { address, "remote-member-id": hex(member), error };
    logger.warn("failed to reach the peer URL", fields);
  };
}

export function version(route: PeerRoute): Promise<PeerReply<PeerVersion>> {
  const fields = { "X-Quord-Features": "1" };
  return ask(route, { method: "GET", path: "/version", fields }, ({ status, body }) => {
    if (status !== 200) return undefined;
    const found = JSON.parse(bytesToText(body)) as Record<string, unknown>;
    return value({
      server: text(found["etcdserver"]),
      cluster: text(found["etcdcluster"]),
      storage: text(found["storage"]),
      ...(found["raisesLearnersMax"] === true && { raisesLearnersMax: true }),
      ...(typeof found["quotaBytes"] === "number" && { quotaBytes: found["quotaBytes"] }),
    });
  });
}

function text(found: unknown = ""): string {
  if (typeof found !== "string") throw new Error("not a string");
  return found;
}

/** The member list of a running cluster. `json` is the list as `/members` returns it. */
export interface FetchedMembers {
  readonly clusterId: bigint;
  readonly json: string;
}

/** Fetches the member list of a cluster from one of its members. */
export function fetchMembers(route: PeerRoute): Promise<PeerReply<FetchedMembers>> {
  return ask(route, { method: "GET", path: "/members" }, (reply) => {
    const clusterId = idOf(reply.field("x-etcd-cluster-id") ?? "");
    const json = bytesToText(reply.body);
    const members: unknown = JSON.parse(json);
    if (clusterId === undefined || !Array.isArray(members)) return undefined;
    return value({ clusterId, json });
  });
}

/** Asks a member whether a downgrade is in progress. */
export function fetchDowngradeEnabled(route: PeerRoute): Promise<PeerReply<boolean>> {
  return ask(route, { method: "GET", path: "/downgrade/enabled" }, ({ body }) => {
    const found = bytesToText(body);
    return found === "true" || found === "false" ? value(found === "true") : undefined;
  });
}

export const REPORT_PATH = "/quord/report";
const REPORT_BYTES_MAX = 1024 * 1024;

/** Asks a process with a members file who it is. The value is a `Report` as JSON. */
export function fetchReport(route: PeerRoute): Promise<PeerReply<string>> {
  const question: Question = { method: "GET", path: REPORT_PATH, bytesMax: REPORT_BYTES_MAX };
  return ask<string>(route, question, ({ status, body }) => {
    if (status === 200) return value(bytesToText(body));
    return { kind: "unreached", reason: NO_REPORT[status] ?? `it answers with status ${status}` };
  });
}

const NO_REPORT: Readonly<Record<number, string>> = {
  404: "it runs without --members-file",
  503: "it is starting",
};
