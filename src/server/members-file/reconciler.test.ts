import assert from "node:assert/strict";
import { test } from "node:test";
import { api, decodeMessage, fail, type Failure } from "../../wire/proto/index.ts";
import type { ClusterMember } from "../../state/cluster/index.ts";
import type { Report } from "../../state/member-list/index.ts";
import {
  answersOf,
  CLUSTER_ID,
  empty,
  idOf,
  listOf,
  memberOf,
  membersOf,
  serving,
} from "../../state/member-list/testkit.ts";
import { Observer } from "./observer.ts";
import type { Ending, MemberPort } from "./ports.ts";
import { Reconciler } from "./reconciler.ts";

const ROUND_MS = 500;

/** The leader a, which records what the reconciler does. A letter is a member. */
class Leader implements MemberPort {
  readonly ids = { memberId: idOf("a"), clusterId: CLUSTER_ID };
  leader = idOf("a");
  isStopped = false;
  members: ClusterMember[] = membersOf("abc");
  /** The peers that have a stream, and the members that have lately answered raft. */
  connected = "b";
  heard = "ab";
  /** How much of the 10 committed entries each peer has. */
  match = 10;
  caughtUp = async (): Promise<Failure | undefined> => undefined;
  removedIds: bigint[] = [];
  /** Whether a peer has refused this member as a removed one before the first round. */
  isRefused = false;
  alarms: api.AlarmMember[] = [];
  readonly state = {
    members: { list: () => this.members, removedIds: () => this.removedIds },
    alarms: { list: () => this.alarms, hasCorrupt: false },
  };
  readonly propose: MemberPort["propose"] = (_field, request, waiter) => {
    const { action, memberID } = decodeMessage(api.AlarmRequest, request);
    if (action === api.ALARM_ACTION.DEACTIVATE) this.#step = `disarm ${nameOf(memberID)}`;
    waiter.fail(fail("timeout"));
  };
  readonly membership: MemberPort["membership"] = {
    connectedPeers: () => [...this.connected].map(idOf),
    propose: async (change, leaving = []) => {
      const isLearner = change.kind === "add" && change.member.isLearner;
      this.#step = `${change.kind}${isLearner ? " learner" : ""} ${nameOf(change.id)}`;
      if (leaving.length > 0) this.#step += `, while ${leaving.map(nameOf)} leaves`;
      return this.members;
    },
  };
  #nowMs = 0;
  #step: string | undefined;

  now(): number {
    return this.#nowMs;
  }

  async sleep(): Promise<void> {}

  raftStatus(): ReturnType<MemberPort["raftStatus"]> {
    const progress = this.members.map(
      ({ id, name }) =>
        [id, { match: this.match, recentActive: this.heard.includes(name) }] as const,
    );
    return { commit: 10, progress: new Map(progress) };
  }

  async moveLeader(to: bigint): Promise<undefined> {
    this.#step = `transfer ${nameOf(to)}`;
  }

