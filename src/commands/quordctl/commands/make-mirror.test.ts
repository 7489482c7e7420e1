import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { api } from "../../../wire/proto/index.ts";
import { auth, kv, lease, maintenance, prefixRange } from "../../../client/core/index.ts";
import { cluster, type TestOptions } from "../../../server/embedded/index.ts";
import { runCtl } from "../testkit.ts";
import { ctlProgram } from "../../../../test/lib/binaries.ts";
import { PATIENT, startFixture } from "../../../../test/lib/clients/fixture.ts";
import { Daemon } from "../../../../test/lib/daemon.ts";
import { underName } from "../../../../test/lib/terminal.ts";
import { until } from "../../../../test/lib/until.ts";
import { Relay } from "../../../../test/reliability/mirror/relay.ts";

type Site = Awaited<ReturnType<typeof site>>;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const ALL = prefixRange(new Uint8Array());

/** A server, which mirrors reach through a relay. `pairs` are as for `write`. */
async function site(t: TestContext, pairs = "", options: TestOptions = {}) {
  const root = options.users && { user: { name: "root", password: "pw" } };
  const { server, fixture } = await startFixture(t, options, root);
  const { rpc } = fixture;
  const relay = await Relay.to(Number(new URL(fixture.endpoint).port));
  t.after(() => relay.close());
  /** One transaction, in which `a=1` is a put and `a` a deletion. */
  const write = async (words: string, id = 0n): Promise<void> => {
    const success = words.split(" ").map((word) => {
      const [key, value] = word.split("=").map((part) => textToBytes(part));
      return value ? { requestPut: { key, value, lease: id } } : { requestDeleteRange: { key } };
    });
    // A read is repeated until the server is back from a restart, and a write is not.
    await revision();
    await rpc.call(kv.txn, { success });
  };
  const revision = async () => (await rpc.call(kv.range, { key: ALL.key })).header.revision;
  if (pairs !== "") await write(pairs);
  return {
    server,
    rpc,
    relay,
    write,
    revision,
    writeLeased: async (words: string) =>
      write(words, (await rpc.call(lease.grant, { TTL: 900 })).ID),
    compact: async () => rpc.call(kv.compact, { revision: await revision() }),
    async pairs(at = 0): Promise<string> {
      const { kvs } = await rpc.call(kv.range, { ...ALL, revision: at });
      return kvs.map(({ key, value }) => `${text(key)}=${text(value)}`).join(" ");
    },
  };
}

function words(from: Site, to: Site, flags: readonly string[]): string[] {
  return [
    "make-mirror",
    `--endpoints=${from.relay.endpoint}`,
    ...PATIENT,
    ...flags,
    to.relay.endpoint,
  ];
}

const once = (from: Site, to: Site, ...flags: string[]) =>
  runCtl(words(from, to, ["--once", ...flags]));

function start(t: TestContext, from: Site, to: Site, ...flags: string[]) {
  const daemon = new Daemon(ctlProgram("quord"), words(from, to, flags));
  t.after(() => daemon.stop());
  return {
    copies: (pairs: string) => daemon.until(async () => (await to.pairs()) === pairs),
    says: (line: RegExp) => until(() => line.test(daemon.log)).catch(() => assert.fail(daemon.log)),
  };
}

const numbered = (count: number, value: string): string[] =>
  Array.from({ length: count }, (_, at) => `k${1000 + at}=${value}`);

test("a comparison writes only what differs, and counts or prunes extra keys", async (t) => {
  const [from, to] = [
    await site(t, "a/1=x a/3=x a/4= b=x"),
    await site(t, "a/0=y a/1=y a/2=y a/5=y c=y"),
  ];
  assert.match(
    (await once(from, to, "--prefix=a/")).err,
    /has 3 keys that the source lacks; --prune/,
  );
  assert.equal(await to.pairs(), "a/0=y a/1=x a/2=y a/3=x a/4= a/5=y c=y");
  await once(from, to, "--prefix=a/", "--prune");
  assert.equal(await to.pairs(), "a/1=x a/3=x a/4= c=y");
  const revision = await to.revision();
  const { status, out } = await once(from, to, "--prefix=a/", "--prune");
  assert.deepEqual([status, String(out), await to.revision()], [0, "3\n", revision]);
});

