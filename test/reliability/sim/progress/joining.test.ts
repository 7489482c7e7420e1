import assert from "node:assert/strict";
import { test } from "node:test";
import { Clock } from "../cluster/clock.ts";
import { Health } from "./health.ts";
import { awaitReplica } from "./joining.ts";

/** Tells how and when the wait ends, if `disturb` is called at the simulated time 5800. */
async function outcomeOf(servesAt: number, disturb?: (health: Health) => void): Promise<string> {
  const [clock, health] = [new Clock(), new Health()];
  const replica: { name: string; host: object | undefined } = { name: "m4", host: undefined };
  let verdict = "serves";
  let isOver = false;
  clock.at(5800, () => disturb?.(health));
  clock.at(servesAt, () => (replica.host = {}));
  const violate = (): void => void (verdict = "overdue");
  void awaitReplica({ clock, health, violate }, replica).then(() => (isOver = true));
  await clock.runUntil(() => isOver);
  return `${verdict} at ${clock.now}`;
}

const NEVER = 60_000;

test("an undisturbed replica gets no more time than the plan leaves for it", async () => {
  assert.equal(await outcomeOf(6000), "serves at 6000");
  assert.equal(await outcomeOf(NEVER), "overdue at 8500");
});

test("a defragmentation at the leader gives the replica one more attempt", async () => {
  const defragment = (health: Health): void => void (health.leaderDefragmentedAt = 5800);
  assert.equal(await outcomeOf(8700, defragment), "serves at 8700");
  assert.equal(await outcomeOf(NEVER, defragment), "overdue at 11300");
});

test("a fault gives a replica that still joins the time until the recovery", async () => {
  const fault = { kind: "kill", who: "leader", at: 5800, ms: 4000 } as const;
  const kill = (health: Health): void =>
    health.add({ fault, machine: "m1", from: 5800, until: 9800 });
  assert.equal(await outcomeOf(12_000, kill), "serves at 12000");
  assert.equal(await outcomeOf(NEVER, kill), "overdue at 13850");
});
