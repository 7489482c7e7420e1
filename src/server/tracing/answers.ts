/**
 * Reads the answers of a collector. Source: the OTLP specification, "OTLP/gRPC Response".
 *
 *   ExportTraceServiceResponse  1 partial_success { 1 rejected_spans, 2 error_message }
 *   google.rpc.Status           3 details { 1 type_url, 2 value }
 *   google.rpc.RetryInfo        1 retry_delay { 1 seconds, 2 nanos }
 */
import { bytesToText, EMPTY_BYTES } from "../../common/base/index.ts";
import { Code } from "../../wire/grpc/index.ts";
import { BYTES, Reader, VARINT } from "../../wire/proto/index.ts";
import { StatusError } from "../../client/core/index.ts";

const RETRYABLE: ReadonlySet<number> = new Set([
  Code.canceled,
  Code.deadlineExceeded,
  Code.aborted,
  Code.outOfRange,
  Code.unavailable,
  Code.dataLoss,
]);

/** A collector that has taken all spans and has no warning answers with 0 and "". */
export interface PartialSuccess {
  readonly rejected: number;
  readonly message: string;
}

/**
 * Reads from a collector's response how many spans it has rejected, and why. Throws the status
 * Internal for a malformed response, as grpc-go does.
 */
export function readPartialSuccess(response: Uint8Array): PartialSuccess {
  try {
    const partial = bytesAt(response, 1);
    return { rejected: Math.max(intAt(partial, 1), 0), message: bytesToText(bytesAt(partial, 2)) };
  } catch (error) {
    const why = (error as Error).message;
    throw new StatusError(Code.internal, `grpc: failed to unmarshal the received message: ${why}`);
  }
}

/** The least time until a failed request may be sent again; undefined if it must not be. */
export function retryDelayMs({ code, details }: StatusError): number | undefined {
  if (RETRYABLE.has(code)) return askedDelayMs(details) ?? 0;
  // ResourceExhausted is retried only if the collector names a delay. Without one, it can mean that
  // the request is too big ever to be accepted.
  return code === Code.resourceExhausted ? askedDelayMs(details) : undefined;
}

function askedDelayMs(status: Uint8Array = EMPTY_BYTES): number | undefined {
  try {
    const info = values(status, 3 * 8 + BYTES, (reader) => reader.view()).find(
      (detail) => bytesToText(bytesAt(detail, 1)).split("/").at(-1) === "google.rpc.RetryInfo",
    );
    const delay = info && bytesAt(bytesAt(info, 2), 1);
    return delay && intAt(delay, 1) * 1000 + intAt(delay, 2) / 1e6;
  } catch {
    // grpc-go ignores malformed details, too.
    return undefined;
  }
}

function bytesAt(message: Uint8Array, field: number): Uint8Array {
  return values(message, field * 8 + BYTES, (reader) => reader.view()).at(-1) ?? EMPTY_BYTES;
}

function intAt(message: Uint8Array, field: number): number {
  return values(message, field * 8 + VARINT, (reader) => reader.int()).at(-1) ?? 0;
}

function values<T>(message: Uint8Array, tag: number, read: (reader: Reader) => T): T[] {
  const reader = new Reader(message);
  const found: T[] = [];
  while (reader.next()) {
    if (reader.tag === tag) found.push(read(reader));
    else reader.skip();
  }
  return found;
}
