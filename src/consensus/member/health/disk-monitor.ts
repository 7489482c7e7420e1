import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { RawNode } from "../../raft/index.ts";
import type { DiskCall, DiskPort, ErrorLogger, TextPort } from "../ports.ts";
import { Streak } from "./streak.ts";

/** A disk counts as working again this many election timeouts after its overdue call. */
const RECOVERY_TIMEOUTS = 2;

export interface DiskMonitorOptions {
  readonly memberId: bigint;
  readonly disk: DiskPort;
  readonly node: Pick<RawNode, "status">;
  readonly state: Pick<State, "appliedIndex" | "members">;
  readonly logger: ErrorLogger;
  readonly text: Pick<TextPort, "duration">;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  /**
   * The serial number of the oldest write of the log that is not durable; undefined if there is
   * none.
   */
  readonly oldestWrite: () => number | undefined;
  readonly events: { refusalChanged(refusal: Failure | undefined): void };
}

type Condition =
  | { readonly kind: "working" }
  /** The call has taken as long as a request may, but no entry waits for it. */
  | { readonly kind: "hanging"; readonly call: DiskCall }
  /** The call has taken as long as a request may, and entries wait for it. */
  | { readonly kind: "blocking"; readonly call: DiskCall }
  /** The call has ended, and the member gets the entries that it has missed. */
  | { readonly kind: "recovering"; readonly call: DiskCall; readonly ticksLeft: number };

/**
 * Decides whether the disk of this member is stalled, and whether the member refuses calls for that
 * reason. A disk is stalled when a single file call takes longer than a request may. Up to that
 * limit it is only slow, and a request that waits for it can still succeed. The member refuses
 * calls if entries wait for the stalled disk, so that its clients turn to other members. It only
 * reports the disk if nothing waits for it, or if the others commit nothing either.
 *
 * Time is counted in ticks, so a pause of the whole process does not count against the disk.
 */
export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  readonly #electionTicks: number;
  readonly #requestTicks: number;
  readonly #call = new Streak();
  readonly #write = new Streak();
  readonly #applying = new Streak();
  readonly #uncommitted = new Streak();
  #leaderCommit = 0;
  #condition: Condition = { kind: "working" };
  /**
   * The error with which calls of clients are refused while the disk blocks entries or is
   * recovering from that. It stays undefined while no other member would serve them better.
   */
  refusal: Failure | undefined;
  /** How often the disk has stalled since the start. */
  stalls = 0;

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
    this.#electionTicks = Math.floor(options.electionMs / options.tickMs);
    this.#requestTicks = Math.floor(options.requestTimeoutMs / options.tickMs);
  }

  get isStalled(): boolean {
    return this.#condition.kind !== "working";
  }

  /** Whether entries wait for an overdue call at this moment. More of them would only pile up. */
  get isBlocking(): boolean {
    return this.#condition.kind === "blocking";
  }

  /**
   * Whether the applied index has stood still since the previous tick, although committed entries
   * wait.
   */
  get isApplyingStuck(): boolean {
    return this.#applying.ticks > 1;
  }

  /** Whether the same write of the log has been under way since the previous tick. */
  get isLogSlow(): boolean {
    return this.#write.ticks > 1;
  }

  /** For how long the oldest file call or write of the log has lasted, to within a tick. */
  get waitMs(): number {
    return Math.max(this.oldestCallMs, (this.#write.ticks - 1) * this.#options.tickMs);
  }

  /** For how long the same file call has been the oldest under way, to within a tick. */
  get oldestCallMs(): number {
    return Math.max(0, this.#call.ticks - 1) * this.#options.tickMs;
  }

  /** A sentence for operators that names the file, while the disk is stalled. */
  get problem(): string | undefined {
    const condition = this.#condition;
    if (condition.kind === "working") return undefined;
    const how =
      condition.kind === "recovering"
        ? "has returned only a moment ago"
        : `has not returned for ${this.#options.text.duration(this.oldestCallMs)}`;
    return `${fail("diskStalled").message}: ${condition.call.doing} ${condition.call.path} ${how}`;
  }

  /** Notes the commit index of an append, which raft does not get while the disk blocks. */
  leaderCommitted(index: number): void {
    this.#leaderCommit = Math.max(this.#leaderCommit, index);
  }

  /** To be called with each tick of raft's clock. */
  ticked(): void {
    const { disk, node, state, oldestWrite } = this.#options;
    const status = node.status();
    const call = disk.oldestCall;
    this.#call.ticked(call);
    this.#write.ticked(oldestWrite());
    this.#applying.ticked(status.commit > state.appliedIndex ? state.appliedIndex : undefined);
    const commit = Math.max(status.commit, this.#leaderCommit);
    this.#uncommitted.ticked(commit < status.lastIndex ? commit : undefined);
    this.#enter(this.#next(this.#condition, call));
  }

  #next(before: Condition, call: DiskCall | undefined): Condition {
    if (before.kind === "blocking") {
      if (before.call === call) return before;
      const ticksLeft = RECOVERY_TIMEOUTS * this.#electionTicks;
      return { kind: "recovering", call: before.call, ticksLeft };
    }
    const isOverdue = call !== undefined && this.#call.ticks > this.#requestTicks;
    const holdsUpEntries =
      this.#write.ticks > this.#requestTicks || this.#applying.ticks > this.#electionTicks;
    if (isOverdue && holdsUpEntries) return { kind: "blocking", call };
    if (before.kind === "recovering" && before.ticksLeft > 1) {
      return { ...before, ticksLeft: before.ticksLeft - 1 };
    }
    return isOverdue ? { kind: "hanging", call } : { kind: "working" };
  }

  #enter(after: Condition): void {
    const { logger, text, events } = this.#options;
    const before = this.#condition;
    this.#condition = after;
    if (before.kind === "working" && after.kind !== "working") {
      this.stalls++;
      const { doing: call, path } = after.call;
      const waited = text.duration(this.oldestCallMs);
      logger.error("disk is stalled; a file call has not returned", { call, path, waited });
    } else if (before.kind !== "working" && after.kind === "working") {
      logger.info("disk works again", { path: before.call.path });
    }
    const refusal = this.#refuses(after) ? fail("diskStalled") : undefined;
    if (refusal === this.refusal) return;
    this.refusal = refusal;
    events.refusalChanged(refusal);
  }

  #refuses({ kind }: Condition): boolean {
    const { state, memberId } = this.#options;
    if (kind !== "blocking" && kind !== "recovering") return false;
    if (!state.members.hasVoterBesides(memberId)) return false;
    const isMajorityStuck = this.#uncommitted.ticks > this.#electionTicks;
    return this.refusal !== undefined || (kind === "blocking" && !isMajorityStuck);
  }
}
