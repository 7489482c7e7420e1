import { api, encodeMessage, type Failure, fail, REQUEST } from "../../../wire/proto/index.ts";
import { idToHex, type MemberRole } from "../../../state/cluster/index.ts";
import type { RawNode } from "../../raft/index.ts";
import type { DiskMonitor } from "../health/disk-monitor.ts";
import type { BasicLogger, TextPort, TimePort } from "../ports.ts";
import type { Leadership } from "./leadership.ts";
import { connected, hasQuorum, otherVoters, type VoterOptions } from "./voters.ts";

/** Election timeouts for which a member that stops waits for the next leader (etcd: 7 s). */
const STOP_TIMEOUTS = 2;

/**
 * How long a removal waits for one successor, and for all. These do not grow with the election
 * timeout, because the caller's deadline does not either: etcdctl waits for 5 s.
 */
const REMOVAL_WAIT_MS = { each: 1500, all: 3000 };

/**
 * The longest round trip of a read, and the longest write to a disk, with which a hand-over fits
 * into that time. It takes three writes in a row: the successor's term, a vote, and a first entry.
 */
const QUICK_MS = { read: 600, disk: 300, behindQuorum: 50 };

/** A request that goes through the log and changes nothing, in etcd and in each release. */
const LIST_ALARMS = encodeMessage(api.AlarmRequest, { action: api.ALARM_ACTION.GET });

export interface LeaderTransferOptions extends VoterOptions {
  readonly leadership: Leadership;
  readonly node: RawNode;
  readonly diskMonitor: Pick<DiskMonitor, "refusal">;
  readonly time: TimePort;
  readonly logger: BasicLogger;
  readonly text: TextPort;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  readonly roleOf: (id: bigint) => MemberRole | undefined;
  readonly caughtUp: () => Promise<Failure | undefined>;
  readonly proposeOnce: (field: number, request: Uint8Array) => Promise<Failure | undefined>;
  readonly isStopped: () => boolean;
  readonly wake: () => void;
}

/** Moves the lead to another voter. */
export class LeaderTransfer {
  readonly #options: LeaderTransferOptions;
  /** Whether `resign` is under way. */
  isResigning = false;

  constructor(options: LeaderTransferOptions) {
    this.#options = options;
  }

