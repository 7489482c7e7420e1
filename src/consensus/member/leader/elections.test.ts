import assert from "node:assert/strict";
import { test } from "node:test";
import { ELECTION_MS, newWorld } from "./testkit.ts";

test("a leader that has been silent for an election timeout is replaced a tick later", async () => {
  const { leadership, raft, silence } = newWorld({ 1: 9 }, { memberId: 2n });
  leadership.change({ lead: 1n, role: "follower" });
  await silence(9);
  assert.deepEqual([raft.lead, raft.campaigns], [1n, []]);
  await silence(10);
  assert.equal(raft.lead, 0n);
  assert.equal(raft.campaigns[0], 900 + ELECTION_MS + 100);
});

test("a leader that was removed, or whose process is gone, is replaced at once", async () => {
  for (const what of ["removed", "gone"] as const) {
    const { leadership, elections, raft, silence } = newWorld({ 1: 9 }, { memberId: 2n });
    leadership.change({ lead: 1n, role: "follower" });
    elections[what](3n);
    assert.equal(raft.lead, 1n, "another one was it");
    elections[what](1n);
    await silence(0);
    assert.deepEqual([raft.lead, raft.campaigns[0]], [0n, 0]);
  }
});

test("candidates begin one after the other", async () => {
  const { leadership, raft, silence } = newWorld({ 1: 9 }, { memberId: 3n });
  leadership.change({ lead: 1n, role: "follower" });
  await silence(10);
  assert.equal(raft.campaigns[0], ELECTION_MS + 150);
});

/** When a member campaigns that has lost its leader, and enters a new term before its turn. */
async function campaignsInNewTerm(vote: bigint): Promise<number[]> {
  const { leadership, elections, raft, silence } = newWorld({ 2: 9 }, { memberId: 3n });
  leadership.change({ lead: 1n, role: "follower" });
  elections.gone(1n);
  Object.assign(raft, { term: raft.term + 1, vote });
  await silence(0);
  return raft.campaigns;
}

test("a member that has just voted skips one campaign, which could depose the winner", async () => {
  assert.deepEqual(await campaignsInNewTerm(2n), [250, 450, 650, 850, 1050]);
});

test("a member does not campaign for as long as its vote waits for the disk", async () => {
  const { leadership, elections, raft, silence } = newWorld(
    { 2: 9 },
    { memberId: 3n, isWritingLog: true },
  );
  leadership.change({ lead: 1n, role: "follower" });
  elections.tickRaft();
  elections.gone(1n);
  Object.assign(raft, { term: raft.term + 1, vote: 2n });
  await silence(0);
  assert.deepEqual(raft.campaigns, []);
});

test("a member that has only learned of a newer term skips no campaign", async () => {
  assert.deepEqual(await campaignsInNewTerm(0n), [50, 250, 450, 650, 850, 1050]);
});

/** When a member first campaigns that is connected to another one 400 ms after its start. */
async function campaignOf(memberId: bigint, lead = 0n): Promise<number | undefined> {
  const links: Record<string, number> = {};
  const { raft, silence } = newWorld(links, { memberId });
  raft.lead = lead;
  await silence(3);
  links[memberId === 1n ? 2 : 1] = 9;
  await silence(1);
  return raft.campaigns[0];
}

test("the voters of a quorum without a leader campaign as soon as it is connected", async () => {
  assert.deepEqual(await Promise.all([1n, 2n, 3n].map((id) => campaignOf(id))), [500, 700, 900]);
  assert.equal(await campaignOf(2n, 3n), undefined, "there is a leader");
  assert.equal(await campaignOf(4n), undefined, "it is a learner");
});

test("who has heard of a leader does not campaign early while it hands its lead over", async () => {
  const links: Record<string, number> = {};
  const { leadership, elections, raft, silence } = newWorld(links);
  raft.lead = 0n;
  await silence(3);
  links[2] = 9;
  const tick = silence(1);
  for (const lead of [3n, 0n]) leadership.change({ lead, role: "follower" });
  elections.cancel();
  await tick;
  assert.deepEqual(raft.campaigns, []);
});

test("a learner does not ask, nor who would force a new term on a leader that lives", async () => {
  for (const options of [{ memberId: 4n }, { memberId: 2n, preVote: false }]) {
    const { leadership, raft, silence } = newWorld({ 1: 9 }, options);
    leadership.change({ lead: 1n, role: "follower" });
    await silence(10);
    assert.deepEqual([raft.lead, raft.campaigns], [1n, []]);
  }
});

test("one that starts and reaches two peers waits for two ticks of an election timeout", async () => {
  const { elections, raft, lines } = newWorld({ 2: 9, 3: 9 });
  raft.lead = 0n;
  await elections.advance();
  assert.equal(raft.ticks, ELECTION_MS / 100 - 2);
  assert.deepEqual(lines, ["initialized peer connections; fast-forwarding election ticks"]);
});

test("one that reaches fewer waits for all of it", async () => {
  const { elections, raft, now } = newWorld({ 2: 9 });
  raft.lead = 0n;
  await elections.advance();
  assert.equal(raft.ticks, 0);
  assert.ok(now() > 5000 && now() <= 5100, `${now()} ms`);
});

test("one that has found a leader before it reaches its second peer skips no ticks", async () => {
  const links: Record<string, number> = { 2: 9 };
  const { elections, raft } = newWorld(links);
  raft.lead = 0n;
  const advancing = elections.advance();
  raft.lead = 2n;
  links[3] = 9;
  await advancing;
  assert.equal(raft.ticks, 0);
});

test("with PreVote, each election without a result doubles the timeout, until there is a leader", () => {
  for (const [preVote, expected] of [
    [true, [16, 16, 8, 4, 2, 2, 16, 16]],
    [false, [16, 16, 16, 16, 16, 16, 16, 16]],
  ] as const) {
    const { elections, raft } = newWorld({}, { preVote });
    const ticksInEachTerm = [2n, 0n, 0n, 0n, 0n, 0n, 3n, 0n].map((lead) => {
      Object.assign(raft, { lead, term: raft.term + 1, ticks: 0 });
      for (let tick = 0; tick < 16; tick++) elections.tickRaft();
      return raft.ticks;
    });
    assert.deepEqual(ticksInEachTerm, expected);
  }
});
