import { asSlices, bytesToKey, type PageMiss, type Slices } from "../../../common/base/index.ts";
import type { Span } from "../../../wire/grpc/index.ts";
import {
  brokenPolicy,
  checksValues,
  isPolicyKey,
  nameProblem,
  POLICY_LIMITS,
  policyKey,
  policyNameOf,
  readStoredPolicy,
  refusal,
} from "../../../wire/policy/index.ts";
import {
  type Failure,
  fail,
  type PutRequest,
  type RequestOp,
  txnOf,
} from "../../../wire/proto/index.ts";
import type { Applied } from "../../../state/apply/index.ts";
import type { Outcome } from "../../../consensus/member/index.ts";
import type { KeyWrite } from "../admission/write.ts";
import type { HandlerContext } from "../context.ts";
import type { SchemaChecks, SchemaStep } from "../schemas/schema-checks.ts";
import type { TracedWaiter } from "../stats/spans.ts";
import type { UnaryCall } from "../unary-call.ts";
import { type Demand, DemandFinder, type Demands } from "./demands.ts";
import { mustWait, needsRoom, type Violation, violationOf } from "./limits.ts";
import type { Amount, Meter } from "./meter.ts";
import type { EnforcedPolicy } from "./policy-set.ts";
import { WaitingWrites } from "./waiting-writes.ts";
import { WriteOrder } from "./write-order.ts";

/** The log has at most one line in this time for each policy. Its metric counts all violations. */
const LOG_INTERVAL_MS = 10_000;

/** The most bytes that a stored record has beside its key and its value. */
const RECORD_OVERHEAD_MAX = 64;

/** A txn with more operations than this is examined in slices. */
const PASSING_OPS_MAX = 128;

/** A request that writes, on its way to the log. */
export interface Write {
  /** Its bytes must stay valid until `propose` is called. */
  readonly operation: KeyWrite;
  /** The length of the encoded request. */
  readonly bytes: number;
  readonly call: UnaryCall;
  /** Empty without authentication. */
  readonly user: string;
  /** Gets the result of the proposal. */
  readonly waiter: TracedWaiter;
  /** Proposes the request, and sees to it that the waiter gets a result. */
  readonly propose: (waiter: TracedWaiter) => void;
  /** Fails the call, because the write does not fit into the member's quota. */
  readonly refuseForSpace: () => void;
}

/** What a write has already waited for. */
interface Progress {
  /**
   * The policies that have checked its values; undefined before the first checks. A changed policy
   * is a new object.
   */
  checked: ReadonlySet<EnforcedPolicy> | undefined;
  /** Whether this member has applied all that was acknowledged before the write arrived. */
  hasCaughtUp: boolean;
  hasWaitedForRoom: boolean;
}

/**
 * Checks writes against the policies before they go into the log. `apply` never looks at a policy:
 * etcd would apply the entry that quord refuses, and the members would differ.
 */
export class PolicyGuard {
  readonly schemas: SchemaChecks;
  readonly order: WriteOrder;
  readonly #context: HandlerContext;
  /** Only meters for which writes wait have a queue. */
  readonly #queues = new Map<Meter, WaitingWrites>();
  readonly #loggedAt = new WeakMap<Meter, number>();

  constructor(context: HandlerContext, schemas: SchemaChecks) {
    this.schemas = schemas;
    this.order = new WriteOrder(context.member);
    this.#context = context;
    context.policies.onCounted = (meter) => this.#queues.get(meter)?.wake();
  }

  /**
   * The waiter with which a write may be proposed at once; undefined if it must go through `admit`.
   * A txn passes here if no more than one of its operations concerns a policy, and that one passes.
   */
  pass(write: KeyWrite, waiter: TracedWaiter): TracedWaiter | undefined {
    if (this.order.hasWaiting(write.call.caller, write.identity!.user)) return undefined;
    if (write.kind !== "txn")
      return this.#concernsPolicy(write) ? this.#passOne(write, waiter) : waiter;
    const { success, failure } = write.txn;
    const count = success.length + failure.length;
    if (count > PASSING_OPS_MAX) return undefined;
    let concerned: RequestOp | undefined;
    for (let i = 0; i < count; i++) {
      const op = i < success.length ? success[i]! : failure[i - success.length]!;
      if (!this.#concernsPolicy(op)) continue;
      if (concerned !== undefined) return undefined;
      concerned = op;
    }
    return concerned === undefined ? waiter : this.#passOne(concerned, waiter);
  }

  /** False if the operation certainly writes neither a policy nor a key under one. */
  #concernsPolicy(op: RequestOp): boolean {
    const { policies } = this.#context;
    if (op.kind === "delete") return policies.size > 0;
    if (op.kind !== "put") return op.kind === "txn";
    return (
      isPolicyKey(op.put.key) || (policies.size > 0 && policies.covering(op.put.key).length > 0)
    );
  }

