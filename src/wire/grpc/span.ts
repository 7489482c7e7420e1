import type { GrpcStatus } from "./status.ts";

/** Numbers are integers. Bytes are shown as text, and may be views of a request. */
export type Attributes = Readonly<Record<string, string | number | bigint | boolean | Uint8Array>>;

/** A call in a trace, or an operation of that call. The module `tracing` records spans. */
export interface Span {
  /** Begins a span below this one. */
  child(name: string, attributes: Attributes): Span;
  /** Notes a moment in this span. Does nothing after the span has ended. */
  event(name: string, attributes?: Attributes): void;
  /** Ends this span and its open children. The span of a call ends with the call's status. */
  end(status?: GrpcStatus): void;
}
