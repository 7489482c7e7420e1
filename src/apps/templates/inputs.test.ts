import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test, type TestContext } from "node:test";
import { type Fixture, startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { encodeStage, recordKeyOf, type Stage } from "../../client/rollouts/index.ts";
import { op } from "../../client/sdk/index.ts";
import { progressRecordOf } from "../../common/base/index.ts";
import { Logger } from "../../common/observe/index.ts";
import { inputsOf, type Reading, type Sources } from "./inputs.ts";
import { Machine, openStage } from "./machine-testkit.ts";
import type { TemplateOptions } from "./options.ts";

const ROOT = { user: { name: "root", password: "pw" }, timeoutMs: 60_000 };

/** Follows the inputs of one batch. `seen` has each different text that they have given. */
function follow(t: TestContext, { rpc }: Fixture, ...entries: Partial<TemplateOptions>[]) {
  const all = entries.map((entry, at) => Object.assign({ target: `/${at}`, cwd: "/" }, entry));
  const from = { client: rpc, machine: "web1" } as Sources;
  const shared = { signal: t.signal, logger: new Logger({ level: "info", sinks: [] }) };
  const seen: string[] = [];
  const inputs = inputsOf(all, from, shared, () => {
    const text = inputs.map((one) => textOf(one.read())).join(" ");
    if (text !== seen.at(-1)) seen.push(text);
  });
  const gives = (text: string) =>
    until(() => seen.at(-1) === text).catch(() => assert.equal(seen.at(-1), text));
  return { inputs, seen, gives };
}

/** The values, or `parts` while the keys change in parts, or the cause. */
function textOf(reading: Reading): string {
  if (reading.kind !== "ready")
    return reading.cause?.replace(/.* in parts.*/, "parts") ?? "waiting";
  const pairs = reading.snapshot.keys.flatMap((one) => one.pairs);
  return pairs
    .map(({ value }) => value)
    .sort()
    .join("+");
}

/** Writes what one part of a deployment would. */
function writePart({ client }: Fixture, key: string): Promise<unknown> {
  return client
    .txn()
    .do(op.put(key, "new"), op.put(progressRecordOf(key), "1"))
    .commit();
}

test("no reader of several keys gets them between two parts, also if it starts then", async (t) => {
  const db = { password: "pw", read: ["shop/db/"] };
  const { fixture } = await startFixture(t, { users: { root: "pw", db } }, ROOT);
  const keys = ["shop/db/a", "shop/db/b"];
  for (const key of keys) await fixture.client.put(key, "old");
  const group = keys.map((key) => ({ key, group: "db" }));
  const early = [
    follow(t, fixture, { prefix: "shop/", stages: true }),
    follow(t, fixture.as("db"), { prefix: "shop/db/" }),
  ];
  const grouped = follow(t, fixture.as("db"), ...group);
  const single = follow(t, fixture, { key: keys[0]! });
  for (const one of early) await one.gives("old+old");
  await grouped.gives("old old");
  await writePart(fixture, keys[0]!);
  const late = follow(t, fixture.as("db"), { prefix: "shop/db/" });
  for (const one of [...early, late]) await one.gives("parts");
  await Promise.all([grouped.gives("parts parts"), single.gives("new")]);
  await writePart(fixture, keys[1]!);
  await fixture.client.delete(progressRecordOf(keys[0]!));
  for (const one of [...early, late]) await one.gives("new+new");
  await grouped.gives("new new");
  for (const { seen } of [...early, late, grouped])
    assert.doesNotMatch(seen.join("\n"), /new.*old|old.*new/);
});

test("a user who may read only single keys learns of the parts from the stage", async (t) => {
  const keys = ["shop/a", "shop/b"];
  const narrow = { password: "pw", read: [...keys, recordKeyOf("shop/")] };
  const { fixture } = await startFixture(t, { users: { root: "pw", narrow } }, ROOT);
  for (const key of keys) await fixture.client.put(key, "old");
  const { gives } = follow(t, fixture.as("narrow"), ...keys.map((key) => ({ key })));
  await gives("old old");
  const stage: Stage = {
    name: "shop/",
    id: "s1",
    changes: keys.map((key) => ({ key, base: 1, isDelete: false })),
    valuesRevision: 1,
    parts: { kind: "confirmed", before: 1 },
    openedAt: 0,
    batches: [],
    returned: [],
    skipped: [],
    pace: { batch: "1", holdMs: 0, waitMs: 0 },
    owner: "o1",
  };
  await fixture.client.put(recordKeyOf("shop/"), encodeStage(stage));
  await writePart(fixture, keys[0]!);
  await gives("parts parts");
  await writePart(fixture, keys[1]!);
  await fixture.client.delete(recordKeyOf("shop/"));
  await gives("new new");
});

test("a stage gives its machines a whole version, although an abandoned one has left a mix", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  await fixture.client.put("shop/b", "old");
  await writePart(fixture, "shop/a");
  const { gives } = follow(
    t,
    fixture,
    { key: "shop/a", stages: true },
    { key: "shop/b", stages: true },
  );
  await gives("parts parts");
  const changes = { "shop/b": "new", [progressRecordOf("shop/a")]: null };
  await (await openStage(fixture, changes)).name("web1");
  await gives("new new");
});

test("file records and folder markers do not count for min-keys", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  await fixture.client.put("shop/a", "v");
  for (const key of ["shop/a/.quord-executable-1/", "shop/empty/"])
    await fixture.client.put(key, "");
  await follow(t, fixture, { prefix: "shop/", minKeys: 2 }).gives(
    'keys under "shop/": 1, min-keys: 2',
  );
});

test("HOSTNAME is the host's name unless the variable is set", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  await fixture.client.put("shop/a", "v");
  const { inputs, gives } = follow(t, fixture, { prefix: "shop/", env: ["HOSTNAME"] });
  await gives("v");
  const envOf = (): unknown => {
    const reading = inputs[0]!.read();
    return reading.kind === "ready" && reading.snapshot.local.env;
  };
  delete process.env["HOSTNAME"];
  assert.deepEqual(envOf(), { HOSTNAME: hostname() });
  process.env["HOSTNAME"] = "web7";
  assert.deepEqual(envOf(), { HOSTNAME: "web7" });
});

test("a machine goes back from a stage although an earlier one has left the keys half written", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  for (const key of ["shop/a", "shop/b"]) await fixture.client.put(key, "old");
  const web1 = new Machine(t, fixture);
  const reload = ["sh", "-c", "{ cat out/a out/b; echo; } >> reloads"];
  web1.start({ key: undefined, prefix: "shop/", check: undefined, reload });
  await web1.says("key");
  await writePart(fixture, "shop/a");
  const changes = { "shop/a": "next", "shop/b": "next", [progressRecordOf("shop/a")]: null };
  const stage = await openStage(fixture, changes);
  await stage.name("web1");
  await web1.says(/^staged s1/);
  await stage.giveBack("web1");
  await web1.says(/returned s1, the keys under "shop\/" are changing in parts/);
  await until(() => web1.read("reloads").endsWith("nextnext\noldold\n"));
  assert.doesNotMatch(web1.read("reloads"), /new/);
});
