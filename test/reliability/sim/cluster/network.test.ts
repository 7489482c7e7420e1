import assert from "node:assert/strict";
import { test } from "node:test";
import { Clock } from "./clock.ts";
import { LifeTime, MachineClock } from "./machine-time.ts";
import type { PeerInbox } from "../../../../src/consensus/member/index.ts";
import { GOOD_NETWORK, Network } from "./network.ts";
import { PeerLinks } from "./peer-links.ts";

test("a direction that is cut loses everything, and cuts nest", () => {
  const network = new Network(new Clock(), 1);
  network.cut("a", "b");
  network.cut("a", "b");
  assert.deepEqual(network.arrivals("a", "b", true), []);
  assert.equal(network.arrivals("b", "a", true).length, 1);
  network.mend("a", "b");
  assert.ok(!network.isOpen("a", "b"));
  network.mend("a", "b");
  assert.equal(network.arrivals("a", "b", true).length, 1);
});

test("a bad network loses, doubles and reorders messages, and a good one does not", () => {
  const network = new Network(new Clock(), 1);
  const send = () => Array.from({ length: 500 }, () => network.arrivals("a", "b", true));
  const fair = send();
  assert.ok(fair.every(({ length }) => length === 1));
  assert.deepEqual(
    fair.map(([ms]) => ms),
    fair.map(([ms]) => ms!).toSorted((a, b) => a - b),
  );
  network.conditions = {
    ...GOOD_NETWORK,
    lostPerMille: 100,
    doubledPerMille: 100,
    isOrdered: false,
  };
  const bad = send();
  assert.ok(bad.some(({ length }) => length === 0) && bad.some(({ length }) => length === 2));
  const times = bad.flat();
  assert.notDeepEqual(
    times,
    times.toSorted((a, b) => a - b),
  );
});

test("a link counts as open since its last repair", async () => {
  const clock = new Clock();
  const network = new Network(clock, 1);
  network.cut("a", "b");
  assert.equal(network.openSince("a", "b"), undefined);
  clock.at(70, () => network.mend("a", "b"));
  clock.at(80, () => {});
  await clock.runUntil(() => clock.now >= 80);
  assert.equal(network.openSince("b", "a"), 70);
});

/** The clock of a machine at moments of the simulated time. */
async function shown(moments: readonly number[], change: (machine: MachineClock) => void) {
  const clock = new Clock();
  const machine = new MachineClock(clock);
  const times: number[] = [];
  clock.at(100, () => change(machine));
  for (const moment of moments) clock.at(moment, () => times.push(machine.now()));
  await clock.runUntil(() => times.length === moments.length);
  return times;
}

test("a machine's clock may be fast, and stand still with the machine or not", async () => {
  assert.deepEqual(await shown([50, 200], (machine) => machine.setRate(2)), [50, 300]);
  assert.deepEqual(await shown([400], (machine) => machine.freeze(200, "goes")), [400]);
  assert.deepEqual(await shown([400], (machine) => machine.freeze(200, "stands")), [200]);
});

test("nothing happens on a machine that stands still, and then all of it in order", async () => {
  const clock = new Clock();
  const machine = new MachineClock(clock);
  const happened: string[] = [];
  clock.at(10, () => machine.freeze(100, "goes"));
  clock.at(30, () => machine.run(() => happened.push(`second at ${clock.now}`)));
  machine.after(20, () => happened.push(`first at ${clock.now}`));
  await clock.runUntil(() => happened.length === 2);
  assert.deepEqual(happened, ["first at 110", "second at 110"]);
});

test("nothing that a life has asked for happens after its end", async () => {
  const clock = new Clock();
  const life = new LifeTime(new MachineClock(clock), 1);
  let happened = false;
  life.after(10, () => {
    happened = true;
  });
  clock.at(5, () => {
    life.isOver = true;
  });
  clock.at(20, () => {});
  await clock.runUntil(() => clock.now >= 20);
  assert.equal(happened, false);
});

/** The links of m4, whose peer 1 is listed on a machine that runs a member with this inbox. */
function linksTo(inbox: PeerInbox, clock: Clock, removed = (): void => {}): PeerLinks {
  const nothing = () => {};
  const after = (ms: number, work: () => void) => clock.after(ms, work);
  const links = new PeerLinks(
    {
      network: new Network(clock, 1),
      name: "m4",
      peerOn: () => ({ inbox, isAlive: true, bornAt: 0, arrive: (work) => work() }),
      now: () => clock.now,
      after,
      afterAnyway: after,
      localNow: () => clock.now,
      say: nothing,
      sent: nothing,
      removed,
    },
    { ids: { memberId: 4n } } as PeerInbox,
  );
  links.setPeer(1n, ["http://m1:2380"]);
  return links;
}

test("who was removed before anything was said to it hears of it where it asks for streams", async () => {
  const clock = new Clock();
  let hasHeard = false;
  let isRemoved = false;
  const inbox = { ids: { memberId: 1n }, isRemoved: () => isRemoved } as unknown as PeerInbox;
  linksTo(inbox, clock, () => void (hasHeard = true));
  await clock.runUntil(() => clock.now > 3000);
  assert.ok(!hasHeard);
  isRemoved = true;
  await clock.runUntil(() => hasHeard || clock.now > 6000);
  assert.ok(hasHeard);
});

test("a peer is not active if its URL leads to a member with another id", () => {
  const since = [1n, 2n].map((memberId) =>
    linksTo({ ids: { memberId } } as PeerInbox, new Clock()).activeSince(1n),
  );
  assert.deepEqual(since, [0, undefined]);
});