  /**
   * Asks raft to hand the lead to the member `to`. Resolves to undefined when that member leads, or
   * to an error if it is not a voter, the time is over, or this member stops.
   */
  async moveTo(
    to: bigint,
    timeoutMs = this.#options.requestTimeoutMs,
  ): Promise<Failure | undefined> {
    const { leadership, state, node, time, logger, text, memberId, tickMs } = this.#options;
    const member = state.members.get(to);
    if (member === undefined || member.isLearner) return fail("badLeaderTransferee");
    const begun = time.now();
    const self = { "local-member-id": idToHex(memberId) };
    const before = idToHex(leadership.leader);
    logger.info("leadership transfer starting", {
      ...self,
      "current-leader-member-id": before,
      "transferee-member-id": idToHex(to),
    });
    node.transferLeader(to);
    this.#options.wake();
    while (leadership.leader !== to) {
      if (time.now() - begun > timeoutMs) return fail("timeoutLeaderTransfer");
      if (this.#options.isStopped()) return fail("stopped");
      await time.sleep(tickMs / 10);
    }
    logger.info("leadership transfer finished", {
      ...self,
      "old-leader-member-id": before,
      "new-leader-member-id": idToHex(to),
      took: text.duration(time.now() - begun),
    });
    return undefined;
  }

  /**
   * Before this member stops: moves its lead to the connected voter that has most of the log, or to
   * a plain one that has all that is committed. Raft gives a transfer up after an election timeout,
   * so there is no need to wait much longer.
   */
  async beforeStop(): Promise<void> {
    const { leadership, node, logger, memberId, requestTimeoutMs, electionMs } = this.#options;
    const ids = {
      "local-member-id": idToHex(memberId),
      "current-leader-member-id": idToHex(leadership.leader),
    };
    if (!leadership.isOwn) {
      logger.info("skipped leadership transfer; local server is not leader", ids);
      return;
    }
    if (otherVoters(this.#options).length === 0) {
      logger.info("skipped leadership transfer for single voting member cluster", ids);
      return;
    }
    const [successor] = this.#successors(otherVoters(this.#options), node.status().commit);
    const timeoutMs = Math.min(requestTimeoutMs, STOP_TIMEOUTS * electionMs);
    const failure =
      successor === undefined ? fail("unhealthy") : await this.moveTo(successor, timeoutMs);
    if (failure === undefined) return;
    logger.warn("leadership transfer failed", {
      "local-member-id": idToHex(memberId),
      error: failure.message,
    });
  }

  /**
   * Before the member `id` is removed: if it leads, or wins the election that is under way, tries
   * to move the lead to a voter that stays, unless the disks are too slow for that. Raft forwards a
   * follower's request to the leader, which may be etcd. Resolves to whether a transfer was asked
   * for, whatever has come of it.
   */
  async beforeRemoval(id: bigint): Promise<boolean> {
    const { leadership, state, node, diskMonitor, time, tickMs, isStopped, wake } = this.#options;
    // This member will refuse the removal, and a refused request must have no effect.
    if (diskMonitor.refusal !== undefined) return false;
    const until = time.now() + REMOVAL_WAIT_MS.all;
    const staying = state.members.list().filter((one) => !one.isLearner && one.id !== id);
    const untried = new Set(staying.map((one) => one.id));
    /** The commit index at which the disks have proved to be quick. */
    let quickAt: number | undefined;
    while (time.now() < until && !isStopped()) {
      if (!leadership.isKnown && hasQuorum(this.#options)) {
        await time.sleep(tickMs / 10);
        continue;
      }
      const [successor] = this.#successors([...untried], quickAt);
      if (leadership.leader !== id || successor === undefined) break;
      if (quickAt === undefined) {
        if (!(await this.#storesQuickly())) break;
        quickAt = node.status().commit;
        // A sound disk may end that write just after the quorum's, and must not count as lagging.
        const dueAt = time.now() + QUICK_MS.behindQuorum;
        while (node.log.stableIndex < quickAt && time.now() < dueAt) await time.sleep(1);
        // The leader and the best successor may have changed meanwhile.
        continue;
      }
      untried.delete(successor);
      await this.moveTo(successor, Math.min(REMOVAL_WAIT_MS.each, until - time.now()));
      if (leadership.leader !== id) continue;
      // A transfer to the leader itself cancels the one under way, which blocks all proposals.
      node.transferLeader(id);
      wake();
    }
    return untried.size < staying.length;
  }

  /**
   * Whether a quorum stores an entry quickly enough for an election, which cannot be called off
   * once it has begun. Only a write shows that an idle disk is slow. A write has up to twice the
   * round trips of a read, and that time does not count against the disks. If they are slow, the
   * removal waits for one more write, as it would in a busy cluster.
   */
  async #storesQuickly(): Promise<boolean> {
    const { time, electionMs, caughtUp, proposeOnce } = this.#options;
    const begun = time.now();
    await Promise.race([caughtUp(), time.sleep(QUICK_MS.read)]);
    const allowedMs = 2 * (time.now() - begun) + Math.min(QUICK_MS.disk, electionMs / 3);
    return Promise.race([
      proposeOnce(REQUEST.alarm, LIST_ALARMS).then(() => true),
      time.sleep(allowedMs).then(() => false),
    ]);
  }

  /**
   * Offers the lead to one of these voters after the other, while this member leads. It makes one
   * round, so the caller must call again if that round fails.
   */
  async resign(voters: readonly bigint[]): Promise<void> {
    const { leadership, time, electionMs } = this.#options;
    this.isResigning = true;
    for (const successor of this.#successors(voters)) {
      if (leadership.isOwn) await this.moveTo(successor, electionMs);
    }
    // Raft takes no proposals during a transfer, so failed attempts must not follow without a gap.
    if (leadership.isOwn) await time.sleep(electionMs);
    this.isResigning = false;
  }

  /**
   * The connected ones of these voters. Those without the role "follower" come first, if they have
   * the log up to `index`. Otherwise those with most of the log do. A follower knows no log but its
   * own, so it takes the others to have just that much, and prefers itself unless its disk lags.
   */
  #successors(voters: readonly bigint[], index = 0): bigint[] {
    const { node, roleOf, memberId } = this.#options;
    const { progress } = node.status();
    const match = (id: bigint): number =>
      id === memberId ? node.log.stableIndex : (progress.get(id)?.match ?? index);
    const rank = (id: bigint): number => Number(roleOf(id) === undefined && match(id) >= index);
    const own = voters.filter((id) => id === memberId);
    return [...own, ...connected(voters, this.#options)].sort(
      (a, b) => rank(b) - rank(a) || match(b) - match(a),
    );
  }
}
