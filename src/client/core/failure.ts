import { exceededShare, isStoreShareExceeded } from "../../wire/policy/index.ts";
import { CODE, type ErrorName, errorNames, fail } from "../../wire/proto/index.ts";
import { UNREACHABLE } from "./balancer.ts";
import { StatusError } from "./calls/connection.ts";
import { BadReply } from "./calls/reply.ts";

type FailureKind =
  /** The member, its leader or the connection has failed. A write may have been applied. */
  | "outage"
  /** The member sheds load. The same call may succeed in a moment. */
  | "busy"
  /** The store, or the caller's share of it, has no room until somebody makes some. */
  | "full"
  /** Waiting does not help. */
  | "final";

/** Whether, and when, a call that has failed may succeed if it is repeated unchanged. */
export function failureKindOf(error: StatusError): FailureKind {
  const { code, message } = error;
  if (error instanceof BadReply) return "final";
  // A stream that was reset has the code Internal.
  if (error.isOutage || code === CODE.internal) return "outage";
  // etcd and its proxy report some timeouts and outages as Unknown.
  if (wasRefused(error) || /^context (deadline exceeded|canceled)$/.test(message)) return "outage";
  const name = errorNameOf(error);
  if (name === "noSpace" || isStoreShareExceeded(message)) return "full";
  return name === "tooManyRequests" || exceededShare(message) !== undefined ? "busy" : "final";
}

/** Whether the failure is an outage or a busy member, which both pass by themselves. */
export function isTransient(error: StatusError): boolean {
  const kind = failureKindOf(error);
  return kind === "outage" || kind === "busy";
}

/**
 * Whether work that begins with a read of the newest revision may succeed if it begins again. A
 * compaction or a restore can come between the pages of a list.
 */
export function mayPass(error: unknown): boolean {
  if (!(error instanceof StatusError)) return false;
  return isTransient(error) || error.is("compacted") || error.is("futureRev");
}

/** Whether a call was refused for a missing permission. */
export function isForbidden(error: unknown): boolean {
  return error instanceof StatusError && error.is("permissionDenied");
}

/** For `catch`, where a missing permission is no error. Throws any other error again. */
export function ifForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error;
}

/**
 * Which of etcd's errors this is, judged by its message. A refused watch, and an error that has
 * passed through etcd's proxy, have the usual message but not the usual code.
 */
export function errorNameOf({ message }: StatusError): ErrorName | undefined {
  return errorNames.find((name) => message.endsWith(fail(name).message));
}

/**
 * Whether a call has failed in an outage before it could reach the Raft log, so that a write has
 * surely not happened.
 */
export function wasRefused(error: StatusError): boolean {
  const name = errorNameOf(error);
  const isRefusal = name === "noLeader" || name === "proposalDropped" || name === "diskStalled";
  return isRefusal || error.message.startsWith(UNREACHABLE);
}

const REJECTIONS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.resourceExhausted,
  CODE.failedPrecondition,
]);
/** A member's own refusal, or an unsent request. A proxy may use the same codes after the put. */
const VERDICT = /^(etcdserver: |quord: |trying to send message larger)/;

/**
 * Whether a put was rejected, and has surely not happened. etcd may report a timeout as `Unknown`,
 * and the put that exceeds the quota may be applied although it fails.
 */
export function wasRejected({ code, message }: { code: number; message: string }): boolean {
  if (message === fail("tooManyRequests").message) return true;
  return REJECTIONS.has(code) && VERDICT.test(message) && message !== fail("noSpace").message;
}