  /** Runs a reconciler. Resolves to the step of each round, or the reason for which it waited. */
  async run(list: string, reports: readonly Report[], rounds = 1): Promise<string[]> {
    const steps: string[] = [];
    const logger = { info: () => {}, warn: () => {}, error: () => {} };
    const sleep = async (): Promise<void> => {
      steps.push(this.#step ?? observer.situation.waiting?.reason ?? "settled");
      this.#step = undefined;
      this.#nowMs += ROUND_MS;
      this.isStopped = steps.length === rounds;
    };
    const observer = new Observer({
      name: "a",
      processId: idOf("a"),
      file: { list: listOf(list), problem: undefined },
      ask: async (url) => answersOf(...reports).get(url) ?? { state: "silent", reason: "-" },
      time: { now: () => this.#nowMs, sleep },
      logger,
    });
    const end = ({ kind }: Ending): void => {
      this.#step = kind;
    };
    const links = { setRoutes: () => {}, linkedIds: () => [], heardIds: () => [] };
    const running = { member: this, links };
    observer.enter({ kind: "member", ...running, readiness: "ready" });
    const reconciler = new Reconciler({
      ...running,
      observer,
      logger,
      lastingWait: undefined,
      end,
    });
    if (this.isRefused) reconciler.noteRemoval();
    await reconciler.run();
    return steps;
  }
}

const nameOf = (id: bigint): string => String.fromCharCode(Number(id));
const leaderWith = (fields: Partial<Leader>): Leader => Object.assign(new Leader(), fields);

const LOST_DISK = [serving("b", "abc"), empty("c", "abc", { id: idOf("C") })];

test("a leader changes the members only after a linearizable read", async () => {
  assert.deepEqual(await new Leader().run("abc", LOST_DISK), ["remove c"]);
  const cutOff = leaderWith({ caughtUp: async () => fail("timeout") });
  assert.deepEqual(await cutOff.run("abc", LOST_DISK), ["no-quorum"]);
});

test("a leader decides by the members that it has after the read", async () => {
  const leader = new Leader();
  leader.caughtUp = async () => {
    leader.members = membersOf("ab");
    return undefined;
  };
  assert.deepEqual(await leader.run("abc", LOST_DISK), ["add learner C"]);
});

test("an addition counts on a voter's removal only if a majority confirms the list", async () => {
  const run = (listOfB: string): Promise<string[]> =>
    new Leader().run("abd", [serving("b", listOfB), empty("d", "abd")]);
  assert.deepEqual(await run("abcd"), ["add learner d"]);
  assert.deepEqual(await run("abd"), ["add learner d, while c leaves"]);
});

test("a voter without a stream is not removed while it answers raft", async () => {
  assert.deepEqual(await leaderWith({ heard: "ac" }).run("abc", LOST_DISK), ["settled"]);
});

test("a leader changes nothing when raft has forgotten who confirmed its read", async () => {
  // b may be dead with its stream still open, and c may have confirmed the read.
  assert.deepEqual(await leaderWith({ heard: "a" }).run("abc", LOST_DISK), ["no-quorum"]);
});

test("only the leader clears alarms, only those of members that are gone, and it tries again", async () => {
  const alarms = [0n, idOf("b"), idOf("x")].map((memberID) => ({ memberID, alarm: 2 }));
  const run = (more: Partial<Leader>): Promise<string[]> =>
    leaderWith({ alarms, connected: "bc", removedIds: [idOf("x")], ...more }).run("abc", [], 2);
  assert.deepEqual(await run({}), ["disarm x", "disarm x"]);
  assert.deepEqual(await run({ removedIds: [] }), ["disarm x", "disarm x"], "after a restore");
  assert.deepEqual(await run({ alarms: alarms.slice(0, 2) }), ["settled", "settled"]);
  assert.deepEqual(await run({ leader: idOf("b") }), ["settled", "settled"]);
});

const WITH_LEARNER = [memberOf("a"), memberOf("b", { isLearner: true })];

test("a learner is promoted when it has had all committed entries for a second", async () => {
  const run = (match: number): Promise<string[]> =>
    leaderWith({ members: WITH_LEARNER, match }).run("ab", [serving("b", "ab")], 4);
  assert.deepEqual(await run(10), ["catching-up", "catching-up", "catching-up", "promote b"]);
  assert.equal((await run(9)).at(-1), "catching-up");
});

test("an inactive learner gives up its place after a minute", async () => {
  const leader = leaderWith({ members: WITH_LEARNER, connected: "", heard: "a" });
  const steps = await leader.run("abc", [empty("c", "abc")], 130);
  assert.equal(steps.indexOf("remove b") * ROUND_MS, 60_000);
});

test("an unlisted leader hands over, and a member leaves when its peers have removed it", async () => {
  assert.deepEqual(await new Leader().run("bc", [serving("b", "bc")]), ["transfer b"]);
  const reports = [..."bc"].map((name) => serving(name, "bc", { removedIds: [idOf("a")] }));
  assert.deepEqual(await leaderWith({ leader: 0n }).run("bc", reports), ["removed"]);
});

test("a member waits 15 s for a silent voter that could dispute its removal", async () => {
  const reports = [serving("b", "abc", { removedIds: [idOf("a"), idOf("c")] })];
  const steps = await leaderWith({ leader: 0n }).run("abc", reports, 40);
  assert.equal(steps.indexOf("removed") * ROUND_MS, 15_000);
});

test("a running member stops when its id also runs at the URL that the cluster has for it", async () => {
  const members = [memberOf("b", { id: idOf("a") })];
  const reports = [serving("b", "ab", { id: idOf("a"), members })];
  assert.deepEqual(await leaderWith({ members }).run("ab", reports), ["conflict"]);
});

const REMOVED = { leader: idOf("b"), members: membersOf("bc"), removedIds: [idOf("a")] };

test("a member ends when its log has the removal that earlier answers have refuted", async () => {
  const leader = leaderWith({ isRefused: true });
  leader.caughtUp = async () => void Object.assign(leader, REMOVED);
  const steps = await leader.run("bc", [serving("b", "abc"), serving("c", "abc")], 2);
  assert.equal(steps.indexOf("removed"), 1);
});

test("a member that has applied its removal runs until it announces that", async () => {
  assert.deepEqual(await leaderWith(REMOVED).run("bc", []), ["settled"]);
});
