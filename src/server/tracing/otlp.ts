/**
 * Encodes spans for OTLP. Field numbers: opentelemetry/proto/trace/v1/trace.proto.
 *
 *   ExportTraceServiceRequest  1 resource_spans
 *   ResourceSpans              1 resource { 1 attributes }, 2 scope_spans
 *   ScopeSpans                 1 scope { 1 name }, 2 spans
 *   Span                       1 trace_id, 2 span_id, 3 trace_state, 4 parent_span_id, 5 name,
 *                              6 kind, 7 start, 8 end, 9 attributes, 11 events, 15 status, 16 flags
 *   Event                      1 time, 2 name, 3 attributes
 *   Status                     2 message, 3 code
 *   KeyValue                   1 key, 2 value { 1 string, 2 bool, 3 int }
 */
import { textToBytes } from "../../common/base/index.ts";
import { FIXED32, FIXED64, VARINT, Writer } from "../../wire/proto/index.ts";
import type { KeptAttributes, RecordedSpan } from "./span.ts";

export const EXPORT_PATH = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

/** The scopes have etcd's names, because queries and filters of collectors select by them. */
const SCOPES = [
  {
    kind: "server",
    name: "go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc",
  },
  { kind: "internal", name: "go.etcd.io/etcd" },
] as const;

const KIND = { internal: 1, server: 2 } as const;
const STATUS_ERROR = 2;
const FLAG_HAS_IS_REMOTE = 0x100;
const FLAG_IS_REMOTE = 0x200;

/** The spans that are encoded in one turn of the event loop: about a millisecond of work. */
const SPANS_PER_TURN = 128;

/** The request that exports ended spans. Takes several turns of the event loop. */
export async function encodeExport(
  resource: KeptAttributes,
  spans: readonly RecordedSpan[],
): Promise<Uint8Array> {
  const w = new SpanWriter();
  const all = w.open(1);
  w.nested(1, () => w.attributes(1, resource));
  for (const { kind, name } of SCOPES) {
    const ofScope = spans.filter((span) => span.kind === kind);
    if (ofScope.length === 0) continue;
    const scope = w.open(2);
    w.nested(1, () => w.text(1, name));
    for (const [i, span] of ofScope.entries()) {
      if (i % SPANS_PER_TURN === 0) await new Promise(setImmediate);
      w.nested(2, () => w.span(span));
    }
    w.close(scope);
  }
  w.close(all);
  return w.view();
}

class SpanWriter extends Writer {
  readonly #originNs: bigint = clockOriginNs();
  readonly #scratch: Buffer = Buffer.alloc(8);
  /** Caches the UTF-8 of each text, because most texts occur in many spans of a batch. */
  readonly #texts = new Map<string, Uint8Array>();

  span(span: RecordedSpan): void {
    const { traceId, parentId, state, flags } = span.context;
    this.bytesField(1, traceId);
    this.bytesField(2, span.id);
    if (state !== "") this.text(3, state);
    if (parentId !== undefined) this.bytesField(4, parentId);
    this.text(5, span.name);
    this.intField(6, KIND[span.kind]);
    this.#time(7, span.startMs);
    this.#time(8, span.endMs!);
    this.attributes(9, span.attributes);
    for (const { atMs, name, attributes } of span.events) {
      this.nested(11, () => {
        this.#time(1, atMs);
        this.text(2, name);
        this.attributes(3, attributes);
      });
    }
    this.nested(15, () => {
      if (span.error === undefined) return;
      this.text(2, span.error);
      this.intField(3, STATUS_ERROR);
    });
    const hasRemoteParent = span.kind === "server" && parentId !== undefined;
    this.#scratch.writeUInt32LE(
      flags | FLAG_HAS_IS_REMOTE | (hasRemoteParent ? FLAG_IS_REMOTE : 0),
    );
    this.tag(16, FIXED32);
    this.raw(this.#scratch.subarray(0, 4));
  }

  attributes(field: number, attributes: KeptAttributes): void {
    for (const name in attributes) {
      this.nested(field, () => {
        this.text(1, name);
        this.nested(2, () => this.#value(attributes[name]!));
      });
    }
  }

  nested(field: number, write: () => void): void {
    const start = this.open(field);
    write();
    this.close(start);
  }

  text(field: number, text: string): void {
    if (!this.#texts.has(text)) this.#texts.set(text, textToBytes(text));
    this.messageField(field, this.#texts.get(text)!);
  }

  #value(value: KeptAttributes[string]): void {
    if (typeof value === "string") return this.text(1, value);
    this.tag(typeof value === "boolean" ? 2 : 3, VARINT);
    if (typeof value === "bigint") this.bigVarint(value);
    else this.counter(Number(value));
  }

  #time(field: number, ms: number): void {
    this.#scratch.writeBigUInt64LE(this.#originNs + nanoseconds(ms));
    this.tag(field, FIXED64);
    this.raw(this.#scratch);
  }
}

const nanoseconds = (ms: number): bigint => BigInt(Math.round(ms * 1e6));

/**
 * The time of day at which `performance.now()` was 0. `timeOrigin` has microseconds, and `Date.now`
 * only milliseconds, but `timeOrigin` is wrong after the system's clock was set.
 */
function clockOriginNs(): bigint {
  const { timeOrigin } = performance;
  const measured = Date.now() - performance.now();
  return nanoseconds(Math.abs(measured - timeOrigin) < 2 ? timeOrigin : measured);
}
