import { SliceBudget, type Slices } from "../../../common/base/index.ts";
import type { Caller, PlannedWrites } from "../../../wire/grpc/index.ts";
import { ProtoError } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import { type Access, type Listing, TEXT_LENGTH_MAX } from "./access.ts";
import type { Outcome } from "./outcome.ts";
import { Scope, Touched } from "./scope.ts";
import { Searches } from "./searches.ts";
import { type Many, SUBJECTS, type Subject } from "./subjects.ts";

/** Nanoseconds for looking up an access, and for each policy that it overlaps. */
const ACCESS_COST = 600;
const POLICY_COST = 100;
/** Copying more would hold up the event loop. */
export const AT_ONCE_BYTES_MAX = 4 * 1024 * 1024;

/** Takes the fields of audit lines. It never waits or throws. */
export interface AuditPort {
  write(fields: object): void;
  /** Lines that could not be written since the start. */
  readonly dropped: number;
  /** When the last of them was dropped, in milliseconds since 1970. */
  readonly droppedAtMs?: number;
}

/** A line that waits for the outcome of its call. */
export interface Draft {
  readonly scope: Scope;
  readonly subject: Subject;
  readonly caller: object;
  readonly requestBytes: number;
  /** What the call touches, or how to search for that. Undefined if the memory for that is taken. */
  readonly keys: Touched | { readonly bytes: number; readonly list: Listing } | undefined;
}

/** Decides which requests get an audit line, by the policies at the moment of the request. */
export class Auditor {
  readonly #log: AuditPort;
  readonly #context: HandlerContext;
  readonly #searches: Searches;
  #scope = new Scope([]);

  constructor(context: HandlerContext, log: AuditPort) {
    this.#context = context;
    this.#log = log;
    this.#searches = new Searches(context.member);
  }

  get isOn(): boolean {
    return this.#context.policies.auditing.length > 0;
  }

  /** Undefined if it is clear already that no policy asks for a line. Give a draft to `finish`. */
  draft(path: string, caller: Caller, request: Uint8Array): Draft | undefined {
    const subject = this.isOn ? this.#subjectOf(path, request) : undefined;
    if (subject === undefined) return undefined;
    const { policies, authorizer } = this.#context;
    if (this.#scope.policies !== policies.auditing) this.#scope = new Scope(policies.auditing);
    const scope = this.#scope;
    const touched = new Touched(scope, subject);
    const keys = subject.many ? this.#keep(subject.many, touched) : touched;
    if (keys instanceof Touched) {
      for (const access of subject.accesses ?? []) keys.add(access);
      if (keys.isEmpty) return undefined;
    }
    const user = authorizer.identify(caller)?.user.slice(0, TEXT_LENGTH_MAX) ?? "";
    const fields = { user, address: caller.address, method: path };
    return { scope, subject, caller: fields, requestBytes: request.length, keys };
  }

  /** Replaces the range that a request names by the keys that its handler has chosen. */
  narrow(draft: Draft, writes: PlannedWrites): Draft {
    const many = draft.subject.planned?.(writes);
    return many === undefined
      ? draft
      : { ...draft, keys: this.#keep(many, new Touched(draft.scope, draft.subject)) };
  }

  /** Writes the line, if it is wanted. That of a request with many keys comes some turns later. */
  finish(draft: Draft, outcome: Outcome, branches: readonly boolean[] = []): void {
    const { scope, subject, keys } = draft;
    const write = (touched: Touched | undefined): void => this.#write(draft, touched, outcome);
    if (keys === undefined || keys instanceof Touched) return write(keys);
    this.#searches.run({
      bytes: keys.bytes,
      *begin() {
        write(yield* search(keys.list(branches), new Touched(scope, subject)));
      },
      giveUp: () => write(undefined),
    });
  }

  /** Writes the lines that wait for their search, because the member stops. */
  flush(): void {
    this.#searches.flush();
  }

  /**
   * Without memory to wait for the outcome, it searches for one slice at once. So a burst of large
   * values cannot keep the keys of a txn out of its line.
   */
  #keep({ bytes, keep }: Many, touched: Touched): Draft["keys"] {
    if (this.#searches.reserve(bytes)) return { bytes, list: keep() };
    if (bytes > AT_ONCE_BYTES_MAX) return undefined;
    return search(keep()([]), touched).next().done === true ? touched : undefined;
  }

  /** A request that was not searched must not go unseen, and must not be blamed on a policy. */
  #write(
    { subject, caller, requestBytes }: Draft,
    touched: Touched | undefined,
    outcome: Outcome,
  ): void {
    if (touched?.isEmpty === true) return;
    if (outcome.result === "refused" && touched?.showsRefusals === false && !subject.writesEarly)
      return;
    const keys = touched?.fields() ?? { policies: [], ranges: [], too_many_keys: true };
    this.#log.write({
      ...caller,
      ...keys,
      ...subject.fields,
      request_bytes: requestBytes,
      ...outcome,
    });
  }

  #subjectOf(path: string, request: Uint8Array): Subject | undefined {
    try {
      return SUBJECTS.get(path)?.(request, this.#context.state);
    } catch (error) {
      // The handler refuses a request that cannot be decoded.
      if (error instanceof ProtoError) return undefined;
      throw error;
    }
  }
}

function* search(accesses: Iterable<Access | undefined>, touched: Touched): Slices<Touched> {
  const budget = new SliceBudget();
  try {
    for (const access of accesses) {
      if (access !== undefined) budget.spend(ACCESS_COST + touched.add(access) * POLICY_COST);
      if (access === undefined || budget.isSpent()) yield;
    }
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  }
  return touched;
}
