import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { bytesToText, isProgressRecord, textToBytes } from "../../common/base/index.ts";
import { kv, type Read } from "../core/index.ts";
import { noteOf, pairsByKey } from "../rollouts/index.ts";
import { op } from "../sdk/index.ts";
import type { Outcome, Request } from "./index.ts";
import { isComplete, startStory } from "./stories.testkit.ts";

/** The server takes two of these files in one request, and not three. */
const FLAGS = ["--max-request-bytes=8000"];
const NAMES = ["a", "b", "db/c", "db/d", "web/e"];
const textOf = (version: string): string => version.padEnd(3000, ".");

/** Each version has one file that no other has. */
const filesOf = (version: string): Map<string, Uint8Array> =>
  new Map([...NAMES, `web/${version}`].map((it) => [`shop/${it}`, textToBytes(textOf(version))]));

/** Is called with the number of each applied write of a command. It may fail the write's answer. */
type AfterWrite = (count: number, isKeyPart: boolean, request: string) => unknown;

const kill = (): never => {
  throw new Error("killed");
};

/** Calls `act` after the first part that changes keys. */
function afterFirstKeys(act: () => unknown): AfterWrite {
  let parts = 0;
  return (_, isKeyPart) => isKeyPart && ++parts === 1 && act();
}

/** The keys have the version `old`. `f1` follows the folder, and `db` a subfolder without stages. */
async function start(t: TestContext) {
  const story = await startStory(t, 0, { flags: FLAGS });
  const { client, fixture, machines } = story;
  for (const [key, value] of filesOf("old")) await client.put(key, value);
  await story.join("f1", { follows: "shop/" });
  await story.join("db", { follows: "shop/db/", takesStages: false });
  const read: Read = (request) => fixture.rpc.call(kv.range, request);
  const command = (afterWrite?: AfterWrite) => {
    const rpc = fixture.rpc.fork();
    t.after(() => rpc.close());
    const call = rpc.call.bind(rpc);
    let count = 0;
    rpc.call = async (method, request, context) => {
      const answer = await call(method, request, context);
      const { succeeded } = answer as { succeeded?: boolean };
      const { success = [] } = request as { success?: { requestPut?: { key: Uint8Array } }[] };
      const isKeyPart = success.some((it) => it.requestPut && isRecord(it.requestPut.key));
      if (succeeded) await afterWrite?.(++count, isKeyPart, JSON.stringify(request));
      return answer;
    };
    return story.command({}, rpc, "shop/");
  };
  /** Without a version, the open stage goes on. */
  const deploy = async (version?: string, afterWrite?: AfterWrite, more: Request = {}) => {
    const deployment = command(afterWrite);
    const files = version === undefined ? undefined : filesOf(version);
    const request = { files, prunes: true, inParts: true, pace: { holdMs: 200 }, ...more };
    try {
      const plan = await deployment.plan(request);
      if (!plan.isUnchanged) assert.equal(await deployment.refusalOf(plan), undefined);
      return await deployment.run(plan);
    } finally {
      deployment.close();
    }
  };
  /** Such as `old` or `new+old`, with `progress` for a progress record. */
  const versionsAt = async (prefix: string, revision = 0): Promise<string> => {
    const pairs = [...(await pairsByKey(read, { prefix }, revision))];
    const all = pairs.map(([key, { value }]) =>
      isProgressRecord(key) ? "progress" : bytesToText(value).replace(/\.+$/, ""),
    );
    return [...new Set(all)].sort().join("+");
  };
  /** The versions that a machine has had, such as `old new`. */
  const had = (name: string): string =>
    machines[name]!.files.map((it) => [...new Set(it.split(/\.+\+?/))].join("")).join(" ");
  const leftovers = async (): Promise<string[]> => [
    ...(await pairsByKey(read, { prefix: "rollout-stages/" }, 0)).keys(),
    ...(await pairsByKey(read, { prefix: "rollout-values/" }, 0)).keys(),
  ];
  const revision = async (): Promise<number> =>
    (await read({ key: Uint8Array.of(0) })).header.revision;
  return { ...story, command, deploy, read, versionsAt, had, leftovers, revision };
}

const isRecord = (key: Uint8Array): boolean => isProgressRecord(bytesToText(key));