  /**
   * A put passes if it would fit even as a new key with the largest record. That takes no look at
   * the index or at the caller's rights, which would cost a small put a third more CPU time.
   */
  #passOne(op: RequestOp, waiter: TracedWaiter): TracedWaiter | undefined {
    if (op.kind !== "put" || isPolicyKey(op.put.key)) return undefined;
    const { key, value, ignoreValue } = op.put;
    const covering = this.#context.policies.covering(key);
    const bytes = key.length + value.length + RECORD_OVERHEAD_MAX;
    const most = { keys: 1, bytes, deleted: 0, growth: 1, keepsValue: false };
    for (const enforced of covering) {
      if (ignoreValue || !this.#passesAtOnce(enforced, most)) return undefined;
    }
    for (const { meter } of covering) waiter = new Reservation(waiter, meter, most, this.#queues);
    return waiter;
  }

  /** Proposes the write, now or later, or fails its call. */
  admit(write: Write): void {
    const progress: Progress = { checked: undefined, hasCaughtUp: false, hasWaitedForRoom: false };
    const slices = this.#examine(write, progress);
    const step = slices.next();
    if (step.done === true) return;
    // The work takes several slices, between which later writes may arrive.
    const needsPlace = this.#context.policies.size > 0 || !this.order.isFirst(write);
    if (needsPlace && !this.order.join(write)) return this.#refuse(write, fail("tooManyRequests"));
    const { promptSlicer } = this.#context.member;
    this.#context.run(write.call, resumed(slices, step.value), ignore, "run", promptSlicer);
  }

  /** Call it several times a second. */
  tick(): void {
    const { policies } = this.#context;
    policies.countStale();
    this.order.tick();
    for (const [meter, queue] of this.#queues) {
      if (queue.isEmpty) this.#queues.delete(meter);
      else queue.wake();
    }
  }

  /**
   * Runs again after each wait, because the policies and the caller's rights may have changed. So a
   * write is only proposed in the turn in which it has passed the policies of that turn.
   */
  *#examine(write: Write, progress: Progress): Slices<void> {
    const { policies, state, authorizer, member } = this.#context;
    const { version } = policies;
    const finder = new DemandFinder(policies, state.store, authorizer.rightsOf(write.call.caller));
    const demands = yield* finder.of(write.operation);
    if (finder.denial !== undefined) return this.#deny(write, progress, fail(finder.denial));
    const invalid = yield* this.refusalOfPolicies(finder.puts);
    if (invalid !== undefined) return this.#refuse(write, invalid);
    const { steps, checked } = yield* this.#missingChecks(write, finder.puts, progress);
    const denial = yield* this.#denialBeforeSpace(write);
    if (denial !== undefined) return this.#deny(write, progress, denial);
    if (policies.version !== version) return this.#examineWhenFirst(write, progress);
    progress.checked = checked;
    if (steps.length > 0) member.spawn(this.#checkSchemas(write, progress, steps));
    else if (this.order.isFirst(write)) this.#decide(write, progress, demands);
    else this.#examineWhenFirst(write, progress);
  }

  /**
   * Permissions are checked when an entry is applied. A write that does not fit is checked here
   * too, or a caller without any could make the member remove history, or raise the alarm.
   */
  *#denialBeforeSpace({ operation, call }: Write): Slices<Failure | undefined> {
    if (operation.kind === "delete" || this.#context.state.quota.hasSpace(operation.cost))
      return undefined;
    const denial = yield* asSlices(this.#context.check(call.caller).txn(txnOf(operation)));
    return denial && fail(denial);
  }

  #examineWhenFirst(write: Write, progress: Progress): void {
    if (!this.order.whenFirst(write, () => this.#examine(write, progress)))
      this.#refuse(write, fail("tooManyRequests"));
  }

  /**
   * No policy has seen a denied operation, so the write must not get into the log, where the caller
   * may have the permission by then. This member may lag, and so catches up before it refuses.
   */
  #deny(write: Write, progress: Progress, denial: Failure): void {
    if (progress.hasCaughtUp) return this.#refuse(write, denial);
    if (!this.#keepsPlace(write)) return this.#refuse(write, fail("tooManyRequests"));
    this.#context.member.linearizable({
      ready: () => {
        progress.hasCaughtUp = true;
        if (write.call.isOpen) this.#examineWhenFirst(write, progress);
      },
      fail: (failure) => this.#refuse(write, failure),
    });
  }

  /** The checks of values that the write still needs, and `Progress.checked` after them. */
  *#missingChecks(
    { call, bytes }: Write,
    puts: readonly PutRequest[],
    { checked: before }: Progress,
  ): Slices<{ steps: SchemaStep[]; checked: Progress["checked"] }> {
    if (puts.length === 0) return { steps: [], checked: before };
    const checked = new Set<EnforcedPolicy>();
    const isMissing = (enforced: EnforcedPolicy): boolean => {
      checked.add(enforced);
      return before?.has(enforced) !== true;
    };
    // Whether the schema in a written policy compiles depends on nothing that can change.
    const open = before === undefined ? puts : puts.filter(({ key }) => !isPolicyKey(key));
    return { steps: yield* this.schemas.stepsOf(open, call, bytes, isMissing), checked };
  }

