/** Each of these bugs removes one of a member's defences against hangs. */
import { type Plant, plant } from "./plant.ts";

const MEMBER = "consensus/member";

/** A bug, and the faults under which the invariant of progress finds it. */
const FOUND_UNDER: readonly (readonly [Plant, kinds: string])[] = [
  [
    plant(
      "stalled-leader-stays",
      "a leader whose disk hangs keeps the lead (etcd #15247)",
      `${MEMBER}/health/verdict.ts`,
      'if (disk === "blocking")',
      "if (false)",
    ),
    "hungDisk",
  ],
  [
    plant(
      "stalled-member-campaigns",
      "a member whose disk hangs takes the lead",
      `${MEMBER}/health/health-monitor.ts`,
      "node.abstain(isUnfit || ",
      "node.abstain(",
    ),
    "hungDisk,move",
  ],
  [
    plant(
      "stalled-calls-wait",
      "writes that wait at a member when its disk stalls wait for their timeout",
      `${MEMBER}/events.ts`,
      "proposals.abandon(refusal);",
      "",
    ),
    "hungDisk",
  ],
  [
    plant(
      "stalled-member-takes-calls",
      "a member whose disk hangs takes further writes",
      `${MEMBER}/raft-loop.ts`,
      "if (diskMonitor.refusal !== undefined) return diskMonitor.refusal;",
      "",
    ),
    "hungDisk",
  ],
  [
    plant(
      "stalled-log-grows",
      "a member whose disk hangs gathers entries in memory",
      `${MEMBER}/raft-loop.ts`,
      "diskMonitor.isBlocking && ANSWERED",
      "false && ANSWERED",
    ),
    "hungDisk",
  ],
  [
    plant(
      "write-blocks-the-loop",
      "a small write that hangs stops the whole member",
      "server/data-dir/boot.ts",
      "!state.members.hasVoterBesides(ids.memberId)",
      "true",
    ),
    "hungDisk",
  ],
  [
    plant(
      "lead-goes-round",
      "the lead is handed over although all disks are slow",
      `${MEMBER}/health/verdict.ts`,
      "SLOWER_FACTOR * delayMs",
      "0",
    ),
    "slowDisks",
  ],
  [
    plant(
      "lease-time-runs-on",
      "time in which the leader takes no renewals counts against leases",
      "state/lease/lease-clock.ts",
      "return Math.min(now, this.#runsUntil) - this.#stoodMs;",
      "return now;",
    ),
    "pauseOfAll,hungDisks",
  ],
  [
    plant(
      "lost-write-waits",
      "a write that was forwarded to a lost leader waits for its timeout",
      `${MEMBER}/writes/lost-proposals.ts`,
      'requests.failBefore(this.#term, fail("timeoutDueToLeaderFail"));',
      "",
    ),
    "pause",
  ],
  [
    plant(
      "lost-write-returns",
      "a write that was given up overwrites a later one",
      `${MEMBER}/writes/forwarded-proposals.ts`,
      "if (this.#isOutdated(m)) return;",
      "",
    ),
    "hungLinks,pause",
  ],
  [
    plant(
      "lost-renewal-waits",
      "a renewal that was forwarded to a lost leader waits for its timeout",
      `${MEMBER}/leader/leadership.ts`,
      "Promise.race([attempt, promise])",
      "attempt",
    ),
    "pause",
  ],
  [
    plant(
      "lost-read-fails",
      "a read that waits for a lost leader fails, and does not go to the new one",
      `${MEMBER}/events.ts`,
      "reads.askAgain();",
      'reads.failAll(fail("leaderChanged"));',
    ),
    "pause",
  ],
  [
    plant(
      "held-write-waits",
      "a write that waited for a transfer of the lead is forgotten when the transfer fails",
      `${MEMBER}/raft-loop.ts`,
      "this.#options.forwarded.retry();",
      "",
    ),
    "pause,move",
  ],
  [
    plant(
      "lagging-leader-stays",
      "a leader whose lease clock stands still keeps the lead",
      `${MEMBER}/health/verdict.ts`,
      "if (isMajority(faster))",
      "if (false)",
    ),
    "hungDisk",
  ],
  [
    plant(
      "starving-leader-stays",
      "a leader whose entries reach nobody keeps the lead",
      `${MEMBER}/health/verdict.ts`,
      "isMajority(blameless)",
      "false",
    ),
    "lostEntries",
  ],
  [
    plant(
      "slow-log-delays-calls",
      "a member waits for its own log, although a majority has the entries",
      `${MEMBER}/raft-loop.ts`,
      "!this.#log.isFarBehind",
      "false",
    ),
    "slowLog",
  ],
  [
    plant(
      "stalled-member-ends-renewals",
      "a member whose disk hangs does not forward renewals",
      "server/api/methods.ts",
      'stream("keys", lease.keepAlive)',
      'onEntries(stream("keys", lease.keepAlive))',
    ),
    "hungDisk",
  ],
];

export const PROGRESS_PLANTS: readonly Plant[] = FOUND_UNDER.map(([bug]) => bug);

/** The faults for each of these bugs, by its name. */
export const PROGRESS_FOCUS: ReadonlyMap<string, string> = new Map(
  FOUND_UNDER.map(([{ name }, kinds]) => [name, kinds]),
);
