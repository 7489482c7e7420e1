/** What all calls through the proxy have in common. */
import type { GrpcStatus, ServerCall } from "../../wire/grpc/index.ts";
import { type CallContext, StatusError } from "../../client/core/index.ts";
import { malformed, STREAM_MALFORMED } from "../../server/api/index.ts";

const PASSED_ON = ["client-api-version", "traceparent", "tracestate"];

/**
 * The caller's token, or "" without one. It alone determines the caller's rights, since the proxy's
 * own certificate names no user. Everything that callers share is therefore keyed by the token.
 */
export const tokenOf = (call: ServerCall): string => call.caller.token ?? "";

export const requiresLeader = (call: ServerCall): boolean =>
  call.metadata.get("hasleader") === "true";

/** The metadata of work that is done for all callers with this token. */
export const metadataOf = (token: string): Record<string, string> =>
  token === "" ? {} : { token };

/**
 * The context of a call to a member on behalf of one caller. The caller's deadline is not passed
 * on. The proxy enforces it itself, because canceling many calls would make the member close a
 * connection that other callers share.
 */
export function contextOf(call: ServerCall): CallContext {
  const metadata = metadataOf(tokenOf(call));
  for (const name of PASSED_ON) {
    const value = call.metadata.get(name);
    if (value !== undefined) metadata[name] = value;
  }
  return { metadata, requireLeader: requiresLeader(call), isWanted: () => call.isOpen };
}

/** The status that ends a call after an error. Rethrows errors that are bugs. */
export function statusOf(error: unknown): GrpcStatus {
  return error instanceof StatusError ? error : malformed(error);
}

/** Like `statusOf`, for a call with a stream of requests. */
export function streamStatusOf(error: unknown): GrpcStatus {
  return error instanceof StatusError ? error : malformed(error, STREAM_MALFORMED);
}