test("a change above one transaction is refused without parts, and goes with them", async (t) => {
  const { deploy, versionsAt, had, leftovers, read } = await start(t);
  await assert.rejects(deploy("new", undefined, { inParts: false }), /needsParts/);
  assert.deepEqual(await leftovers(), []);
  const outcome = await deploy("new", undefined, { note: "4f2a" });
  assert.ok(outcome.kind === "committed" && isComplete(outcome));
  assert.equal(await versionsAt("shop/", outcome.before), "old");
  assert.equal(await versionsAt("shop/", outcome.revision), "new");
  assert.deepEqual([had("f1"), had("db"), await leftovers()], ["old new", "old new", []]);
  for (const [key, { modRevision }] of await pairsByKey(read, { prefix: "shop/" }, 0))
    assert.equal(await noteOf(read, key, modRevision), "4f2a");
});

test("a change that fits takes one transaction, although parts are allowed", async (t) => {
  const { deploy, lines } = await start(t);
  const files = filesOf("old").set("shop/a", textToBytes("1")).set("shop/b", textToBytes("2"));
  assert.ok(isComplete(await deploy("", undefined, { files })));
  assert.deepEqual(lines, ["batch f1", "committed"]);
});

test("after a kill at any write, no revision shows a mix without a record, and the same command ends the work", async (t) => {
  const { deploy, versionsAt, had, leftovers, revision } = await start(t);
  const from = await revision();
  const versions = ["old"];
  for (let outcome: Outcome | undefined; outcome === undefined;) {
    const last = versions.length;
    const version = `v${last}`;
    versions.push(version);
    outcome = await deploy(version, (count) => count === last && kill()).catch(() => undefined);
    assert.ok(isComplete(outcome ?? (await deploy(version))));
    assert.deepEqual([await versionsAt("shop/"), await leftovers()], [version, []]);
  }
  assert.ok(versions.length > 12, "the command has written many parts");
  assert.deepEqual([had("f1"), had("db")], [versions.join(" "), versions.join(" ")]);
  for (let at = await revision(); at >= from; at--)
    for (const prefix of ["shop/", "shop/db/", "shop/web/"])
      assert.match(await versionsAt(prefix, at), /^\w+$|progress/, `${prefix} at ${at}`);
});

test("a lost answer to each write changes nothing", async (t) => {
  const { deploy, versionsAt, fixture, leftovers } = await start(t);
  const sent = new Set<string>();
  const lose: AfterWrite = (_count, _isKeyPart, request) => {
    if (sent.has(request)) return;
    sent.add(request);
    throw fixture.rpc.lateError();
  };

  const outcome = await deploy("new", lose);
  assert.ok(isComplete(outcome));
  assert.deepEqual([await versionsAt("shop/"), await leftovers()], ["new", []]);
});

test("a half-stored stage cannot be continued, but aborted or replaced", async (t) => {
  const { deploy, command, leftovers, had } = await start(t);
  const stopEarly = () => assert.rejects(deploy("lost", (count) => count === 2 && kill()));
  await stopEarly();
  await assert.rejects(deploy(), /halfStored/);
  assert.deepEqual(await command().abort(), { kind: "undone", failures: [], notBack: [] });
  assert.deepEqual(await leftovers(), []);
  await stopEarly();
  assert.ok(isComplete(await deploy("new")));
  assert.deepEqual([had("f1"), await leftovers()], ["old new", []]);
});

test("a half-written stage can only be finished, even without its machines", async (t) => {
  const { deploy, command, versionsAt, machines, join, had } = await start(t);
  await assert.rejects(deploy("new", afterFirstKeys(kill)));
  assert.equal(await versionsAt("shop/"), "new+old+progress");
  await assert.rejects(deploy("other"), /halfWritten/);
  await assert.rejects(deploy(undefined, undefined, { machines: ["f1"] }), /halfWritten/);
  await assert.rejects(command().abort(), /halfWritten/);
  await machines["f1"]!.stop({ withdraw: true });
  const joined = join("late", { follows: "shop/" });
  assert.ok(isComplete(await deploy()));
  await joined;
  assert.deepEqual([await versionsAt("shop/"), had("late")], ["new", "new"]);
});

test("the machines keep their files after a forced abort, until a whole version is deployed", async (t) => {
  const { deploy, command, versionsAt, had, leftovers } = await start(t);
  await assert.rejects(deploy("new", afterFirstKeys(kill)));
  const outcome = await command().abort(undefined, undefined, { isForced: true });
  assert.deepEqual([outcome, await leftovers()], [{ kind: "abandoned" }, []]);
  assert.ok(isComplete(await deploy("next")));
  assert.deepEqual([await versionsAt("shop/"), had("f1")], ["next", "old new next"]);
});

