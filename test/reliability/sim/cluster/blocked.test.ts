import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerInbox } from "../../../../src/consensus/member/index.ts";
import { MESSAGE_TYPE, type Message } from "../../../../src/wire/proto/index.ts";
import type { Claims } from "../claims/claims.ts";
import type { Held, PeerProxy } from "../late/proxy.ts";
import { ClientCall, type Host } from "./call.ts";
import { Cluster } from "./cluster.ts";
import type { MachineClock } from "./machine-time.ts";
import { GOOD_NETWORK } from "./network.ts";
import { type Peer, PeerLinks } from "./peer-links.ts";
import { drawPlan } from "./plan.ts";

/** The read outlasts the timeout of a call between members. */
const READ_MS = 3000;
const HEARTBEAT = {
  type: MESSAGE_TYPE.heartbeat,
  from: 1n,
  to: 2n,
  entries: [],
  context: new Uint8Array(),
} as unknown as Message;

/** A cluster in which no member runs, and each message takes a millisecond. */
function idleCluster(): Cluster {
  const conditions = { ...GOOD_NETWORK, delayMs: [1, 1], lateOneIn: 1e9 } as const;
  return new Cluster({ ...drawPlan(1), machines: 3, conditions });
}

const clockOf = ({ machines }: Cluster, name: string): MachineClock =>
  machines.find((machine) => machine.name === name)!.clock;

/** The simulated time at which `begin` first calls back. */
async function timeOf({ clock }: Cluster, begin: (done: () => void) => void): Promise<number> {
  let at: number | undefined;
  begin(() => (at ??= clock.now));
  await clock.runUntil(() => at !== undefined);
  return at!;
}

/** The links of m1 to a member on m2, whose inbox has these methods. */
function linksOf(cluster: Cluster, methods: object): PeerLinks {
  const { clock, network } = cluster;
  const inbox = {
    ids: { memberId: 2n },
    isRemoved: () => false,
    ...methods,
  } as unknown as PeerInbox;
  const peer: Peer = { inbox, isAlive: true, bornAt: 0, arrive: (work) => work() };
  const ignore = (): void => {};
  const links = new PeerLinks(
    {
      network,
      name: "m1",
      peerOn: () => peer,
      now: () => clock.now,
      after: (ms, work) => clock.after(ms, () => clockOf(cluster, "m1").run(work)),
      afterAnyway: (ms, work) => clock.after(ms, work),
      localNow: () => clockOf(cluster, "m1").now(),
      say: ignore,
      sent: ignore,
      removed: ignore,
    },
    { ids: { memberId: 1n } } as PeerInbox,
  );
  links.setPeer(2n, ["http://m2:2380"]);
  return links;
}

/** A call to m1, which reads before it does `answer`. The client calls `hear` for all it gets. */
function callM1(cluster: Cluster, answer: (call: ClientCall) => void, hear: () => void): void {
  const { clock, network } = cluster;
  const serve = (): void => {
    clockOf(cluster, "m1").pass(READ_MS);
    answer(call);
  };
  const arrive = (work: () => void): void => work();
  const host: Host = {
    name: "m1",
    isAlive: true,
    member: undefined,
    calls: new Set(),
    serve,
    arrive,
  };
  const events = { message: hear, end: hear };
  const call = new ClientCall({
    clock,
    network,
    claims: {} as Claims,
    client: "c1",
    host,
    path: "",
    events,
  });
}

test("a message to a member leaves when its sender's read has ended", async () => {
  const cluster = idleCluster();
  const at = await timeOf(cluster, (receive) => {
    clockOf(cluster, "m1").pass(READ_MS);
    linksOf(cluster, { receive }).send([HEARTBEAT]);
  });
  assert.equal(at, READ_MS + 1);
});

test("a proxy passes on no message before it has left", async () => {
  const cluster = idleCluster();
  const at = await timeOf(cluster, (receive) => {
    const links = linksOf(cluster, { receive });
    const proxy = { sent: () => {}, delays: () => true, hold: (held: Held) => held.deliver() };
    cluster.network.proxy = proxy as unknown as PeerProxy;
    clockOf(cluster, "m1").pass(READ_MS);
    links.send([HEARTBEAT]);
  });
  assert.equal(at, READ_MS);
});

test("a call between members waits for the reads of both, and its timeout for the caller's", async () => {
  const cluster = idleCluster();
  const version = (): void => clockOf(cluster, "m2").pass(10);
  const at = await timeOf(cluster, (done) => {
    clockOf(cluster, "m1").pass(READ_MS);
    void linksOf(cluster, { version }).version(2n).then(done);
  });
  assert.equal(at, READ_MS + 1 + 10 + 1);
});

test("a client hears of an answer, or of the end of the process, only after the read", async () => {
  const answers: readonly ((call: ClientCall) => void)[] = [
    (call) => call.send(Uint8Array.of(1)),
    (call) => call.end({ code: 0, message: "" }),
    (call) => call.hostEnded("process"),
  ];
  for (const answer of answers) {
    const cluster = idleCluster();
    assert.equal(await timeOf(cluster, (hear) => callM1(cluster, answer, hear)), 1 + READ_MS + 1);
  }
});