test("with --prune, too, only the first value is read from the source twice", async (t) => {
  const [from, to] = [await site(t, numbered(10, "x".repeat(50_000)).join(" ")), await site(t)];
  assert.equal(String((await once(from, to, "--prune")).out), "10\n");
  assert.ok(from.relay.answerBytes < 1.05 * 550_000, `${from.relay.answerBytes} bytes`);
});

test("keys can get another prefix, or none", async (t) => {
  const [from, to] = [await site(t, "a/1=x"), await site(t)];
  await once(from, to, "--prefix=a/", "--no-dest-prefix");
  await once(from, to, "--prefix=a/", "--dest-prefix=b/", "--prune");
  await once(from, to, "--dest-prefix=old/");
  assert.equal(await to.pairs(), "1=x b/1=x old/a/1=x");
});

test("from --rev on, each revision becomes transactions of at most --max-txn-ops", async (t) => {
  const [from, to] = [await site(t, "a/0=x"), await site(t)];
  for (const txn of ["a/1=x", "a/2=x a/1 a/3=x"]) await from.write(txn);
  const mirror = start(t, from, to, "--prefix=a/", "--rev=3", "--max-txn-ops=2");
  await mirror.copies("a/2=x a/3=x");
  assert.deepEqual([await to.pairs(2), await to.pairs(3)], ["a/1=x", "a/2=x"]);
  await from.server.restart();
  await mirror.says(/differs in 1 key from before --rev/);
  assert.equal(await to.pairs(), "a/2=x a/3=x");
  await from.compact();
  const { status, err } = await runCtl(words(from, to, ["--rev=3"]));
  assert.equal(status, 1);
  assert.match(err, /Error: etcdserver: mvcc: required revision has been compacted\n$/);
});

test("pages and transactions shrink to fit large values and a destination's limits", async (t) => {
  const [from, to] = [
    await site(t, "a=1 b=1 c=1 d=1"),
    await site(t, "", { flags: ["--max-txn-ops=2"] }),
  ];
  for (const pair of [`e=${"x".repeat(400_000)}`, ...numbered(7, "x".repeat(1_400_000))])
    await from.write(pair);
  assert.equal((await once(from, to)).status, 0);
  assert.ok((await from.pairs()) === (await to.pairs()));
});

for (const [claim, flags, txn, ending] of [
  ["compares again", [], "k1005=new k1038 k1039=new", /^0 .*revisions 2 to 3; comparing again/s],
  ["prunes a key that it has copied", ["--prune"], "k1005", /^0 /],
  ["fails for a copied key that it may not prune", [], "k1005", /^1 .*again with --prune/s],
] as const) {
  test(`after a compaction during its comparison, --once ${claim}`, async (t) => {
    const [from, to] = [await site(t, numbered(40, "x").join(" ")), await site(t)];
    const held = to.relay.holdAt("k1005");
    const run = once(from, to, "--max-txn-ops=1", ...flags);
    await held;
    await from.write(txn);
    await from.compact();
    to.relay.heal();
    const { status, err } = await run;
    assert.match(`${status} ${err}`, ending);
    if (status !== 0) assert.equal((await once(from, to, "--prune")).status, 0);
    assert.equal(await to.pairs(), await from.pairs());
  });
}

test("without --prune, deletions during an outage are copied, and other keys stay", async (t) => {
  const [from, to] = [await site(t, "a=1 b=1"), await site(t, "own=1")];
  const mirror = start(t, from, to);
  await mirror.copies("a=1 b=1 own=1");
  from.relay.cut();
  await mirror.says(/waiting for the source 127/);
  for (const txn of ["a=2", "a=3"]) await from.write(txn);
  await from.compact();
  for (const txn of ["b", "b=2", "a"]) await from.write(txn);
  from.relay.heal();
  await mirror.copies("b=2 own=1");
});

