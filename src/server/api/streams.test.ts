/** A call that ends at any point where its handler waits gives back all that it holds. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { serverTest } from "../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../test/reliability/sim/scripted/server.ts";
import { textToBytes } from "../../common/base/index.ts";
import { api, encodeMessage, fail, RPC } from "../../wire/proto/index.ts";
import { METHODS } from "./index.ts";
import { FakeCall } from "./testkit.ts";

const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";
const keys = { key: textToBytes("k"), rangeEnd: textToBytes("l") };
const name = textToBytes("taken");
const EMPTY = new Uint8Array();

const REQUESTS: Readonly<Record<string, Uint8Array>> = {
  [SNAPSHOT]: EMPTY,
  "/etcdserverpb.KV/RangeStream": encodeMessage(api.RangeRequest, keys),
  "/etcdserverpb.Watch/Watch": encodeMessage(api.WatchRequest, {
    createRequest: { ...keys, startRevision: 1 },
  }),
  "/etcdserverpb.Lease/LeaseKeepAlive": encodeMessage(api.LeaseKeepAliveRequest, { ID: 1n }),
  "/v3lockpb.Lock/Lock": encodeMessage(api.LockRequest, { name }),
  "/v3electionpb.Election/Campaign": encodeMessage(api.CampaignRequest, { name }),
  "/v3electionpb.Election/Observe": encodeMessage(api.LeaderRequest, { name }),
  "/quordpb.Backup/Entries": encodeMessage(api.EntriesRequest, { fromIndex: 1 }),
  "/grpc.health.v1.Health/Watch": EMPTY,
};

const ENDINGS: Readonly<Record<string, (call: FakeCall) => void>> = {
  "a cancel": (call) => call.end(fail("contextCanceled")),
  "a malformed second request": (call) => {
    if (call.isOpen) call.onMessage(Uint8Array.of(0x0a, 9), call);
    call.end(fail("contextCanceled"));
  },
};

interface Fixture {
  /** The tasks that handlers have started. */
  readonly tasks: Promise<unknown>[];
  /** Never resolves if a handler still waits. */
  assertAllGivenBack(): Promise<void>;
}

async function setUp(server: Server, { mock }: TestContext): Promise<Fixture> {
  const tasks: Promise<unknown>[] = [];
  let openImages = 0;
  await Promise.all(Array.from({ length: 40 }, (_, i) => server.put(`k${i}`, "v".repeat(2000))));
  await server.put("taken/1");
  const { member } = server;
  const openSnapshot = member.openSnapshot.bind(member);
  mock.method(member, "spawn", (task: Promise<unknown>) => void tasks.push(task));
  mock.method(member, "openSnapshot", async () => {
    const image = await openSnapshot();
    const close = image.close.bind(image);
    openImages++;
    image.close = () => {
      openImages--;
      close();
    };
    return image;
  });
  const assertAllGivenBack = async (): Promise<void> => {
    // The answer to a linearizable read comes after earlier reads have started their tasks.
    await server.list("taken");
    while (tasks.length > 0) await tasks.pop();
    const { streams, watchers } = server.api.hub.counters;
    assert.deepEqual({ streams, watchers, openImages }, { streams: 0, watchers: 0, openImages: 0 });
  };
  return { tasks, assertAllGivenBack };
}

/** Begins a call whose client has no capacity after each message. */
function begin(server: Server, path: string): FakeCall {
  const call = new FakeCall(path);
  call.bytesMax = 0;
  server.api.serve(call);
  call.onMessage(REQUESTS[path]!, call);
  return call;
}

/** Moves a call from one wait to the next: for the store, for the client, for the store, ... */
async function* waits(server: Server, call: FakeCall): AsyncGenerator<void> {
  for (let drains = 0; drains < 6; drains++) {
    yield;
    yield await server.time.nextTurn();
    await server.put("other");
    yield await server.time.sleep(5);
    if (call.isOpen) call.onDrain(call);
  }
}

test("the table has every stream that can wait", () => {
  const streams = [...METHODS].filter(([, { kind }]) => kind === "stream").map(([path]) => path);
  assert.deepEqual(
    streams.filter((path) => !(path in REQUESTS) && !path.includes("reflection")),
    [],
  );
});

for (const path of Object.keys(REQUESTS)) {
  for (const [ending, end] of Object.entries(ENDINGS)) {
    serverTest(
      `${path} holds nothing after ${ending} at any of its waits`,
      async ({ leader }, t) => {
        const { assertAllGivenBack } = await setUp(leader, t);
        for (let last = 0, isDone = false; !isDone; last++) {
          const call = begin(leader, path);
          const steps = waits(leader, call);
          for (let step = 0; step < last; step++) isDone = (await steps.next()).done === true;
          end(call);
          await assertAllGivenBack();
        }
      },
    );
  }
}

serverTest(
  "a snapshot that is cancelled while it waits for a slot leaves the queue",
  async ({ leader }, t) => {
    const { tasks, assertAllGivenBack } = await setUp(leader, t);
    const served = Array.from({ length: 8 }, () => begin(leader, SNAPSHOT));
    begin(leader, SNAPSHOT).end(fail("contextCanceled"));
    await tasks.pop();
    const next = begin(leader, SNAPSHOT);
    next.bytesMax = Number.POSITIVE_INFINITY;
    for (const call of served) call.end(fail("contextCanceled"));
    assert.equal((await next.over).code, 0);
    await assertAllGivenBack();
  },
);

serverTest("a stream of answers takes exactly one request", async ({ leader }, t) => {
  const { assertAllGivenBack } = await setUp(leader, t);
  const twice = begin(leader, SNAPSHOT);
  twice.onMessage(EMPTY, twice);
  assert.match(twice.ended!.message, /cardinality violation: received multiple request/);
  const never = new FakeCall(SNAPSHOT);
  leader.api.serve(never);
  never.onHalfClose(never);
  assert.match(never.ended!.message, /cardinality violation: received no request/);
  await assertAllGivenBack();
});

serverTest("a unary call with two requests writes once", async ({ leader }) => {
  const { store } = leader.member.state;
  const revision = store.currentRevision;
  const call = leader.open(RPC.KV.Put, { key: name });
  call.write({ key: name });
  await leader.put("after");
  assert.equal(store.currentRevision, revision + 2);
});
