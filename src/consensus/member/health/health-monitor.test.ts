import assert from "node:assert/strict";
import { test } from "node:test";
import { type Failure, fail, MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import { message, type Status } from "../../raft/index.ts";
import { HealthMonitor } from "./health-monitor.ts";

/** The monitor of one member, whose disk and raft do what the test says. */
class Member {
  readonly monitor: HealthMonitor;
  readonly acts: string[] = [];
  readonly disk = {
    waitMs: 0,
    isLogSlow: false,
    isApplyingStuck: false,
    isStalled: false,
    isBlocking: false,
    refusal: undefined as Failure | undefined,
  };
  readonly raft = {
    commit: 5,
    lastIndex: 5,
    softState: { lead: 1n, role: "follower" },
    configuration: { voters: { incoming: [1n, 2n, 3n] } },
    progress: new Map<bigint, object>(),
  };
  /** What the leader's raft knows about this member. */
  readonly progress = { match: 5, state: "replicate", isLearner: false };
  readonly transfer = {
    isResigning: false,
    resign: async (to: readonly bigint[]): Promise<void> => {
      this.transfer.isResigning = true;
      this.acts.push(`transfer to ${to}`);
    },
  };
  answers: "with a report" | "as etcd" | "never" = "with a report";
  /** The time between two ticks. More than 100 ms stands for a pause of the process. */
  tickMs = 100;
  receivesSnapshot = false;
  isFollower = false;
  abstains = false;
  now = 0;

  constructor() {
    this.monitor = new HealthMonitor({
      memberId: 1n,
      node: {
        status: () => this.raft as unknown as Status,
        abstain: (abstains) => (this.abstains = abstains),
        stepDown: () => {
          this.raft.softState = { lead: 0n, role: "follower" };
          this.acts.push("step down");
        },
      },
      roleOf: (id) => (id === 1n && this.isFollower ? "follower" : undefined),
      diskMonitor: this.disk,
      leaderTransfer: this.transfer,
      receivesSnapshot: () => this.receivesSnapshot,
      time: { now: () => this.now },
      logger: { warn: () => {} },
      tickMs: 100,
      electionMs: 1000,
      requestTimeoutMs: 7000,
      spawn: () => {},
      wake: () => {},
    });
  }
}

class Cluster {
  readonly leader = new Member();
  readonly followers = [new Member(), new Member()] as const;
  readonly all = [this.leader, ...this.followers];

  constructor() {
    this.leader.raft.softState.role = "leader";
    for (const [i, { progress }] of this.followers.entries()) {
      this.leader.raft.progress.set(BigInt(i + 2), progress);
    }
    this.ticks(2);
  }

  /** Returns what the leader has done in these ticks. */
  ticks(count: number): string[] {
    for (let tick = 0; tick < count; tick++) {
      for (const member of this.all) {
        member.now += member.tickMs;
        member.monitor.ticked();
      }
      for (const [i, { monitor, answers }] of this.followers.entries()) {
        const bare = message({ type: MESSAGE_TYPE.heartbeatResp, to: 1n, from: BigInt(i + 2) });
        const answer = answers === "as etcd" ? bare : monitor.reported(bare);
        if (answers !== "never") this.leader.monitor.heartbeatAnswered(answer);
      }
    }
    return this.leader.acts.splice(0);
  }
}

for (const answers of ["with a report", "as etcd"] as const) {
  test(`a leader steps down when members that answer ${answers} get no entry for 7 s`, () => {
    const cluster = new Cluster();
    for (const follower of cluster.followers) follower.answers = answers;
    assert.deepEqual(cluster.ticks(100), []);
    cluster.leader.raft.lastIndex++;
    assert.deepEqual(cluster.ticks(69), []);
    assert.deepEqual(cluster.ticks(1), ["step down"]);
  });
}

test("a leader that has stepped down abstains until there is another, for 4 s at most", () => {
  for (const [lead, ticks] of [
    [0n, 40],
    [2n, 1],
  ] as const) {
    const cluster = new Cluster();
    cluster.leader.raft.lastIndex++;
    cluster.ticks(70);
    cluster.leader.raft.softState.lead = lead;
    cluster.ticks(ticks - 1);
    assert.ok(cluster.leader.abstains);
    cluster.ticks(1);
    assert.ok(!cluster.leader.abstains);
  }
});

test("a leader without commits stays if a follower writes, catches up, or has gone", () => {
  const excuses: ((follower: Member) => unknown)[] = [
    (follower) => (follower.disk.waitMs = 100),
    (follower) => follower.progress.match++,
    (follower) => (follower.answers = "never"),
  ];
  for (const excuse of excuses) {
    const cluster = new Cluster();
    Object.assign(cluster.leader.raft, { commit: 8, lastIndex: 9 });
    for (let round = 0; round < 3; round++) {
      excuse(cluster.followers[0]);
      assert.deepEqual(cluster.ticks(60), []);
    }
  }
});

const DELAYS: Readonly<Record<string, (member: Member) => unknown>> = {
  "applies nothing": (member) => (member.disk.isApplyingStuck = true),
  "is paused again and again": (member) => (member.tickMs = 800),
};

for (const [how, delay] of Object.entries(DELAYS)) {
  test(`a leader that ${how} hands over, unless the others do the same`, () => {
    const [alone, together] = [new Cluster(), new Cluster()];
    delay(alone.leader);
    together.all.forEach(delay);
    assert.deepEqual(alone.ticks(25), ["transfer to 2,3"]);
    assert.deepEqual(together.ticks(500), []);
  });
}

test("a leader that applies nothing stays if the others have slow disks, too", () => {
  const cluster = new Cluster();
  for (const { disk } of cluster.all) disk.waitMs = 500;
  cluster.leader.disk.isApplyingStuck = true;
  assert.deepEqual(cluster.ticks(500), []);
});

test("a slow disk that delays nothing, hiccups, and a long pause of all cost no election", () => {
  const cluster = new Cluster();
  cluster.leader.disk.waitMs = 5000;
  for (let round = 0; round < 10; round++) {
    cluster.leader.disk.isApplyingStuck = true;
    assert.deepEqual(cluster.ticks(15), []);
    cluster.leader.disk.isApplyingStuck = false;
    assert.deepEqual(cluster.ticks(100), []);
  }
  for (const member of cluster.all) member.now += 60_000;
  assert.deepEqual(cluster.ticks(10), []);
});

test("a leader with a stalled disk abstains, and hands over once the other logs work", () => {
  const cluster = new Cluster();
  for (const { disk } of cluster.followers) Object.assign(disk, { waitMs: 3600, isLogSlow: true });
  cluster.ticks(1);
  Object.assign(cluster.leader.disk, { isBlocking: true, refusal: fail("diskStalled") });
  assert.deepEqual([cluster.ticks(10), cluster.leader.abstains], [[], true]);
  for (const { disk } of cluster.followers) disk.isLogSlow = false;
  assert.deepEqual(cluster.ticks(10), ["transfer to 2,3"]);
});

test("a leader hands over once for each snapshot that does not arrive", () => {
  const cluster = new Cluster();
  const [, receiver] = cluster.followers;
  for (let snapshot = 0; snapshot < 2; snapshot++) {
    Object.assign(receiver.progress, { state: "snapshot", match: 0 });
    receiver.receivesSnapshot = true;
    assert.deepEqual(cluster.ticks(200), []);
    receiver.receivesSnapshot = false;
    assert.deepEqual(cluster.ticks(71), ["transfer to 2"]);
    cluster.leader.transfer.isResigning = false;
    assert.deepEqual(cluster.ticks(200), []);
    Object.assign(receiver.progress, { state: "replicate", match: 5 });
    cluster.ticks(1);
  }
});

test("a snapshot for etcd may take any time, unless the leader's disk hangs", () => {
  const cluster = new Cluster();
  cluster.followers[1].answers = "as etcd";
  Object.assign(cluster.followers[1].progress, { state: "snapshot", match: 0 });
  assert.deepEqual(cluster.ticks(200), []);
  cluster.leader.disk.isStalled = true;
  assert.deepEqual(cluster.ticks(1), ["transfer to 2"]);
});

test("a follower whose disk was slow 5 s ago does not delay a hand-over", () => {
  const cluster = new Cluster();
  for (const { disk } of cluster.all) Object.assign(disk, { waitMs: 500, isApplyingStuck: true });
  cluster.ticks(200);
  for (const { disk } of cluster.all) Object.assign(disk, { waitMs: 0, isApplyingStuck: false });
  assert.deepEqual(cluster.ticks(50), []);
  cluster.leader.disk.isApplyingStuck = true;
  assert.deepEqual(cluster.ticks(25), ["transfer to 2,3"]);
});

const UNFIT: typeof DELAYS = {
  ...DELAYS,
  "has a slow disk": (member) => (member.disk.waitMs = 500),
  "has a stalled disk": (member) => (member.disk.refusal = fail("diskStalled")),
  "lacks an entry": (member) => member.progress.match--,
  "is silent": (member) => (member.answers = "never"),
};

for (const [how, spoil] of Object.entries(UNFIT)) {
  test(`a leader with the role follower does not hand over to a voter that ${how}`, () => {
    const cluster = new Cluster();
    cluster.leader.isFollower = true;
    spoil(cluster.followers[0]);
    assert.deepEqual([cluster.ticks(98), cluster.ticks(1)], [[], ["transfer to 3"]]);
  });
}

test("a follower hands over ever more seldom while the lead comes back, and then soon again", () => {
  const cluster = new Cluster();
  const pauseSeconds = (): number => {
    cluster.leader.isFollower = true;
    cluster.leader.transfer.isResigning = false;
    let seconds = 1;
    while (cluster.ticks(10).length === 0 && seconds < 2000) seconds++;
    return seconds;
  };
  assert.deepEqual(Array.from({ length: 7 }, pauseSeconds), [10, 60, 120, 240, 480, 960, 960]);
  cluster.leader.isFollower = false;
  cluster.ticks(20_000);
  assert.deepEqual([pauseSeconds(), pauseSeconds()], [1, 60]);
});