for (const [options, evidence] of [
  [{}, /restored: its revision has gone back from 3 to 2/],
  [{ catchUp: true }, /restored: its revision 3 holds another write/],
  [{ bumpRevision: 1_000_000_000 }, /restored: its revision has jumped/],
  [{ newClusterId: true, bumpRevision: 100 }, /restored: its cluster id was/],
] as const) {
  test(`a source restored with ${JSON.stringify(options)} is copied, but stops --prune`, async (t) => {
    const [from, to, pruned] = [await site(t, "a=1"), await site(t), await site(t)];
    const snapshot = await from.server.snapshot();
    await from.write("a=2 b=2");
    const mirrors = [start(t, from, to), start(t, from, pruned, "--prune")];
    for (const mirror of mirrors) await mirror.copies("a=2 b=2");
    await from.server.restore(snapshot, options);
    for (const mirror of mirrors) await mirror.says(evidence);
    await from.write("c=3");
    await mirrors[0]!.copies("a=1 b=2 c=3");
    assert.equal(await pruned.pairs(), "a=2 b=2");
  });
}

test("after a restore, --prune outlasts a compaction, but not the jump of five minutes", async (t) => {
  const [from, to] = [await site(t, "a=1"), await site(t)];
  await from.server.restore(await from.server.snapshot(), { bumpRevision: 1e12 });
  const mirror = start(t, from, to, "--prune");
  await mirror.copies("a=1");
  from.relay.cut();
  for (const txn of ["a=2", "a=3"]) await from.write(txn);
  await from.compact();
  from.relay.heal();
  await mirror.copies("a=3");
  const snapshot = await from.server.snapshot();
  await from.write("b=1");
  await mirror.copies("a=3 b=1");
  await from.server.restore(snapshot, { bumpRevision: 5 * 60 * 200_000 });
  await mirror.says(/restored: its revision has jumped/);
  assert.equal(await to.pairs(), "a=3 b=1");
});

for (const [name, laterWrites] of [
  ["is noticed", 0],
  ["has caught up, and goes unnoticed", 10],
] as const) {
  test(`--rev skips only old keys after a restore of the source that ${name}`, async (t) => {
    const [from, to] = [await site(t, "a/new=1 a/old=1"), await site(t, "a/new=1 a/old=own")];
    const snapshot = await from.server.snapshot();
    for (let count = 0; count < 5; count++) await from.write("b=1");
    const mirror = start(t, from, to, "--prefix=a/", "--rev=8");
    await from.write("a/mark=1");
    await mirror.copies("a/mark=1 a/new=1 a/old=own");
    await from.write("a/mark");
    await mirror.copies("a/new=1 a/old=own");
    from.relay.cut();
    await from.server.restore(snapshot);
    await from.write("a/new=2");
    for (let count = 0; count < laterWrites; count++) await from.write("b=2");
    if (laterWrites > 0) await from.compact();
    from.relay.heal();
    await mirror.copies("a/new=2 a/old=own");
    await mirror.says(/differs in 1 key from before --rev/);
  });
}

test("nothing is pruned from a source that is empty, or has only skipped keys", async (t) => {
  const [from, to] = [await site(t), await site(t)];
  assert.equal((await once(from, to, "--prune")).status, 0);
  await to.write("a=1");
  assert.match((await once(from, to, "--prune")).err, /Error: the source is empty/);
  await from.writeLeased("lock=1");
  assert.equal((await once(from, to, "--prune")).status, 3);
  assert.equal(await to.pairs(), "a=1");
});

test("only a mirror of policies prunes the policies of the destination", async (t) => {
  const [p, q] = ["p", "q"].map(
    (name) => `quord-policies/${name}={"version":1,"prefix":"z","maxKeys":1}`,
  );
  const [from, to] = [await site(t, `a=1 ${p}`), await site(t, q)];
  assert.match((await once(from, to, "--prune")).err, /policies are not pruned/);
  assert.equal(await to.pairs(), `a=1 ${p} ${q}`);
  await once(from, to, "--prune", "--prefix=quord-policies/");
  assert.equal(await to.pairs(), `a=1 ${p}`);
});

