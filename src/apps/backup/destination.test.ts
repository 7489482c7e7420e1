import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import {
  readCatalog,
  recordedOwners,
  type RunWriter,
  StoreError,
} from "../../storage/archive/index.ts";
import { chunksOf, CLUSTER, inMemory, SETTINGS, ship } from "../../storage/archive/testkit.ts";
import type { ObjectStore } from "../../storage/object-store/index.ts";
import { Destination } from "./destination.ts";

const WEEK_MS = 7 * 24 * 3600 * 1000;

function setUp(t: TestContext) {
  const archive = inMemory();
  const store: ObjectStore = archive.store;
  const destination = new Destination({
    archive,
    retentionMs: 1000,
    mayShorten: false,
    isOnce: true,
    logger: new Logger({ level: "fatal" }),
    clocks: () => ({ nowMs: 0, wallMs: WEEK_MS }),
    identify: async () => undefined,
  });
  /** Begins a timeline of the single server that has this data directory. */
  const begin = async (directory: string): Promise<RunWriter> => {
    const writer = destination.newWriter(CLUSTER);
    const identity = { server: { member: "1", directory }, changes: {} };
    const facts = { index: 9, revision: 2, timeMs: 9000, settings: SETTINGS, identity };
    const file = { ...facts, chunks: () => chunksOf(Buffer.of(1)), close: async () => {} };
    await destination.perform({ kind: "put-snapshot", writer, file, facts });
    return writer;
  };
  const failNextDownload = (): void => {
    const fail = async function* (): AsyncIterable<Uint8Array> {
      yield await Promise.reject(new StoreError("unavailable", "slow down"));
    };
    t.mock.method(store, "peek", async () => {});
    t.mock.method(store, "get", fail, { times: 1 });
  };
  const owners = async (): Promise<string[]> =>
    [...recordedOwners(await readCatalog(archive)).values()].toSorted();
  return { store, destination, begin, failNextDownload, owners };
}

test("a download that fails once does not give two servers one owner", async (t) => {
  const { begin, failNextDownload, owners } = setUp(t);
  await begin("a");
  failNextDownload();
  await begin("b");
  assert.deepEqual(await owners(), ["a", "b"]);
});

test("a download that fails once at the start does not end the timeline", async (t) => {
  const { destination, begin, failNextDownload } = setUp(t);
  await ship(await begin("a"), 10, 12);
  failNextDownload();
  const event = await destination.perform({ kind: "open", clusterId: CLUSTER });
  assert.ok(event.kind === "opened" && event.found.newest?.tail !== undefined);
});

test("a timeline keeps its owner while its folder cannot be read", async (t) => {
  const { store, destination, begin, owners } = setUp(t);
  const [hidden, own] = [await begin("a"), await begin("b")];
  const all = await Array.fromAsync(store.list(""));
  const listPart: ObjectStore["list"] = async function* (_prefix, _signal, _after, onRefusal) {
    onRefusal!(new StoreError("refused", "permission denied"));
    yield* all.filter(({ name }) => !name.includes(`/${hidden.run.timeline}/`));
  };
  t.mock.method(store, "list", listPart, { times: 1 });
  await destination.perform({ kind: "prune", timeline: own.run.timeline });
  assert.deepEqual(await owners(), ["a", "b"]);
});
