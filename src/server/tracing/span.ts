import { bytesToText } from "../../common/base/index.ts";
import {
  type Attributes,
  Code,
  codeName,
  type GrpcStatus,
  type Span,
} from "../../wire/grpc/index.ts";
import { randomId, type TraceContext } from "./trace-context.ts";

/** Longer keys and errors are cut, so that a bound on the number of spans bounds their memory. */
const TEXT_LENGTH_MAX = 1024;

/** OpenTelemetry counts these statuses as errors of a server, and the others as the client's. */
const SERVER_ERRORS: ReadonlySet<number> = new Set([
  Code.unknown,
  Code.deadlineExceeded,
  Code.unimplemented,
  Code.internal,
  Code.unavailable,
  Code.dataLoss,
]);

/**
 * Attributes that can outlive a request: bytes are converted to text, so that none points into the
 * request's buffer.
 */
export type KeptAttributes = Record<string, string | number | bigint | boolean>;

interface SpanEvent {
  readonly name: string;
  readonly atMs: number;
  readonly attributes: KeptAttributes;
}

export interface SpanOptions {
  readonly name: string;
  /** "server" for the span of a call, "internal" for the spans below it. */
  readonly kind: "server" | "internal";
  readonly context: TraceContext;
  readonly attributes: Attributes;
  /** Called once for this span, and once for each span below it. */
  readonly onEnd: (span: RecordedSpan) => void;
}

/** A span that is sampled. Its times are those of `performance.now()`. */
export class RecordedSpan implements Span {
  readonly name: string;
  readonly kind: SpanOptions["kind"];
  readonly context: TraceContext;
  readonly id: Uint8Array = randomId(8);
  readonly attributes: KeptAttributes;
  readonly events: SpanEvent[] = [];
  readonly startMs: number = performance.now();
  endMs: number | undefined;
  /** The text of the status, if the server has failed. */
  error: string | undefined;
  readonly #onEnd: SpanOptions["onEnd"];
  #openChildren: Set<RecordedSpan> | undefined;

  constructor({ name, kind, context, attributes, onEnd }: SpanOptions) {
    this.name = name;
    this.kind = kind;
    this.context = context;
    this.attributes = keep(attributes);
    this.#onEnd = onEnd;
  }

  child(name: string, attributes: Attributes): Span {
    const open = (this.#openChildren ??= new Set());
    const onEnd = (span: RecordedSpan): void => {
      open.delete(span);
      this.#onEnd(span);
    };
    const context = { ...this.context, parentId: this.id };
    const child = new RecordedSpan({ name, kind: "internal", context, attributes, onEnd });
    open.add(child);
    return child;
  }

  event(name: string, attributes: Attributes = {}): void {
    if (this.endMs !== undefined) return;
    this.events.push({ name, atMs: performance.now(), attributes: keep(attributes) });
  }

  end(status?: GrpcStatus): void {
    if (this.endMs !== undefined) return;
    for (const child of this.#openChildren ?? []) child.end();
    this.endMs = performance.now();
    if (status !== undefined) {
      this.attributes["rpc.response.status_code"] = canonicalName(status.code);
      if (SERVER_ERRORS.has(status.code)) this.error = status.message.slice(0, TEXT_LENGTH_MAX);
    }
    this.#onEnd(this);
  }
}

/**
 * Copies attributes, and turns bytes into text of limited length. Bytes that are not UTF-8 become
 * U+FFFD, because a collector refuses a whole batch for one invalid text.
 */
function keep(attributes: Attributes): KeptAttributes {
  const kept: KeptAttributes = {};
  for (const name in attributes) {
    const value = attributes[name]!;
    kept[name] =
      typeof value === "object" ? bytesToText(value.subarray(0, TEXT_LENGTH_MAX)) : value;
  }
  return kept;
}

/** The name of a code in gRPC's specification, for example `NOT_FOUND`. */
function canonicalName(code: number): string {
  if (code === Code.canceled) return "CANCELLED";
  return codeName(code)
    .replace(/(?<=[a-z])(?=[A-Z])/g, "_")
    .toUpperCase();
}
