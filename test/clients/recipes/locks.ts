/** Scenarios of locks, sessions and elections. */
import assert from "node:assert/strict";
import {
  type KeySpace,
  LeaseLostError,
  type Lock,
  LockLostError,
} from "../../../src/client/sdk/index.ts";
import {
  BRIEF,
  collect,
  insist,
  LASTING,
  type Outcome,
  type Scenario,
  type Fixture,
  track,
} from "./fixture.ts";

const sessionOf = (client: KeySpace) => insist(() => client.session(LASTING));

async function passesFence(client: KeySpace, lock: Lock): Promise<boolean> {
  return (await insist(() => client.txn().if(lock.held).commit())).succeeded;
}

function queued({ clients: [a], eventually }: Fixture, length: number): Promise<void> {
  return eventually(
    "the waiter is queued",
    async () => (await a.count({ prefix: "x/" })) === length,
  );
}

async function turnOf<T>({ eventually }: Fixture, waiter: Outcome<T>): Promise<T> {
  await eventually("the waiter gets its turn", () => waiter.isSettled);
  assert.ifError(waiter.error);
  return waiter.value!;
}

/** The holder keeps its lock through each fault, unless a restore has undone the lock. */
async function checkHolder({ fault, clients, eventually }: Fixture, lock: Lock): Promise<void> {
  if (fault.restore) {
    await eventually("the holder learns of its loss", () => !lock.isHeld);
    assert.ok(lock.signal.reason instanceof LockLostError);
  } else assert.ok((await passesFence(clients[0], lock)) && lock.isHeld, "the holder has lost");
}

export const LOCK_SCENARIOS: Record<string, Scenario> = {
  async *"a queue from before the backup"(fixture) {
    const [a, b, c] = fixture.clients;
    const first = await a.lock("x", LASTING);
    const second = track(b.lock("x", LASTING));
    await queued(fixture, 2);
    const third = track((await sessionOf(c)).lock("x"));
    await queued(fixture, 3);
    yield "backup";
    yield "fault";
    yield "recovery";
    let holder = first;
    for (const waiter of [second, third]) {
      assert.ok((await passesFence(a, holder)) && holder.isHeld, "the holder has lost");
      assert.ok(!waiter.isSettled, "two holders");
      await holder.release();
      const next = await turnOf(fixture, waiter);
      assert.ok(next.token > holder.token);
      holder = next;
    }
  },

  async *"a queue from after the backup"(fixture) {
    const [a, b, c] = fixture.clients;
    const [one, other] = await Promise.all([sessionOf(a), sessionOf(b)]);
    yield "backup";
    const lock = await one.lock("x");
    const inSession = track(other.lock("x"));
    await queued(fixture, 2);
    const alone = track(c.lock("x", LASTING));
    await queued(fixture, 3);
    yield "fault";
    yield "recovery";
    assert.equal(await passesFence(a, lock), !fixture.fault.restore);
    await checkHolder(fixture, lock);
    await lock.release();
    await fixture.eventually("the waiter of a session gets an answer", () => inSession.isSettled);
    if (fixture.fault.restore) assert.ok(inSession.error instanceof LeaseLostError);
    else await (await turnOf(fixture, inSession)).release();
    await turnOf(fixture, alone);
    assert.ok(one.isAlive && other.isAlive, "a session has ended");
  },

  async *"a lock that passes on after the backup"(fixture) {
    const [a, b, c] = fixture.clients;
    const first = await (await sessionOf(a)).lock("x");
    const waiter = track(b.lock("x", LASTING));
    await queued(fixture, 2);
    yield "backup";
    await first.release();
    const second = await turnOf(fixture, waiter);
    yield "fault";
    yield "recovery";
    await second.release();
    await turnOf(fixture, track(c.lock("x", LASTING)));
  },

  async *"a lock whose former holder is in the backup"(fixture) {
    const [a, b] = fixture.clients;
    const first = await a.lock("x", LASTING);
    const waiter = track(b.lock("x", LASTING));
    await queued(fixture, 2);
    yield "backup";
    await first.release();
    const second = await turnOf(fixture, waiter);
    yield "fault";
    yield "recovery";
    await checkHolder(fixture, second);
  },

  async *"a lease that is revoked after the backup"(fixture) {
    const [a, b] = fixture.clients;
    const lock = await a.lock("x", BRIEF);
    yield "backup";
    await lock.release();
    const session = await sessionOf(a);
    yield "fault";
    yield "recovery";
    await turnOf(fixture, track(b.lock("x", LASTING)));
    await fixture.eventually(
      "a session ends with its lease only",
      () => session.isAlive === !fixture.fault.restore,
    );
  },

  async *"an election with a proclamation"(fixture) {
    const [a, b, c] = fixture.clients;
    const { seen } = collect(c.observe("x"));
    const shows = (text: string) =>
      fixture.eventually(`the observer sees ${text}`, () => seen.at(-1)?.text === text);
    const leader = await a.campaign("x", "a1", LASTING);
    const rival = track(b.campaign("x", "b", LASTING));
    await queued(fixture, 2);
    yield "backup";
    await insist(() => leader.proclaim("a2"));
    await shows("a2");
    yield "fault";
    if (fixture.fault.serves === "all") {
      await insist(() => leader.proclaim("a3"));
      await fixture.eventually("the observer follows the majority", () =>
        seen.some((one) => one?.text === "a3"),
      );
    }
    assert.ok(!rival.isSettled, "two leaders");
    yield "recovery";
    await checkHolder(fixture, leader);
    await leader.release();
    await turnOf(fixture, rival);
    await shows("b");
  },

  async *"an election from after the backup"(fixture) {
    const [a, b] = fixture.clients;
    const { seen } = collect(b.observe("x"));
    yield "backup";
    const leader = await a.campaign("x", "a", LASTING);
    await fixture.eventually("the observer sees the leader", () => seen.at(-1) !== undefined);
    yield "fault";
    yield "recovery";
    await checkHolder(fixture, leader);
    await leader.release();
    await fixture.eventually(
      "the observer sees that nobody leads",
      () => seen.at(-1) === undefined,
    );
  },
};
