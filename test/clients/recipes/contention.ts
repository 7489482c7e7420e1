/**
 * Scenarios in which all clients work on one key without a break, so that faults hit calls midway.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type KeySpace,
  LockLostError,
  op,
  ResourceExhaustedError,
  UnavailableError,
} from "../../../src/client/sdk/index.ts";
import { BRIEF, insist, type Scenario, type Fixture, track } from "./fixture.ts";

const EXPECTED = [UnavailableError, LockLostError, ResourceExhaustedError];

/** `isFinal` says that no restore follows the start of this step. */
type Step = (client: KeySpace, isFinal: boolean) => Promise<void>;

/** Each client repeats the step, and must make progress whenever the cluster takes writes. */
async function* contend(
  { clients, fault, random, eventually }: Fixture,
  step: Step,
): ReturnType<Scenario> {
  let isFinal = fault.restore === undefined;
  let isOver = false;
  const served = new Set<KeySpace>();
  const work = async (client: KeySpace): Promise<void> => {
    for (; ; await sleep(random.below(30))) {
      if (isOver) return;
      try {
        await step(client, isFinal);
        served.add(client);
      } catch (error) {
        if (!EXPECTED.some((kind) => error instanceof kind)) throw error;
      }
    }
  };
  const workers = track(Promise.all(clients.map(work)));
  const round = async (): Promise<void> => {
    served.clear();
    await eventually(
      "each client gets on",
      () => served.size === clients.length || workers.isSettled,
    );
    assert.ifError(workers.error);
  };
  await round();
  yield "backup";
  await round();
  yield "fault";
  if (fault.serves === "all") await round();
  yield "recovery";
  isFinal = true;
  await round();
  await round();
  isOver = true;
  await eventually("the last calls end", () => workers.isSettled);
  assert.ifError(workers.error);
}

export const CONTENTION_SCENARIOS: Record<string, Scenario> = {
  withLock: (fixture) =>
    contend(fixture, (client, isFinal) =>
      client.withLock(
        "x",
        async ({ held, token }) => {
          const before = await client.get("token");
          const put = op.put("token", `${token}`, { previous: true });
          const answer = await client.txn().if(held).do(put).commit();
          if (!answer.succeeded || !isFinal) return;
          assert.equal(answer.results[0].previous?.text, before?.text, "two holders");
          assert.ok(token > Number(before?.text ?? 0), "a token went back");
        },
        BRIEF,
      ),
    ),

  async *update(fixture) {
    const acknowledged: string[] = [];
    let count = 0;
    yield* contend(fixture, async (client, isFinal) => {
      const id = `${count++}`;
      await client.update("list", (entry) => `${entry?.text ?? ""} ${id}`);
      if (isFinal) acknowledged.push(id);
    });
    const ids = (await insist(() => fixture.clients[0].get("list")))!.text.split(" ");
    assert.equal(new Set(ids).size, ids.length, "an update was applied twice");
    assert.ok(
      acknowledged.every((id) => ids.includes(id)),
      "an update is lost",
    );
  },
};