  /** The limits come afterwards, and with the figures of that moment. */
  async #checkSchemas(
    write: Write,
    progress: Progress,
    steps: readonly SchemaStep[],
  ): Promise<void> {
    if (!this.#keepsPlace(write)) return this.#refuse(write, fail("tooManyRequests"));
    for (const step of steps) {
      const failure = await step();
      if (failure !== undefined) return this.#refuse(write, failure);
    }
    if (write.call.isOpen) this.#examineWhenFirst(write, progress);
  }

  /** Holds the caller's later writes back while this one waits. Returns false if it may not wait. */
  #keepsPlace(write: Write): boolean {
    return this.#context.memory.admits(write.bytes) && this.order.join(write);
  }

  /** The refusal of the first put that would store an invalid policy, or one too many. */
  *refusalOfPolicies(puts: readonly PutRequest[]): Slices<Failure | undefined> {
    let added: Set<string> | undefined;
    for (const put of puts) {
      if (!isPolicyKey(put.key)) continue;
      const failure = this.#refusalOfPolicy(put, (added ??= new Set()));
      if (failure !== undefined) return failure;
      yield;
    }
    return undefined;
  }

  /** `added` collects the keys of the request's new policies. */
  #refusalOfPolicy(
    { key, value, ignoreValue }: PutRequest,
    added: Set<string>,
  ): Failure | undefined {
    if (ignoreValue) return undefined;
    const { policies } = this.#context;
    const name = policyNameOf(key.subarray(0, NAME_BYTES_SHOWN));
    const badName = nameProblem(name);
    const problems = badName === undefined ? [...readStoredPolicy(value).problems] : [badName];
    if (policies.get(key) === undefined) added.add(bytesToKey(key));
    if (policies.size + added.size > POLICY_LIMITS.policies) {
      problems.push(`a cluster may have ${POLICY_LIMITS.policies} policies`);
    }
    return problems.length === 0 ? undefined : brokenPolicy(name, problems);
  }

  #decide(write: Write, progress: Progress, demands: Demands): void {
    let blocking: EnforcedPolicy | undefined;
    for (const [enforced, demand] of demands) {
      const { name, policy, meter } = enforced;
      if (policy.mode === "warn") continue;
      const isBlocked = this.#isBlocked(enforced, demand);
      const violation = violationOf(policy, meter.used, demand);
      if (violation !== undefined && !isBlocked) {
        this.note(enforced, violation, write.call);
        return this.#refuse(write, refusal(name, violation.rule, violation.detail));
      }
      const isBehindOthers =
        !progress.hasWaitedForRoom && this.#queues.get(meter)?.isEmpty === false;
      if (isBlocked || (isBehindOthers && needsRoom(policy, demand))) blocking = enforced;
    }
    if (blocking !== undefined)
      return this.#hold(write, progress, blocking, demands.get(blocking)!);
    if (!this.#context.state.quota.hasSpace(write.operation.cost))
      return this.#waitForSpace(write, progress);
    let { waiter } = write;
    for (const [enforced, demand] of demands) {
      const { policy, meter } = enforced;
      const violation = policy.mode === "warn" && violationOf(policy, meter.used, demand);
      if (violation) this.note(enforced, violation, write.call);
      waiter = new Reservation(waiter, meter, demand, this.#queues);
    }
    this.order.leave(write);
    write.propose(waiter);
  }

  /** This wait comes last, so that no history is removed for a write that a policy refuses. */
  #waitForSpace(write: Write, progress: Progress): void {
    if (!this.#keepsPlace(write)) return this.#refuse(write, fail("tooManyRequests"));
    const { member } = this.#context;
    const waiting = member.lowSpace.wait(write.operation.cost).then((hasSpace) => {
      if (!write.call.isOpen) return;
      if (hasSpace) return this.#examineWhenFirst(write, progress);
      this.order.leave(write);
      write.refuseForSpace();
    });
    member.spawn(waiting);
  }

  #refuse(write: Write, failure: Failure): void {
    this.order.leave(write);
    write.call.fail(failure);
  }

  #passesAtOnce({ policy, meter }: EnforcedPolicy, demand: Demand): boolean {
    return (
      !checksValues(policy) &&
      !this.#queues.has(meter) &&
      violationOf(policy, meter.used, demand) === undefined &&
      !mustWait(policy, meter, demand, this.#context.state.members.size)
    );
  }

  /** Whether the answer depends on a count, or on proposals, that are under way. */
  #isBlocked({ policy, meter }: EnforcedPolicy, demand: Demand): boolean {
    const violation = violationOf(policy, meter.used, demand);
    const members = this.#context.state.members.size;
    if (violation === undefined) return mustWait(policy, meter, demand, members);
    return violation.rule !== "maxDelete" && meter.isStale;
  }

  #hold(write: Write, progress: Progress, enforced: EnforcedPolicy, demand: Demand): void {
    const { member, policies } = this.#context;
    progress.hasWaitedForRoom = true;
    if (enforced.meter.needsCount) policies.countStale();
    const queue = this.#queues.get(enforced.meter) ?? new WaitingWrites(member);
    this.#queues.set(enforced.meter, queue);
    const key = policyKey(enforced.name);
    const waiting = {
      call: write.call,
      bytes: write.bytes,
      // After a change of the policy, its old meter may never be counted again.
      isBlocked: () =>
        policies.get(key)?.enforced === enforced && this.#isBlocked(enforced, demand),
      resume: () => this.#examine(write, progress),
      giveUp: () => this.#refuse(write, fail("tooManyRequests")),
    };
    if (!this.#keepsPlace(write) || !queue.add(waiting)) waiting.giveUp();
  }

  /** Counts and logs a violation. */
  note(
    enforced: EnforcedPolicy,
    { rule, detail }: Violation,
    { caller, isPreview }: UnaryCall,
  ): void {
    if (isPreview) return;
    const { member, logger, authorizer } = this.#context;
    const { mode } = enforced.policy;
    enforced.violations[mode][rule] = (enforced.violations[mode][rule] ?? 0) + 1;
    const now = member.now();
    if (now < (this.#loggedAt.get(enforced.meter) ?? -Infinity) + LOG_INTERVAL_MS) return;
    this.#loggedAt.set(enforced.meter, now);
    const user = authorizer.identify(caller)?.user ?? "";
    const fields = { policy: enforced.name, rule, mode, user, remote: caller.address, detail };
    logger.warn("a request breaks a policy", fields);
  }
}

/** More than any valid name has, so that a name which is cut is still refused. */
const NAME_BYTES_SHOWN = 128;

function ignore(): void {}

/** The rest of a work whose first slice has yielded `miss`. */
function* resumed(slices: Slices<void>, miss: PageMiss | undefined): Slices<void> {
  yield miss;
  yield* slices;
}

/** Holds room in one prefix until the result of a proposal is known, and passes that on. */
class Reservation implements TracedWaiter {
  readonly span: Span | undefined;
  readonly isOwnRequest: true | undefined;
  readonly #waiter: TracedWaiter;
  readonly #meter: Meter;
  readonly #amount: Amount;
  readonly #queues: ReadonlyMap<Meter, WaitingWrites>;

  constructor(
    waiter: TracedWaiter,
    meter: Meter,
    amount: Amount,
    queues: ReadonlyMap<Meter, WaitingWrites>,
  ) {
    this.span = waiter.span;
    this.isOwnRequest = waiter.isOwnRequest;
    this.#waiter = waiter;
    this.#meter = meter;
    this.#amount = amount;
    this.#queues = queues;
    meter.reserved.keys += amount.keys;
    meter.reserved.bytes += amount.bytes;
  }

  settle(applied: Applied): void {
    this.#meter.applied(this.#amount);
    this.#release();
    this.#waiter.settle(applied);
  }

  fail(failure: Failure): void {
    this.#release();
    this.#waiter.fail(failure);
  }

  hasLeft(): boolean | undefined {
    return this.#waiter.hasLeft?.();
  }

  wasSlow(ms: number, outcome: Outcome | undefined): void {
    this.#waiter.wasSlow?.(ms, outcome);
  }

  #release(): void {
    const { reserved } = this.#meter;
    reserved.keys -= this.#amount.keys;
    reserved.bytes -= this.#amount.bytes;
    this.#queues.get(this.#meter)?.wake();
  }
}
