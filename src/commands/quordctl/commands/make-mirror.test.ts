import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { api, decodeMessage, fail, type Init, type Schema } from "../../../wire/proto/index.ts";
import { type Canned, CannedServer, reply, type Run, runCtl } from "../testkit.ts";

const header = { revision: 7 };
const put = (key: string, modRevision: number) => ({
  type: api.EVENT_TYPE.PUT,
  kv: { key: Buffer.from(key), value: Buffer.from(`${key} now`), modRevision },
});
const deletion = (key: string, modRevision: number) => ({
  type: api.EVENT_TYPE.DELETE,
  kv: { key: Buffer.from(key), modRevision },
});

function replyToTxn(request: Uint8Array) {
  const responses = decodeMessage(api.TxnRequest, request).success.map(({ requestPut }) =>
    requestPut ? { responsePut: {} } : { responseDeleteRange: {} },
  );
  return reply(api.TxnResponse, { header, succeeded: true, responses });
}

/** How many more calls of each method the source refuses for lack of a leader. */
const refusalsLeft = new Map<string, number>();

function withLeader(method: string, answer: Canned): Canned {
  const to = (): Canned => {
    const left = refusalsLeft.get(method) ?? 0;
    if (left === 0) return answer;
    refusalsLeft.set(method, left - 1);
    return fail("noLeader");
  };
  return { ...answer, to };
}

/** Two keys, changes of three revisions, and the end of the watch by a compaction. */
let source: CannedServer;
let target: CannedServer;
before(async () => {
  const watched = (answer: Init<api.WatchResponse>) => ({ header, watchId: 0, ...answer });
  source = await CannedServer.start({
    "/etcdserverpb.Auth/Authenticate": withLeader(
      "Authenticate",
      reply(api.AuthenticateResponse, { header, token: "t" }),
    ),
    "/etcdserverpb.KV/Range": withLeader(
      "Range",
      reply(api.RangeResponse, {
        header,
        kvs: ["a/1", "a/2"].map((key) => ({ key: Buffer.from(key), value: Buffer.from("v") })),
        count: 2,
      }),
    ),
    "/etcdserverpb.Watch/Watch": withLeader("Watch", {
      ...reply(
        api.WatchResponse,
        watched({ created: true }),
        watched({
          events: [put("a/1", 8), put("a/3", 9), deletion("a/1", 9), put("a/4", 9), put("a/5", 10)],
        }),
        watched({ canceled: true, compactRevision: 20 }),
      ),
      isAtOnce: true,
    }),
  });
  target = await CannedServer.start({
    "/etcdserverpb.KV/Put": reply(api.PutResponse, { header }),
    "/etcdserverpb.KV/Txn": { to: replyToTxn },
  });
});
after(() => {
  source.stop();
  target.stop();
});

async function mirror(...flags: string[]): Promise<Run> {
  for (const server of [source, target]) server.requests.length = 0;
  const endpoints = ["--endpoints", source.endpoint];
  const run = await runCtl([...endpoints, "make-mirror", ...flags, target.endpoint]);
  const compacted = "etcdserver: mvcc: required revision has been compacted";
  assert.deepEqual([run.status, run.err], [1, `Error: ${compacted}\n`]);
  return run;
}

function sent<T>(server: CannedServer, method: string, schema: Schema<T>): T[] {
  return server.requests
    .filter(({ path }) => path.endsWith(`/${method}`))
    .map(({ bytes }) => decodeMessage(schema, bytes));
}

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const copied = () => sent(target, "Put", api.PutRequest).map(({ key }) => text(key));

/** The changes of each transaction: `+key` and `-key`. */
const carriedOver = () =>
  sent(target, "Txn", api.TxnRequest).map(({ success }) =>
    success
      .map(({ requestPut, requestDeleteRange }) =>
        requestPut ? `+${text(requestPut.key)}` : `-${text(requestDeleteRange!.key)}`,
      )
      .join(" "),
  );

test("all keys are copied; then each later revision becomes a transaction, with its deletions", async () => {
  await mirror("--prefix", "a/");
  assert.deepEqual(copied(), ["a/1", "a/2"]);
  assert.deepEqual(carriedOver(), ["+a/1", "+a/3 -a/1 +a/4", "+a/5"]);
  const [first, page] = sent(source, "Range", api.RangeRequest);
  assert.equal(text(first!.key), "a/");
  assert.deepEqual([page!.revision, page!.limit, text(page!.rangeEnd)], [7, 1000, "a0"]);
});

test("a revision with too many changes becomes several transactions", async () => {
  await mirror("--prefix", "a/", "--max-txn-ops", "2");
  assert.deepEqual(carriedOver(), ["+a/1", "+a/3 -a/1", "+a/4", "+a/5"]);
});

test("keys can get another prefix, or none", async () => {
  await mirror("--prefix", "a/", "--dest-prefix", "b/");
  assert.deepEqual(copied(), ["b/1", "b/2"]);
  assert.deepEqual(carriedOver().at(-1), "+b/5");
  await mirror("--prefix", "a/", "--no-dest-prefix");
  assert.deepEqual(copied(), ["1", "2"]);
  await mirror("--dest-prefix", "old/");
  assert.deepEqual(copied(), ["old/a/1", "old/a/2"]);
});

test("with a revision, only later changes are copied, to the same keys as without one", async () => {
  await mirror("--prefix", "a/", "--rev", "8");
  assert.deepEqual([copied(), sent(source, "Range", api.RangeRequest)], [[], []]);
  const [watch] = sent(source, "Watch", api.WatchRequest);
  assert.equal(watch!.createRequest!.startRevision, 8);
  assert.deepEqual(carriedOver()[0], "+a/1");
  await mirror("--prefix", "a/", "--rev", "8", "--dest-prefix", "b/");
  assert.equal(carriedOver()[1], "+b/3 -b/1 +b/4");
  await mirror("--prefix", "a/", "--rev", "8", "--no-dest-prefix");
  assert.equal(carriedOver()[1], "+3 -1 +4");
});

// A call gives up after 100 attempts.
for (const [method, times] of [
  ["Authenticate", 101],
  ["Range", 101],
  ["Watch", 2],
] as const) {
  test(`a mirror waits while its source has no leader for ${method}`, async () => {
    refusalsLeft.set(method, times);
    target.requests.length = 0;
    const flags = ["--endpoints", source.endpoint, "--user=a:b"];
    const { err } = await runCtl([...flags, "make-mirror", target.endpoint]);
    assert.match(err, /required revision has been compacted\n$/);
    assert.deepEqual([refusalsLeft.get(method), copied().length, carriedOver().length], [0, 2, 3]);
  });
}

// The texts are etcdctl's.
test("a mirror that cannot work ends with a reason", async () => {
  const refusals: readonly (readonly [argv: string[], error: string])[] = [
    [[], "make-mirror takes one destination argument"],
    [["a", "b"], "make-mirror takes one destination argument"],
    [
      ["127.0.0.1:1", "--dest-prefix=a", "--no-dest-prefix"],
      "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
    ],
    [["127.0.0.1:1", "--dest-cert=c"], "KeyFile and CertFile must both be present[key: , cert: c]"],
    [["127.0.0.1:1", "--dest-cacert=/no/file"], "open /no/file: no such file or directory"],
  ];
  for (const [argv, error] of refusals) {
    const run = await runCtl(["make-mirror", ...argv]);
    assert.deepEqual([run.status, run.err], [128, `Error: ${error}\n`]);
  }
});