const INTERRUPTIONS: Record<string, (from: Site, to: Site) => Promise<unknown>> = {
  "a restart of the source": (from) => from.server.restart(),
  "a restart of the destination": (_, to) => to.server.restart(),
  "a cut with a compaction": async (from) => {
    from.relay.cut();
    for (const txn of ["mark=2", "mark=3"]) await from.write(txn);
    await from.compact();
    from.relay.heal();
  },
  "a restore of the source": async (from, to) => {
    const snapshot = await from.server.snapshot();
    await from.write("mark=2");
    await until(async () => (await to.pairs()).endsWith("mark=2"));
    from.relay.cut();
    await from.server.restore(snapshot);
  },
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`what clients wrote or deleted on the copy outlasts ${name}`, async (t) => {
    const [from, to] = [await site(t, "a=1"), await site(t, "x/a=1 y/a=1")];
    await from.write("b=1 c=1 d=1");
    const both = (pairs: string): string =>
      ["x/", "y/"].flatMap((prefix) => pairs.split(" ").map((pair) => prefix + pair)).join(" ");
    const whole = start(t, from, to, "--dest-prefix=x/");
    start(t, from, to, "--dest-prefix=y/", "--rev=3");
    await whole.copies(both("a=1 b=1 c=1 d=1"));
    await from.write("d e=1");
    await whole.copies(both("a=1 b=1 c=1 e=1"));
    await to.write(both("a=own b=own c d=own e=own mark=own"));
    await interrupt(from, to);
    await from.write("mark=last");
    from.relay.heal();
    await whole.says(/differs in 4 keys that the source has not changed/);
    await from.write("z=1");
    await whole.copies(both("a=own b=own d=own e=own mark=last z=1"));
  });
}

test("a first copy that is interrupted writes no key twice", async (t) => {
  const pairs = numbered(40, "x");
  const [from, to] = [await site(t, pairs.join(" ")), await site(t)];
  const held = to.relay.holdAt("k1020");
  const run = once(from, to, "--max-txn-ops=1");
  await held;
  await to.write("k1000=own k1001");
  await from.write("k1002=new");
  to.relay.abandon();
  assert.equal(String((await run).out), "40\n");
  assert.equal(await to.pairs(), ["k1000=own k1002=new", ...pairs.slice(3)].join(" "));
});

test("changes that a comparison has read after a compaction are not written again", async (t) => {
  const [from, to] = [await site(t, numbered(40, "x").join(" ")), await site(t)];
  const held = to.relay.holdAt("k1001");
  const mirror = start(t, from, to, "--max-txn-ops=1");
  await held;
  for (const txn of ["k1000=1 k1039=1", "k1039", "k1039=2"]) await from.write(txn);
  await from.compact();
  to.relay.heal();
  await mirror.copies(await from.pairs());
  await from.write("z=1");
  await mirror.copies(await from.pairs());
  // The empty store, 40 keys, k1000 and z each have one revision.
  assert.equal(await to.revision(), 43);
});

test("a revision that is interrupted deletes no key twice", async (t) => {
  const [from, to] = [await site(t, "a=1 second=1"), await site(t)];
  const mirror = start(t, from, to, "--max-txn-ops=1");
  await mirror.copies("a=1 second=1");
  await Promise.all([to.relay.holdAt("second"), from.write("a second")]);
  await to.write("a=own");
  to.relay.abandon();
  await mirror.says(/following the source/);
  await from.write("z=1");
  await mirror.copies("a=own z=1");
});

for (const [history, txns, rest] of [
  ["idle", [], "a=own b c=own new"],
  ["busy", ["y=1", "y=2", "y"], "a=own b c=own new=own"],
  ["compacted", [], "a=own b=own c=own new=own"],
] as const) {
  test(`a write whose answer is lost is not repeated if the destination is ${history}`, async (t) => {
    const [from, to] = [await site(t, "a=1 b=1 c=1"), await site(t)];
    const mirror = start(t, from, to);
    await mirror.copies("a=1 b=1 c=1");
    for (const txn of txns) await to.write(txn);
    await Promise.all([to.relay.holdAt("unanswered"), from.write("a=unanswered b=2 c new=2")]);
    const deliver = to.relay.abandon();
    to.relay.cut();
    deliver();
    await mirror.copies("a=unanswered b=2 new=2");
    await to.write(rest);
    if (history === "compacted") await to.compact();
    const own = await to.pairs();
    to.relay.heal();
    await mirror.says(/following the source/);
    await from.write("z=1");
    await mirror.copies(`${own} z=1`);
  });
}

test("a write that is lost is repeated, also over a client's earlier value", async (t) => {
  const [from, to] = [await site(t, "a=1 b=1"), await site(t)];
  const mirror = start(t, from, to);
  await mirror.copies("a=1 b=1");
  await to.write("a=own b=own");
  await Promise.all([to.relay.holdAt("unanswered"), from.write("a=unanswered b c=2")]);
  to.relay.abandon();
  await mirror.copies("a=unanswered c=2");
});

