import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { RawNode } from "../../raft/index.ts";
import type { DiskCall, DiskPort, ErrorLines, TextPort } from "../ports.ts";
import { CommitLatency } from "./commit-latency.ts";

/** A disk works again when no call was overdue for so many election timeouts. */
const RECOVERY_TIMEOUTS = 2;

export interface DiskMonitorOptions {
  readonly disk: DiskPort;
  readonly node: Pick<RawNode, "status">;
  readonly state: Pick<State, "appliedIndex" | "members">;
  readonly lines: ErrorLines;
  readonly text: Pick<TextPort, "duration">;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  /** A number for the oldest write of the log that is not durable; undefined without one. */
  readonly oldestWrite: () => number | undefined;
  readonly events: { diskStalled(): void; diskRecovered(): void };
}

type Condition =
  | { readonly kind: "working" }
  /** The call has taken too long, and is still under way. */
  | { readonly kind: "overdue"; readonly call: DiskCall }
  /** The call has ended. A disk that is slow for each call must not count as working in between. */
  | { readonly kind: "recovering"; readonly call: DiskCall; readonly ticksLeft: number };

/** Counts for how many ticks in a row a value has been the same. Undefined does not count. */
class Streak {
  #value: unknown;
  ticks = 0;

  ticked(value: unknown): void {
    if (value === undefined) this.ticks = 0;
    else this.ticks = value === this.#value ? this.ticks + 1 : 1;
    this.#value = value;
  }
}

/**
 * Decides whether the disk of this member is stalled. That is so when one file call is overdue:
 *
 * - It has held up the log or the applying of entries for an election timeout, plus twice the time
 *   in which the cluster commits. So where all disks are slow, none is stalled, and the lead stays.
 * - Or it has taken as long as a request may take, whatever waits for it.
 *
 * Time is counted in ticks, so a pause of the whole process does not count against the disk.
 */
export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  readonly #electionTicks: number;
  readonly #commits = new CommitLatency();
  readonly #call = new Streak();
  readonly #write = new Streak();
  readonly #applying = new Streak();
  #condition: Condition = { kind: "working" };
  /** The error for calls of clients while the disk is stalled. A member alone refuses none. */
  refusal: Failure | undefined;
  /** How often the disk has stalled since the start. */
  stalls = 0;

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
    this.#electionTicks = Math.floor(options.electionMs / options.tickMs);
  }

  get isStalled(): boolean {
    return this.#condition.kind !== "working";
  }

  /** Whether a file call is overdue at this moment. */
  get isOverdue(): boolean {
    return this.#condition.kind === "overdue";
  }

  /** Whether a file call is overdue, and entries wait for it. More of them would only pile up. */
  get isBlocking(): boolean {
    return this.isOverdue && this.#waitingTicks > 1;
  }

  /** Whether committed entries have waited to be applied since the tick before. */
  get isApplyingStuck(): boolean {
    return this.#applying.ticks > 1;
  }

  /** For how long the oldest file call has been under way, to within a tick. */
  get oldestCallMs(): number {
    return Math.max(0, this.#call.ticks - 1) * this.#options.tickMs;
  }

  /** A sentence for operators that names the file, while the disk is stalled. */
  get problem(): string | undefined {
    if (this.#condition.kind === "working") return undefined;
    const { doing, path } = this.#condition.call;
    const took = this.#options.text.duration(this.oldestCallMs);
    const how = this.isOverdue ? `has not returned for ${took}` : "has returned only a moment ago";
    return `${fail("diskStalled").message}: ${doing} ${path} ${how}`;
  }

  get #waitingTicks(): number {
    return Math.max(this.#write.ticks, this.#applying.ticks);
  }

  /** To be called with each tick of raft's clock. */
  ticked(): void {
    const { disk, node, state, oldestWrite } = this.#options;
    const status = node.status();
    const call = disk.oldestCall;
    this.#commits.ticked(status);
    this.#call.ticked(call);
    this.#write.ticked(oldestWrite());
    this.#applying.ticked(status.commit > state.appliedIndex ? state.appliedIndex : undefined);
    const before = this.#condition;
    const after = this.#next(before, call);
    this.#condition = after;
    const isRefusing = after.kind !== "working" && state.members.count > 1;
    this.refusal = isRefusing ? fail("diskStalled") : undefined;
    if (before.kind === "working" && after.kind !== "working") this.#stalled(after.call);
    if (before.kind !== "working" && after.kind === "working") this.#recovered(before.call);
  }

  #next(before: Condition, call: DiskCall | undefined): Condition {
    if (before.kind === "overdue" && before.call === call) return before;
    if (call !== undefined && this.#hasTakenTooLong()) return { kind: "overdue", call };
    if (before.kind === "working") return before;
    const ticksLeft =
      before.kind === "overdue" ? RECOVERY_TIMEOUTS * this.#electionTicks : before.ticksLeft - 1;
    if (ticksLeft === 0) return { kind: "working" };
    return { kind: "recovering", call: before.call, ticksLeft };
  }

  #hasTakenTooLong(): boolean {
    if (this.oldestCallMs >= this.#options.requestTimeoutMs) return true;
    const allowedTicks = this.#electionTicks + 2 * this.#commits.ticks;
    return Math.min(this.#call.ticks, this.#waitingTicks) > allowedTicks;
  }

  #stalled({ doing, path }: DiskCall): void {
    const { lines, text, events } = this.#options;
    this.stalls++;
    const waited = text.duration(this.oldestCallMs);
    lines.error("disk is stalled; a file call has not returned", { call: doing, path, waited });
    events.diskStalled();
  }

  #recovered({ path }: DiskCall): void {
    this.#options.lines.info("disk works again", { path });
    this.#options.events.diskRecovered();
  }
}
