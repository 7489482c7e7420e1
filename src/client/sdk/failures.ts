import { ruleOfRefusal } from "../../wire/policy/index.ts";
import { CODE, fail } from "../../wire/proto/index.ts";
import { errorNameOf, isStaleToken, StatusError, UNREACHABLE, wasRefused } from "../core/index.ts";
import { BeforeHistory, TimesUnknown } from "../history/index.ts";
import { SessionExpired } from "../recipes/index.ts";
import {
  AuthError,
  CompactedError,
  ConflictError,
  InvalidArgumentError,
  LeaseLostError,
  PermissionDeniedError,
  PolicyError,
  QuordError,
  ResourceExhaustedError,
  TimeoutError,
  TimeUnknownError,
  UnavailableError,
} from "./api/errors.ts";

const BY_CODE: Readonly<Record<number, typeof QuordError>> = {
  [CODE.invalidArgument]: InvalidArgumentError,
  [CODE.permissionDenied]: PermissionDeniedError,
  [CODE.resourceExhausted]: ResourceExhaustedError,
};

/** The public error for an error of the module `client/core`. Other errors stay as they are. */
export function publicError(error: unknown, { isWrite } = { isWrite: false }): unknown {
  if (error instanceof SessionExpired) return new LeaseLostError(error.message, CODE.notFound);
  if (!(error instanceof StatusError)) return error;
  const broken = ruleOfRefusal(error.message);
  if (broken !== undefined) return new PolicyError(error.message, error.code, broken);
  const name = errorNameOf(error);
  const { code, message } = name !== undefined && error.code === CODE.unknown ? fail(name) : error;
  if (error instanceof TimesUnknown) return new TimeUnknownError(message, code);
  if (name === "compacted" || error instanceof BeforeHistory)
    return new CompactedError(message, code);
  if (name === "rollbackConflict") return new ConflictError(message, code);
  if (name === "leaseNotFound") return new LeaseLostError(message, code);
  if (name === "authFailed" || isStaleToken(message)) return new AuthError(message, code);
  if (name === "tooManyRequests") return new ResourceExhaustedError(message, code);
  const mayHaveApplied = isWrite && !error.isUnprocessed && !wasRefused(error);
  if (code === CODE.deadlineExceeded) {
    const last = error.cause instanceof StatusError ? ` after: ${error.cause.message}` : "";
    const reason = /^latest balancer error: .*?desc = "(.*)/s.exec(message)?.[1]?.replace(/"$/, "");
    const text = reason === undefined ? message : `timed out, ${UNREACHABLE}: ${reason}`;
    return new TimeoutError(text + last, code, mayHaveApplied);
  }
  if (wasRefused(error) || error.isOutage || code === CODE.unavailable || code === CODE.internal) {
    return new UnavailableError(message, code, mayHaveApplied);
  }
  return new (BY_CODE[code] ?? QuordError)(message, code);
}

/**
 * The default listener for failures in the background. It emits a process warning, except for
 * outages, from which the client recovers by itself.
 */
export function warn(error: Error): void {
  if (!(error instanceof UnavailableError)) process.emitWarning(error.message, error.name);
}

/** Calls a function of the user. If it throws, that is an uncaught exception, as with any listener. */
export function notify<A extends unknown[]>(
  listener: ((...args: A) => void) | undefined,
  ...args: A
): void {
  if (listener !== undefined) queueMicrotask(() => listener(...args));
}

/** Throws the reason of an aborted signal. In the jsdom of Jest 29, signals lack such a method. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw signal.reason;
}
