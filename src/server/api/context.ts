import { Arena, type SliceResult, type Slices, spareMemory } from "../../common/base/index.ts";
import type { Caller } from "../../wire/grpc/index.ts";
import {
  encodeMessage,
  fail,
  type Identity,
  type Init,
  type Schema,
} from "../../wire/proto/index.ts";
import { PermissionCheck, Replies, type State } from "../../state/apply/index.ts";
import type { BasicLogger, Member } from "../../consensus/member/index.ts";
import type { Authorizer } from "./access/authorizer.ts";
import type { Logins } from "./access/logins.ts";
import { RecipeCalls } from "./concurrency/recipe-calls.ts";
import { Health } from "./handlers/health.ts";
import type { WatchService } from "./handlers/watch.ts";
import type { Holders } from "./holders/holders.ts";
import { StoreShares } from "./holders/store-shares.ts";
import type { Activity } from "./insight/activity.ts";
import { ClientSlots } from "./load/client-slots.ts";
import { LongChecks } from "./load/long-checks.ts";
import { SharedWork } from "./load/shared-work.ts";
import { PolicyGuard } from "./policies/guard.ts";
import { PolicySet } from "./policies/policy-set.ts";
import type { SchemaPort } from "./schemas/port.ts";
import { SchemaChecks } from "./schemas/schema-checks.ts";
import type { Connections } from "./shares/connections.ts";
import type { Lists } from "./shares/lists.ts";
import { notingResult, type TracedWaiter } from "./stats/spans.ts";
import type { UnaryCall } from "./unary-call.ts";

/** The copy of a request of this length or more is made in a buffer from `spareMemory`. */
const LONG_BYTES = 16 * 1024;

export interface Limits {
  readonly txnOpsMax: number;
  readonly requestBytesMax: number;
  /** `--quota-backend-bytes` as the operator gave it; 0 stands for the default. */
  readonly quotaBytes: number;
  /** Whether the health service reports "not serving" while the server defragments. */
  readonly stopsOnDefragment: boolean;
}

/**
 * How near the process is to its memory limit, in rising order. From "short" on, a share slows or
 * refuses the largest holder, and from "veryShort" on also its watch streams. From "scarce" on,
 * everybody's heavy requests are refused.
 */
export type MemoryLevel = "short" | "veryShort" | "scarce";

/** The amounts with which estimates of memory are compared. All are infinite without a limit. */
export interface MemoryBudget {
  /** What keys and leases may take. */
  readonly storeBytes: number;
  /** Holdings that add up to less are not why memory is short. */
  readonly notableBytes: number;
  /** Holdings that add up to this much are the main reason why memory is short. */
  readonly mainBytes: number;
}

/** How much memory the process may still use. */
export interface MemoryPort {
  readonly budget: MemoryBudget;
  /** Whether the measured memory, or the heap, is at this level of its limit or above. */
  hasReached(level: MemoryLevel): boolean;
  /** Whether the system kills the process at some amount of memory. */
  readonly hasHardLimit: boolean;
  /** Whether the process would stay below that hard limit with this many more bytes. */
  survives(bytes: number): boolean;
  /** Whether a request that needs about this many more bytes may begin, or go on if it `hasBegun`. */
  admits(bytes: number, hasBegun?: boolean): boolean;
  /**
   * Whether another connection or stream may open, when those of its kind hold about `heldBytes`.
   * They are refused only when the process is about to end, and they are a notable reason.
   */
  admitsMore(heldBytes: number): boolean;
  /**
   * Like `admits`, for a request that can wait a moment for memory. Returns true if it may begin
   * now, and otherwise a promise of whether it may begin after the wait.
   */
  waitFor(bytes: number): true | Promise<boolean>;
}

export interface ContextOptions {
  readonly member: Member;
  readonly authorizer: Authorizer;
  readonly logins: Logins;
  readonly watches: WatchService;
  readonly connections: Connections;
  readonly lists: Lists;
  readonly activity: Activity;
  readonly holders: Holders;
  readonly limits: Limits;
  readonly memory: MemoryPort;
  readonly logger: BasicLogger;
  readonly timeText: (ms: number) => string;
  readonly newValidator: () => SchemaPort;
  /** Returns the random id of the data directory, if it has one. */
  readonly directoryId?: (() => string | undefined) | undefined;
  /** Names of all gRPC services, for reflection. */
  readonly serviceNames: readonly string[];
}

/** What all handlers share: the member, its state, and the ways to read, propose and reply. */
export class HandlerContext {
  readonly member: Member;
  readonly state: State;
  readonly authorizer: Authorizer;
  readonly logins: Logins;
  readonly replies: Replies;
  readonly limits: Limits;
  readonly watches: WatchService;
  readonly connections: Connections;
  readonly lists: Lists;
  readonly memory: MemoryPort;
  readonly logger: BasicLogger;
  readonly timeText: (ms: number) => string;
  readonly directoryId: ContextOptions["directoryId"];
  readonly health: Health;
  readonly activity: Activity;
  readonly holders: Holders;
  readonly serviceNames: readonly string[];
  readonly policies: PolicySet;
  readonly guard: PolicyGuard;
  readonly storeShares: StoreShares;
  readonly sharedWork = new SharedWork();
  /** Apart from `sharedWork`, because a defragmentation may wait for a slow snapshot. */
  readonly defragmentations = new SharedWork();
  readonly slots = new ClientSlots();
  readonly recipeCalls = new RecipeCalls();
  /**
   * Holds copies of the parts of requests that have to wait, since a request's own buffer is
   * reused.
   */
  readonly arena = new Arena();
  readonly longChecks = new LongChecks();