/** Lets a put of `a` reach the destination after the mirror has written `a=2`. */
async function deliverLate(t: TestContext, ...flags: string[]) {
  const [from, to] = [await site(t, "a=1"), await site(t)];
  const mirror = start(t, from, to, ...flags);
  await mirror.copies("a=1");
  await Promise.all([to.relay.holdAt("delayed"), from.write("a=delayed")]);
  const deliver = to.relay.abandon();
  await from.write("a=2");
  await mirror.copies("a=2");
  const applied = async () => (await to.rpc.call(maintenance.status, {})).raftAppliedIndex;
  const [index, revision] = [await applied(), await to.revision()];
  deliver();
  await until(async () => (await applied()) > index);
  return { mirror, writes: (await to.revision()) - revision };
}

test("a write that arrives after later ones changes nothing", async (t) => {
  assert.equal((await deliverLate(t)).writes, 0);
});

test("with --prune, a write that arrives after later ones is undone", async (t) => {
  const { mirror } = await deliverLate(t, "--prune");
  await mirror.says(/another write has reached the copy/);
  await mirror.copies("a=2");
});

test("a value that fits into a put, but not into a transaction, is copied", async (t) => {
  const pair = `${"k".repeat(500)}=${"x".repeat(1_200)}`;
  const [from, to] = [
    await site(t, pair),
    await site(t, "", { flags: ["--max-request-bytes=2000"] }),
  ];
  await once(from, to);
  assert.equal(await to.pairs(), pair);
});

test("a comparison neither copies, overwrites nor prunes a key that has a lease", async (t) => {
  const [from, to] = [await site(t, "a=1 leader=none"), await site(t)];
  await from.writeLeased("lock=theirs");
  await to.writeLeased("leader=own session=own");
  const { err } = await once(from, to, "--prune");
  assert.match(err, /left "leader" alone: it has a lease.*left out 1 key with a lease/s);
  assert.equal(await to.pairs(), "a=1 leader=own session=own");
  await once(from, to, "--prune", "--skip-leased=false");
  assert.equal(await to.pairs(), "a=1 leader=none lock=theirs");
});

test("under the name etcdctl, a running mirror copies keys that have a lease", async (t) => {
  const [from, to] = [await site(t), await site(t)];
  await from.writeLeased("lock=1");
  const daemon = new Daemon(underName("etcdctl", ctlProgram("quord")), words(from, to, []));
  t.after(() => daemon.stop());
  await daemon.until(async () => (await to.pairs()) === "lock=1");
});

test("a key that gains a lease leaves the copy, and own locks stay", async (t) => {
  const [from, to] = [await site(t, "a=1 b=1"), await site(t)];
  await from.writeLeased("c=1 lock=theirs");
  await to.writeLeased("lock=own");
  const mirror = start(t, from, to, "--prune");
  await mirror.copies("a=1 b=1 lock=own");
  await from.writeLeased("a=2 d=2 lock=again");
  await from.write("lock c=2");
  await mirror.copies("b=1 c=2 lock=own");
  await to.write("b stray=1");
  await mirror.copies("b=1 c=2 lock=own");
});

for (const flags of [[], ["--prune"], ["--max-txn-ops=3"]]) {
  test(`a running mirror spares a key with a lease in the copy: [${flags.join()}]`, async (t) => {
    const [from, to] = [await site(t, "a=1 gone=1"), await site(t)];
    const mirror = start(t, from, to, ...flags);
    await mirror.copies("a=1 gone=1");
    await to.writeLeased("gone=own lock=own");
    await from.write("a=2");
    await mirror.copies("a=2 gone=own lock=own");
    await from.write("a=3 gone lock=theirs");
    await mirror.copies("a=3 gone=own lock=own");
    await mirror.says(/left "lock" alone/);
    if (flags[0] !== "--prune") return;
    await to.write("lock");
    await mirror.copies("a=3 gone=own lock=theirs");
  });
}

