import { compareBytes, EMPTY_BYTES } from "../../../common/base/index.ts";
import {
  type Caller,
  type CallObserver,
  type GrpcStatus,
  type Message,
  messageLength,
  type ServerCall,
} from "../../../wire/grpc/index.ts";
import { isPolicyKey } from "../../../wire/policy/index.ts";
import { isOpenEnd, ProtoError } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import type { Method } from "../methods.ts";
import type { EnforcedPolicy } from "../policies/policy-set.ts";
import { type Outcome, outcomeOfEnd, outcomeOfReply, outcomeOfWatch } from "./outcome.ts";
import { type Access, anyKey, SUBJECTS, type Subject, shown } from "./subjects.ts";

/** A line names at most this many ranges, and this many policies. */
const LISTED_MAX = 16;
/** Comparing more pairs of a range and a policy would hold up the event loop. */
const PAIRS_MAX = 10_000;
const USER_LENGTH_MAX = 256;

/** Takes the fields of audit lines. It never waits or throws. */
export interface AuditPort {
  write(fields: object): void;
  /** Lines that could not be written since the start. */
  readonly dropped: number;
}

/** A line that waits for the outcome of its call. */
interface Draft {
  readonly fields: object;
  readonly showsRefusals: boolean;
}

/** Decides which requests get an audit line, by the policies at the moment of the request. */
export class Auditor {
  readonly log: AuditPort;
  readonly #context: HandlerContext;

  constructor(context: HandlerContext, log: AuditPort) {
    this.#context = context;
    this.log = log;
  }

  get isOn(): boolean {
    return this.#context.policies.auditing.length > 0;
  }

  /** The line for a request; undefined if no policy asks for one. */
  draft(path: string, caller: Caller, request: Uint8Array): Draft | undefined {
    const subject = this.isOn ? this.#subjectOf(path, request) : undefined;
    if (subject === undefined) return undefined;
    const policies = new Set<EnforcedPolicy>();
    let changesAudit = false;
    if (subject.accesses === undefined) {
      for (const one of this.#context.policies.covering(EMPTY_BYTES)) {
        if (one.policy.audit !== undefined) policies.add(one);
      }
    }
    const covered = subject.accesses?.filter((access) => {
      const changed = this.#changedBy(access);
      const asking = [...this.#covering(access), ...changed];
      changesAudit ||= changed.length > 0;
      for (const one of asking) policies.add(one);
      return asking.length > 0;
    });
    if (policies.size === 0) return undefined;
    const fields = {
      user: this.#context.authorizer.identify(caller)?.user.slice(0, USER_LENGTH_MAX) ?? "",
      address: caller.address,
      method: path,
      policies: [...policies].slice(0, LISTED_MAX).map(({ name }) => name),
      ...(covered && rangeFields(covered)),
      ...subject.fields,
      request_bytes: request.length,
    };
    const isAll = [...policies].some(({ policy }) => policy.audit === "all");
    return { fields, showsRefusals: isAll || changesAudit || subject.writesEarly === true };
  }

  #subjectOf(path: string, request: Uint8Array): Subject | undefined {
    try {
      const subject = SUBJECTS.get(path)?.(request, this.#context.state);
      const { accesses = [] } = subject ?? {};
      const ranges = accesses.filter(({ rangeEnd }) => rangeEnd.length > 0);
      if (ranges.length * this.#context.policies.size <= PAIRS_MAX) return subject;
      return anyKey(accesses.every(({ op }) => op === "read") ? "read" : "write");
    } catch (error) {
      // The handler refuses a request that cannot be decoded.
      if (error instanceof ProtoError) return undefined;
      throw error;
    }
  }

  #covering({ op, key, rangeEnd }: Access): EnforcedPolicy[] {
    return this.#context.policies
      .overlapping(key, rangeEnd)
      .filter(({ policy: { audit } }) => audit === "all" || (audit === "writes" && op !== "read"));
  }

  /** The auditing policies whose own keys an access may write. */
  #changedBy({ op, key, rangeEnd }: Access): EnforcedPolicy[] {
    if (op === "read") return [];
    if (rangeEnd.length === 0) {
      const enforced = isPolicyKey(key) ? this.#context.policies.get(key)?.enforced : undefined;
      return enforced?.policy.audit === undefined ? [] : [enforced];
    }
    const isOpen = isOpenEnd(rangeEnd);
    return this.#context.policies.auditing
      .filter(
        (one) => compareBytes(key, one.key) <= 0 && (isOpen || compareBytes(one.key, rangeEnd) < 0),
      )
      .map(({ enforced }) => enforced!);
  }
}

/** Writes come first, so that reads cannot push them off the list. */
function rangeFields(accesses: readonly Access[]): object {
  const sorted = accesses.toSorted((a, b) => Number(a.op === "read") - Number(b.op === "read"));
  const unlisted = sorted.length - LISTED_MAX;
  return {
    ranges: sorted.slice(0, LISTED_MAX).map(shown),
    more_ranges: unlisted > 0 ? unlisted : undefined,
  };
}

/**
 * Writes the line of a request at the first answer to it, or else at the end of its call. It passes
 * all that it sees on to the observer that the call had before.
 */
export class AuditedCall implements CallObserver {
  readonly #auditor: Auditor;
  readonly #call: ServerCall;
  readonly #isStream: boolean;
  #draft: Draft | undefined;

  constructor(auditor: Auditor, call: ServerCall, kind: Method["kind"]) {
    this.#auditor = auditor;
    this.#call = call;
    this.#isStream = kind === "stream";
  }

  serving(request: Uint8Array): void {
    this.#draft ??= this.#auditor.draft(this.#call.path, this.#call.caller, request);
  }

  sent(message: Message): void {
    if (this.#draft === undefined) return;
    const { path } = this.#call;
    if (path === "/etcdserverpb.Watch/Watch") this.#write(outcomeOfWatch(message));
    else if (this.#isStream) this.#write({ result: "ok" });
    else this.#write(outcomeOfReply(path, message), messageLength(message));
  }

  ended(status: GrpcStatus): void {
    if (this.#draft !== undefined) this.#write(outcomeOfEnd(status));
  }

  #write(outcome: Outcome, responseBytes?: number): void {
    const { fields, showsRefusals } = this.#draft!;
    this.#draft = undefined;
    if (outcome.result === "refused" && !showsRefusals) return;
    this.#auditor.log.write({ ...fields, response_bytes: responseBytes, ...outcome });
  }
}
