/** What clients did and saw, as values. Times are milliseconds of one clock that never goes back. */

/** A pair as reads show it. Values are unique: no two writes of a history put the same one. */
export interface Pair {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  /** In hexadecimal; absent for none. */
  readonly lease?: string;
}

/** What one revision did to one key, as a watch reports it. */
export interface Change {
  readonly revision: number;
  readonly key: string;
  /** What is stored from now on; undefined: the key was deleted. */
  readonly pair: Pair | undefined;
  /** What was stored before, if the watch was told. */
  readonly previous?: Pair;
}

/** The keys from `key` up to but not including `end`. Without `end`, only `key`. */
export interface Span {
  readonly key: string;
  readonly end?: string;
}

interface Put {
  readonly kind: "put";
  readonly key: string;
  readonly value: string;
  readonly lease?: string;
  /** The key must exist, and keeps its lease. */
  readonly keepsLease?: boolean;
}

export type Write = (Put | ({ readonly kind: "delete" } & Span)) & {
  /** Whether the answer has the pairs that were replaced or deleted. Not in a transaction. */
  readonly wantsPrevious?: boolean;
};

export interface Read extends Span {
  readonly kind: "range";
  readonly isSerializable?: boolean;
  /** Whether it is sent as a RangeStream. Not in a transaction. */
  readonly isStreamed?: boolean;
  /** A past revision to read at. */
  readonly revision?: number;
}

/** One operation in a branch of a transaction. */
export type Step = Write | Read;

/** Compares one field of each pair in the span. It has exactly that one of the fields. */
export interface Compare extends Span, Partial<Omit<Pair, "key">> {
  /** How the stored field must relate to the given one. By default they must be equal. */
  readonly is?: "equal" | "notEqual" | "less" | "greater";
}

export type Request =
  | Step
  | {
      readonly kind: "txn";
      readonly compares: readonly Compare[];
      /** Either branch may be empty, and writes no key twice. */
      readonly success: readonly Step[];
      readonly failure: readonly Step[];
      /**
       * All but the first step of each branch are sent in a nested transaction with the same
       * comparisons. That changes nothing, since all comparisons are made before the first write.
       */
      readonly isNested?: boolean;
    }
  | { readonly kind: "grant"; readonly lease: string; readonly ttlSeconds: number }
  | { readonly kind: "renew"; readonly lease: string }
  | { readonly kind: "revoke"; readonly lease: string }
  /** Anything else that the cluster was asked for and that changes no key. */
  | { readonly kind: "other"; readonly name: string };

/** The parts of a response that the checker uses. */
export interface Answer {
  /** The revision in the header. */
  readonly revision: number;
  /** What a range found, or what a write with `wantsPrevious` has replaced or deleted. */
  readonly pairs?: readonly Pair[];
  /** What each read of a transaction found, in their order. */
  readonly ranges?: readonly (readonly Pair[])[];
  readonly deleted?: number;
  readonly succeeded?: boolean;
  /** The TTL of a grant or a renewal. 0 or less means that the lease does not exist. */
  readonly ttlSeconds?: number;
}

/** One call of one client. Without an answer nobody knows whether it was carried out. */
export interface Operation {
  /** Who called, for reports. */
  readonly by: string;
  readonly calledAt: number;
  readonly request: Request;
  endedAt?: number;
  answer?: Answer;
  /** The error of the call, for reports. */
  failure?: string;
  /** Whether the error guarantees that the request was not carried out, and never will be. */
  isVoid?: boolean;
}

/** Everything that one watch received, over all its connections. */
export interface Watched extends Span {
  readonly by: string;
  /** The first revision that it asked for. */
  readonly from: number;
  /** The kind of events that its filter leaves out. */
  readonly omits?: Write["kind"] | undefined;
  /** In the order of arrival. */
  readonly messages: readonly WatchMessage[];
}

/** One message of a watch: all changes of one or more whole revisions, a bookmark, or both. */
export interface WatchMessage {
  readonly at: number;
  readonly changes: readonly Change[];
  /** With this message, all events up to this revision have been sent. */
  readonly bookmark?: number;
  /**
   * Changes after this revision must come with the pairs that they replace. Set it only if the
   * watch has asked for those, to a revision beyond which the sender had not compacted.
   */
  readonly hasPreviousAfter?: number;
}

export interface History {
  readonly operations: readonly Operation[];
  readonly watches: readonly Watched[];
  /** Keys whose writers are not among the operations. Watches must still agree on them. */
  readonly foreign?: Span;
}

export function isIn(key: string, span: Span): boolean {
  return span.end === undefined ? key === span.key : key >= span.key && key < span.end;
}

export function isWriteStep(step: Step): step is Write {
  return step.kind !== "range";
}

/** All that a request may do with keys, in either branch. */
export function possibleSteps(request: Request): readonly Step[] {
  if (request.kind === "txn") return [...request.success, ...request.failure];
  return "key" in request ? [request] : [];
}

export function possibleWrites(request: Request): readonly Write[] {
  return possibleSteps(request).filter(isWriteStep);
}

/** What an answered request has done with keys. */
export function stepsOf(request: Request, answer: Answer): readonly Step[] {
  if (request.kind !== "txn") return possibleSteps(request);
  return answer.succeeded === true ? request.success : request.failure;
}
