/** The position of a span in its trace, as W3C Trace Context defines it. */
import { getRandomValues } from "node:crypto";
import { hexToBytes } from "../../common/base/index.ts";
import type { Metadata } from "../../wire/grpc/index.ts";

export interface TraceContext {
  /** 16 bytes. */
  readonly traceId: Uint8Array;
  /** 8 bytes; undefined for the first span of a trace. */
  readonly parentId: Uint8Array | undefined;
  readonly flags: number;
  /** The client's `tracestate`, or empty. */
  readonly state: string;
}

const SAMPLED = 1;
/** The mask of the two trace flags that are passed on: "sampled" and "random". */
const KNOWN_FLAGS = 3;

/** Version, trace, parent and flags. An id of zeros is invalid. Later versions may add fields. */
const TRACEPARENT =
  /^(?!ff|00.{54})[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(?:-|$)/;
/**
 * A `tracestate` is passed on if it is printable ASCII of at most 512 characters, the length that
 * the standard asks every service to support. Any other one is dropped.
 */
const TRACESTATE = /^[ -~]{1,512}$/;

/**
 * The context for the span of a call, or undefined if the call is not traced. A call with a valid
 * `traceparent` is traced if that has the flag "sampled". Of the other calls, the fraction `ratio`
 * begins a new trace.
 */
export function sample(metadata: Metadata, ratio: number): TraceContext | undefined {
  const parent = TRACEPARENT.exec(metadata.get("traceparent") ?? "");
  if (parent === null) {
    if (Math.random() >= ratio) return undefined;
    return { traceId: randomId(16), parentId: undefined, flags: SAMPLED, state: "" };
  }
  const flags = Number.parseInt(parent[3]!, 16) & KNOWN_FLAGS;
  if ((flags & SAMPLED) === 0) return undefined;
  const state = TRACESTATE.exec(metadata.get("tracestate") ?? "")?.[0] ?? "";
  return { traceId: hexToBytes(parent[1]!), parentId: hexToBytes(parent[2]!), flags, state };
}

/** Random bytes are drawn in bulk, because one call of the generator costs more than a span. */
const pool = new Uint8Array(4096);
let unused = 0;

export function randomId(bytes: number): Uint8Array {
  if (unused < bytes) unused = getRandomValues(pool).length;
  unused -= bytes;
  return pool.slice(unused, unused + bytes);
}