test("a user who may only write keeps a copy, and is told that it goes unchecked", async (t) => {
  const users = {
    root: "pw",
    reader: { password: "pw", read: ["a/"] },
    writer: { password: "pw" },
  };
  const [from, to] = [await site(t, "a/1=x", { users }), await site(t, "", { users })];
  const perm = { ...prefixRange(textToBytes("a/")), permType: api.PERMISSION_TYPE.WRITE };
  await to.rpc.call(auth.roleGrantPermission, { name: "writer", perm });
  const snapshot = await to.server.snapshot();
  const flags = ["--prefix=a/", "--user=reader:pw", "--dest-user=writer:pw"];
  const mirror = start(t, from, to, ...flags);
  await mirror.copies("a/1=x");
  await from.write("a/1 a/2=x");
  await mirror.copies("a/2=x");
  // The mirror sends this only when it has the answer to the write before.
  await from.write("a/3=x");
  await mirror.copies("a/2=x a/3=x");
  await to.server.restore(snapshot);
  await mirror.says(/cannot be read, and may differ/);
  assert.doesNotMatch(await to.pairs(), /a\/2/);
  await once(from, to, ...flags);
  assert.equal(await to.pairs(), "a/2=x a/3=x");
  assert.match((await once(from, to, ...flags, "--prune")).err, /--prune has to read/);
  assert.match(
    (await once(from, to, ...flags, "--dest-prefix=b/")).err,
    /destination has refused a call\n.*permission denied/,
  );
  assert.equal((await once(from, to, ...flags, "--dest-user=writer:wrong")).status, 2);
});

test("a range is not mirrored into itself, but into a cluster with the same id and keys", async (t) => {
  const [from, twin] = [await site(t, "a/1=x"), await site(t, "a/1=y")];
  const alias = { ...from, relay: await Relay.to(Number(new URL(from.server.endpoints[0]!).port)) };
  t.after(() => alias.relay.close());
  for (const to of [from, alias]) {
    assert.match((await once(from, to, "--dest-prefix=b/")).err, /a range into itself/);
    assert.match(
      (await once(from, to, "--prefix=a/", "--no-dest-prefix", "--prune")).err,
      /the source's own keys/,
    );
  }
  const idOf = async ({ rpc }: Site) => (await rpc.call(kv.range, ALL)).header.clusterId;
  assert.equal(await idOf(from), await idOf(twin));
  await once(from, twin);
  assert.deepEqual([await from.pairs(), await twin.pairs()], ["a/1=x", "a/1=x"]);
});

test("a mirror waits for a leader to sign in, and uses the members that have one", async (t) => {
  await using three = await cluster(3, { users: { root: "pw" } });
  const all = three.endpoints.join();
  const ctl = [`--endpoints=${three.endpoints[1]}`, "--user=root:pw", ...PATIENT];
  await runCtl([...ctl, "put", "a", "1"]);
  await three.partition(...three.members.map((member) => [member]));
  const flags = ["--user=root:pw", "--dest-user=root:pw", "--prefix=a", "--dest-prefix=b"];
  const mirror = new Daemon(ctlProgram("quord"), [
    "make-mirror",
    `--endpoints=${all}`,
    ...flags,
    all,
  ]);
  t.after(() => mirror.stop());
  await mirror.until(() => /waiting for the .*no leader/.test(mirror.log));
  await three.partition([three.members[0]!]);
  await mirror.until(async () => String((await runCtl([...ctl, "get", "b"])).out) === "b\n1\n");
});

// Where etcdctl refuses a line, too, the text is etcdctl's.
test("a mirror that cannot work ends with a reason", async () => {
  const refusals: readonly (readonly [argv: string[], error: string])[] = [
    [[], "make-mirror takes one destination argument"],
    [["a", "b"], "make-mirror takes one destination argument"],
    [
      ["127.0.0.1:1", "--dest-prefix=a", "--no-dest-prefix"],
      "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
    ],
    [["127.0.0.1:1,"], "the destination has an empty endpoint"],
    [
      ["127.0.0.1:1", "--rev=2", "--once"],
      "--prune and --once compare all keys, so they do not go with --rev",
    ],
    [["127.0.0.1:1", "--dest-cert=c"], "KeyFile and CertFile must both be present[key: , cert: c]"],
    [["127.0.0.1:1", "--dest-cacert=/no/file"], "open /no/file: no such file or directory"],
  ];
  for (const [argv, error] of refusals) {
    const run = await runCtl(["make-mirror", ...argv]);
    assert.deepEqual([run.status, run.err], [128, `Error: ${error}\n`]);
  }
});