test("a put between two parts stops the command, and is overwritten only by a continuation", async (t) => {
  for (const key of ["shop/a", "shop/web/e"])
    await t.test(key, async (inner) => {
      const { deploy, client, versionsAt } = await start(inner);
      const put = afterFirstKeys(() => client.put(key, "put"));
      await assert.rejects(deploy("new", put), { changed: "part" });
      assert.match(await versionsAt("shop/"), /progress\+put/);
      assert.ok(isComplete(await deploy()));
      assert.equal(await versionsAt("shop/"), "new");
    });
});

test("a continuation takes the lease from a key that has its new value already", async (t) => {
  const { deploy, client, versionsAt } = await start(t);
  const lease = await client.lease({ ttl: 600 });
  await client.put("shop/web/e", textOf("new"), { lease });
  await assert.rejects(deploy("new", afterFirstKeys(kill)));
  assert.ok(isComplete(await deploy()));
  await lease.revoke();
  assert.equal((await client.get("shop/web/e"))?.text, textOf("new"));
  assert.equal(await versionsAt("shop/"), "new");
});

test("a rollback between two parts ends the deployment, and reaches the machines", async (t) => {
  const { deploy, client, versionsAt, had, leftovers, revision } = await start(t);
  const before = await revision();
  const rollBack = afterFirstKeys(() => client.rollback({ prefix: "shop/" }, { to: before }));
  assert.equal((await deploy("new", rollBack)).kind, "undone");
  assert.deepEqual([await versionsAt("shop/"), await leftovers()], ["old", []]);
  assert.deepEqual([had("f1"), had("db")], ["old new old", "old"]);
});

test("the files of a revision between two parts are refused", async (t) => {
  const { deploy, read, versionsAt } = await start(t);
  const outcome = await deploy("new");
  assert.ok(outcome.kind === "committed");
  const pairs = await pairsByKey(read, { prefix: "shop/" }, outcome.revision - 1);
  const files = new Map(Array.from(pairs, ([key, { value }]) => [key, value]));
  const refusal = { kind: "mixedFiles", before: outcome.before };
  await assert.rejects(deploy("", undefined, { files }), { refusal });
  assert.equal(await versionsAt("shop/"), "new");
});

test("a failure takes the machines back, and leaves no part behind", async (t) => {
  const { deploy, versionsAt, leftovers, machines } = await start(t);
  assert.equal((await deploy("bad:f1")).kind, "undone");
  assert.deepEqual([await versionsAt("shop/"), await leftovers()], ["old", []]);
  assert.equal(machines["db"]!.files.length, 1);
});

test("a staged value that somebody writes between two parts reaches no machine", async (t) => {
  const { deploy, client, had } = await start(t);
  const forge: AfterWrite = (count) => count === 2 && client.put("rollout-values/shop/a", "forged");
  await assert.rejects(deploy("new", forge), /fileChanged/);
  assert.equal(had("f1"), "old");
});

test("a file that no part can take is refused before anything is stored", async (t) => {
  const { deploy, leftovers } = await start(t);
  const files = filesOf("new").set("shop/web/e", new Uint8Array(7900));
  const refusal = { kind: "tooLarge", key: "shop/web/e" };
  await assert.rejects(deploy("", undefined, { files }), { refusal });
  assert.deepEqual(await leftovers(), []);
});

test("a policy's maxDelete divides the deletes, and never counts a progress record", async (t) => {
  const { deploy, client, versionsAt } = await start(t);
  const setMax = (maxDelete: number) =>
    client.put("quord-policies/shop", JSON.stringify({ version: 1, prefix: "shop/", maxDelete }));
  await setMax(0);
  assert.ok(isComplete(await deploy("new", undefined, { prunes: false })));
  await setMax(2);
  const files = new Map([["shop/a", textToBytes("last")]]);
  assert.ok(isComplete(await deploy("", undefined, { files })));
  assert.equal(await versionsAt("shop/"), "last");
});

test("a machine that knows no parts is refused if it could get a mix, unless it is skipped", async (t) => {
  const { command, client } = await start(t);
  const lease = await client.lease({ ttl: 10 });
  const reportOf = (name: string, Keys: object[]) => {
    const report = JSON.stringify({ Version: 1, Files: [{ Name: "f", Keys }] });
    return op.put(`rollout-reports/${name}/1`, report, { lease });
  };
  const reports = [reportOf("one", [{ Key: "shop/a" }]), reportOf("all", [{ Prefix: "shop/" }])];
  await client
    .txn()
    .do(...reports)
    .commit();
  const request = { files: filesOf("new"), inParts: true };
  const refusal = { kind: "knowNoParts", machines: ["all"] };
  await assert.rejects(command().plan(request), { refusal });
  assert.ok((await command().plan({ ...request, skip: ["all"] })).stage.parts);
});