  constructor(options: ContextOptions) {
    const { member } = options;
    this.member = member;
    this.state = member.state;
    this.authorizer = options.authorizer;
    this.logins = options.logins;
    this.replies = new Replies(member.ids);
    this.limits = options.limits;
    this.watches = options.watches;
    this.connections = options.connections;
    this.lists = options.lists;
    this.activity = options.activity;
    this.holders = options.holders;
    this.memory = options.memory;
    this.logger = options.logger;
    this.timeText = options.timeText;
    this.directoryId = options.directoryId;
    this.health = new Health(options.logger);
    this.serviceNames = options.serviceNames;
    this.storeShares = new StoreShares(this);
    this.policies = new PolicySet(member);
    this.guard = new PolicyGuard(this, new SchemaChecks(this, options.newValidator));
  }

  /** Whether this member serves as little as a learner of etcd. A replica serves all calls. */
  get isLearner(): boolean {
    const { member, state } = this;
    return state.members.get(member.ids.memberId)?.isLearner === true && !member.isReplica;
  }

  get raftTerm(): number {
    return this.state.appliedTerm;
  }

  get revision(): number {
    return this.state.store.currentRevision;
  }

  /** The header of a reply. Puts, ranges and transactions write theirs with `replies`. */
  header(revision = this.revision) {
    return { ...this.member.ids, revision, raftTerm: this.raftTerm };
  }

  reply<T>(call: UnaryCall, schema: Schema<T>, message: Init<T>): void {
    call.reply(encodeMessage(schema, message));
  }

  /**
   * A copy of a request that has to wait, since the request's own buffer is reused. Give the copy
   * to `spareMemory` once it is proposed.
   */
  keep(request: Uint8Array): Uint8Array {
    const isLong = request.length >= LONG_BYTES;
    const kept = isLong ? spareMemory.take(request.length) : this.arena.alloc(request.length);
    kept.set(request);
    spareMemory.give(request);
    return kept;
  }

  /** Proposes a request in the name of the caller. `apply` checks the caller's permissions. */
  proposeAs(caller: Caller, field: number, request: Uint8Array, waiter: TracedWaiter): void {
    this.propose(this.authorizer.identify(caller), field, request, waiter);
  }

  /** Like `proposeAs`, for a caller that has been identified. */
  propose(
    identity: Identity | undefined,
    field: number,
    request: Uint8Array,
    waiter: TracedWaiter,
  ): void {
    if (identity === undefined) return waiter.fail(fail("invalidAuthToken"));
    const { span } = waiter;
    this.member.propose(field, request, span ? notingResult(span, waiter) : waiter, identity);
    span?.event("Send raft proposal");
  }

  /**
   * Returns a checker of permissions with the rights that the caller has now, for requests that do
   * not go through the log.
   */
  check(caller: Caller): PermissionCheck {
    return new PermissionCheck(this.authorizer.rightsOf(caller), this.state.lessor);
  }

  /**
   * Runs `read` once all writes that were acknowledged before this call are applied here. If the
   * member cannot confirm that, the call fails instead.
   */
  linearizable(call: Pick<UnaryCall, "fail" | "whenCapacity">, read: () => void): void {
    this.member.linearizable({
      ready: () => call.whenCapacity(read),
      fail: (failure) => call.fail(failure),
    });
  }

  /**
   * Runs sliced work for a call and passes the result to `done`; at once if the first slice is the
   * last. The work ends early, without a result, when the client stops waiting. `pace` names the
   * method of `slicer` that runs the further slices.
   */
  run<T>(
    call: UnaryCall,
    slices: Slices<T>,
    done: (result: T) => void,
    pace: "run" | "runInBackground" = "run",
    slicer: Member["slicer"] = this.member.slicer,
  ): void {
    const step = slices.next();
    if (step.done === true) return done(step.value);
    const rest = whileOpen(call, slices, step);
    this.member.spawn(
      slicer[pace](rest).then((result) => {
        if (result !== undefined) done(result.value);
      }),
    );
  }
}

function* whileOpen<T>(
  call: UnaryCall,
  slices: Slices<T>,
  first: SliceResult<T>,
): Slices<{ readonly value: T } | undefined> {
  let step = first;
  try {
    for (; step.done !== true; step = slices.next()) {
      yield step.value;
      if (!call.isOpen) return undefined;
    }
    return { value: step.value };
  } finally {
    slices.return(undefined as T);
  }
}
