import { CODE, type ErrorName, errorNames, fail } from "../../wire/proto/index.ts";
import { UNREACHABLE } from "./balancer.ts";
import type { StatusError } from "./calls/connection.ts";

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
