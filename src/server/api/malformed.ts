import { CODE, type Failure, ProtoError, Utf8Error } from "../../wire/proto/index.ts";

/** The status for a request that cannot be decoded. Rethrows other errors: they are bugs. */
export function malformed(error: unknown, complaint: string = UNARY_MALFORMED): Failure {
  if (!(error instanceof ProtoError)) throw error;
  const isText = error instanceof Utf8Error;
  const reason = isText ? error.message : "proto: cannot parse invalid wire-format data";
  return { code: CODE.internal, message: `grpc: ${complaint}: ${reason}` };
}

const UNARY_MALFORMED = "error unmarshalling request";
/** The complaint about a request on a stream, which grpc-go words differently. */
export const STREAM_MALFORMED = "failed to unmarshal the received message";
