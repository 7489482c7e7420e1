import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import { z } from "zod";
import { type KeySpace, op, TimeoutError, watchConfig } from "./index.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { clientOf, oldMember } from "../../../test/lib/clients/fixture.ts";
import { Link } from "../../../test/lib/clients/link.ts";

const member = await oldMember();
const Pool = z
  .object({ min: z.number(), max: z.number() })
  .refine(({ min, max }) => min <= max, "min > max");
const Settings = z.object({ name: z.string().default("none"), pool: Pool });

test("folder markers are no values, but other empty keys are", async (t) => {
  const client = clientOf(t, member);
  for (const key of ["zk", "zk/", "zk/db", "zk/db/", "zk/db/password", "zk/unused/"])
    await client.put(key, "");
  const whole = { db: { password: "" } };
  const values = { zk: whole, "zk/": whole, "zk/db/password": "" };
  for (const [prefix, value] of Object.entries(values)) {
    const config = await watchConfig(client, prefix, z.unknown());
    await config.close();
    assert.deepEqual(config.value, value, prefix);
  }
});

test("the schema decides whether an empty key with a last slash is a marker", async (t) => {
  const client = clientOf(t, member);
  await client.put("paths/api/", "");
  const paths = await watchConfig(client, "paths/", z.record(z.string(), z.string()));
  const pools = await watchConfig(client, "paths/", z.record(z.string(), Pool));
  await Promise.all([paths.close(), pools.close()]);
  assert.deepEqual([paths.value, pools.value], [{ api: "" }, {}]);
});

test("a configuration takes the parts of a deployment as one change", async (t) => {
  const client = clientOf(t, member);
  const record = "parts//.quord-progress-1/";
  for (const name of ["a", "b"]) await client.put(`parts/${name}`, "old");
  const told: unknown[] = [];
  const onChange = (value: unknown) => told.push(value);
  await using config = await watchConfig(client, "parts/", z.unknown(), { onChange });
  await client.txn().do(op.put("parts/a", "new"), op.put(record, "1")).commit();
  await assert.rejects(watchConfig(client, "parts/", z.unknown()), { name: "UnavailableError" });
  await client.put("parts/b", "new");
  await client.delete(record);
  await until(() => told.length > 0);
  assert.deepEqual(told, [{ a: "new", b: "new" }]);
  assert.deepEqual(config.value, told[0]);
});

test("a configuration changes atomically, and only to valid states", async (t) => {
  const client = clientOf(t, member);
  const set = (min: number, max: number) =>
    client
      .txn()
      .do(op.put("app/pool/min", `${min}`), op.put("app/pool/max", `${max}`))
      .commit();
  await assert.rejects(
    watchConfig(client, "app/", Settings),
    /configuration app\/ is invalid: pool: /,
  );
  await set(1, 2);
  const told: string[] = [];
  const config = await watchConfig(client, "app/", Settings, {
    onChange: ({ name, pool }) => told.push(`${name} ${pool.min} ${pool.max}`),
    onReject: ({ issues }) => told.push(issues[0]!.message),
  });
  const first = config.value;
  const { revision } = await set(5, 9);
  await client.put("app/pool/max", "3");
  await config.sync();
  assert.deepEqual([config.value.pool, config.revision], [{ min: 5, max: 9 }, revision]);
  await client.txn().do(op.put("app/pool/min", "3"), op.put("app/name", "plain text")).commit();
  await config.sync();
  assert.deepEqual(told, ["none 5 9", "min > max", "plain text 3 3"]);
  assert.deepEqual(
    [first, Object.isFrozen(first.pool)],
    [{ name: "none", pool: { min: 1, max: 2 } }, true],
  );
});

test("one key may hold the whole configuration, and no key reaches a prototype", async (t) => {
  const client = clientOf(t, member);
  await client.put("wholesale/id", "12345678901234567890");
  assert.deepEqual((await watchConfig(client, "wholesale", z.unknown())).value, {
    id: "12345678901234567890",
  });
  await client.putJson("whole", { min: 1, max: 1 });
  assert.deepEqual((await watchConfig(client, "whole", Pool)).value, { min: 1, max: 1 });
  await client.put("odd/__proto__/x", "1");
  const { value } = await watchConfig(client, "odd/", z.unknown(), { values: "text" });
  assert.deepEqual([JSON.stringify(value), "x" in {}], ['{"__proto__":{"x":"1"}}', false]);
});

test("sync waits for puts and deletes that are still being checked", async (t) => {
  const client = clientOf(t, member);
  const slow = z.unknown().refine(() => sleep(20, true));
  const config = await watchConfig(client, "slow/", slow);
  for (const key of ["a", "b"]) await client.put(`slow/${key}`, "1");
  await client.delete("slow/a");
  await client.put("elsewhere", "");
  await config.sync();
  assert.deepEqual(config.value, { b: 1 });
});

test("a value in another encoding is refused, not misread", async (t) => {
  const client = clientOf(t, member);
  await client.put("latin", Buffer.from('"Grüße"', "latin1"));
  await assert.rejects(watchConfig(client, "latin", z.string()), /not in UTF-8/);
  await assert.rejects(client.getJson("latin", z.string()), /not in UTF-8/);
});

test("a program starts from its cache while the cluster is away, and catches up later", async (t) => {
  const [direct, link] = [clientOf(t, member), await Link.to(t, member)];
  const cacheFile = join(freshDir(), "new", "config.json");
  await direct.put("n", "1");
  await (await watchConfig(direct, "n", z.number(), { cacheFile })).close();
  assert.equal(statSync(cacheFile).mode & 0o777, 0o600);
  link.cut();
  const far = clientOf(t, link);
  await assert.rejects(watchConfig(far, "n", z.number(), { timeoutMs: 50 }), TimeoutError);
  const config = await watchConfig(far, "n", z.number(), { cacheFile, timeoutMs: 50 });
  assert.deepEqual([config.value, config.isCached], [1, true]);
  for (const next of [2, 3]) {
    link.cut();
    await direct.put("n", `${next}`);
    await direct.compact((await direct.put("elsewhere", "")).revision);
    assert.equal(config.value, next - 1);
    link.heal();
    await until(() => config.value === next && !config.isCached);
  }
  await config.close();
  await direct.put("n", "broken");
  assert.equal(
    (await watchConfig(direct, "n", z.number(), { cacheFile, onReject: () => {} })).value,
    3,
  );
});

test("a cache file that is unusable is reported with its cause, and not used", async (t) => {
  const client = clientOf(t, member);
  const cacheFile = join(freshDir(), "config.json");
  await client.put("m", "1");
  for (const [text, cause] of [
    ["{", /not JSON/],
    ['{"version":3}', /version 3/],
    ['{"version":2}', /fields of version 2/],
    ["null", /version undefined/],
    ['{"version":1,"prefix":"m","revision":1,"texts":"12"}', /fields of version 1/],
    ['{"version":1,"prefix":"other"}', /prefix other/],
    [
      '{"version":1,"prefix":"m","revision":1,"texts":{"":"x"}}',
      /cached configuration m is invalid/,
    ],
  ] as const) {
    writeFileSync(cacheFile, text);
    const errors: Error[] = [];
    await using config = await watchConfig(client, "m", z.number(), {
      cacheFile,
      onError: (error) => errors.push(error),
    });
    assert.equal(config.value, 1);
    assert.match(errors.join(), cause);
  }
});

test("a cache file of version 1 opens, and then belongs to its namespace", async (t) => {
  const client = clientOf(t, member);
  const errors: Error[] = [];
  const cacheFile = join(freshDir(), "config.json");
  const options = { cacheFile, onReject: () => {}, onError: (error: Error) => errors.push(error) };
  const open = (name: string) => watchConfig(client.namespace(name), "n", z.number(), options);
  writeFileSync(cacheFile, '{"version":1,"prefix":"n","revision":7,"texts":{"":"1"}}');
  const config = await open("staging/");
  assert.deepEqual([config.value, config.revision, config.isCached], [1, 7, true]);
  await client.put("staging/n", "1");
  await config.sync();
  await config.close();
  assert.equal(JSON.parse(readFileSync(cacheFile, "utf8")).version, 2);
  await assert.rejects(open("production/"), /is invalid/);
  assert.match(errors.join(), /belongs to the namespace "staging\/"/);
  await client.delete("staging/n");
  assert.equal((await open("staging/")).value, 1);
});

test("the schema decides whether a value is JSON or the text as it was typed", async (t) => {
  const client = clientOf(t, member);
  const read = async (text: string, schema: z.ZodType) => {
    await client.put("typed/a", text);
    await using config = await watchConfig(client, "typed/", z.object({ a: schema }));
    return config.value.a;
  };
  for (const text of ["1.10", "12e4567", "1e3", "123456", "007", "-0", "true", "null", '{"a": 1}'])
    assert.equal(await read(text, z.string()), text);
  assert.equal(await read("1.10", z.number()), 1.1);
  assert.equal(await read('"1"', z.string()), "1");
  assert.equal(await read("2", z.enum(["1", "2"])), "2");
  assert.equal(await read("2", z.union([z.string(), z.number()])), 2);
  assert.equal(await read("12e4567", z.unknown()), "12e4567");
  await assert.rejects(read("70000", z.number().max(9)), /a: Too big/);
  await assert.rejects(read("0", z.unknown().refine(Boolean, "is off")), /a: is off/);
  await assert.rejects(read("123", z.string().min(8)), /a: Too small/);
  await assert.rejects(read("[1]", z.array(z.string())), /a\/0: .*expected string/);
});

test("a text of digits is found within a union", async (t) => {
  const client = clientOf(t, member);
  await client.txn().do(op.put("or/db/port", "1"), op.put("or/db/pin", "2")).commit();
  const zod = z.union([
    z.object({ url: z.string() }),
    z.object({ port: z.number(), pin: z.string() }),
  ]);
  const valibot = v.union([
    v.object({ url: v.string() }),
    v.object({ port: v.number(), pin: v.string() }),
  ]);
  for (const schema of [z.object({ db: zod }), v.object({ db: valibot })])
    assert.deepEqual((await watchConfig(client, "or/", schema)).value, {
      db: { port: 1, pin: "2" },
    });
});

test("a number of 64 bits is never rounded", async (t) => {
  const client = clientOf(t, member);
  const ids = ["9007199254740993", "1234567890123456800", "9223372036854775808", `${1e18}`];
  await client.put("ids", `[${ids}]`);
  assert.deepEqual((await watchConfig(client, "ids", z.array(z.string()))).value, ids);
  assert.deepEqual(await client.getJson("ids", z.array(z.coerce.bigint())), ids.map(BigInt));
  await assert.rejects(client.getJson("ids", z.array(z.number())), /invalid: 0: [^;]*$/);
  const numbers = [2 ** 63, 1e20, 1e300, 0.1 + 0.2];
  await client.putJson("numbers", numbers);
  assert.deepEqual(await client.getJson("numbers", z.array(z.number())), numbers);
  assert.deepEqual(await (await client.get("numbers"))!.json(), numbers);
});

/** Writes the keys `0`, `1` and so on. As many puts at once could time out on a slow machine. */
async function fill(client: KeySpace, length: number, value: string): Promise<void> {
  const puts = Array.from({ length }, (_, i) => op.put(`${i}`, value));
  while (puts.length > 0) {
    const some = puts.splice(0, 100);
    await client
      .txn()
      .do(...some)
      .commit();
  }
}

test("a burst is gathered, and its good changes count even if it ends badly", async (t) => {
  const client = clientOf(t, member).namespace("burst/");
  await fill(client, 2_000, "0");
  let [checks, gate] = [0, Promise.resolve()];
  const schema = z.record(z.string(), z.number()).refine(() => gate.then(() => ++checks));
  const config = await watchConfig(client, "", schema, { onReject: () => {} });
  gate = (async () => {
    for (let i = 0; i < 100; i++) await client.put(`${i}`, i === 90 ? "bad" : "1");
  })();
  await gate;
  await config.sync();
  assert.equal(Object.values(config.value).filter(Boolean).length, 90);
  assert.ok(checks < 20, `${checks} checks`);
});

test("text reaches a string as it was typed, wherever the string is", async (t) => {
  const client = clientOf(t, member);
  const texts = { a: "1.10", b: "1e3", c: "12e4567 ", d: "123456", e: "-0" };
  for (const [name, text] of Object.entries(texts)) await client.put(`text/${name}`, text);
  for (const schema of [
    z.record(z.string(), z.coerce.string()),
    z.record(z.string(), z.string().nullish()),
    z.record(z.string(), z.union([z.array(z.string()), z.string()])),
    v.record(v.string(), v.optional(v.union([v.boolean(), v.string()]))),
    v.record(v.string(), v.pipe(v.unknown(), v.transform(String))),
  ])
    assert.deepEqual((await watchConfig<unknown>(client, "text/", schema)).value, texts);
  const mixed = z.object({ a: z.coerce.string(), b: z.number().transform(String) });
  assert.deepEqual((await watchConfig(client, "text/", mixed)).value, { a: "1.10", b: "1000" });
});

test("a value that breaks a rule of Valibot does not pass as text", async (t) => {
  const client = clientOf(t, member);
  await client.put("rule", "0");
  const schema = v.pipe(v.unknown(), v.check(Boolean, "is off"));
  await assert.rejects(watchConfig(client, "rule", schema), /is off/);
});

test("a large number of putJson reads back as a number where the schema takes both", async (t) => {
  const client = clientOf(t, member);
  const nanos = 1_798_203_230_123 * 1e6;
  await client.putJson("nanos", { free: nanos, text: nanos });
  assert.deepEqual(await client.getJson("nanos", z.looseObject({ text: z.string() })), {
    free: nanos,
    text: `${nanos}`,
  });
});

for (const [shape, keys, value] of [
  ["one large value", 1, "x".repeat(20_000)],
  ["many keys", 500, "x"],
] as const) {
  test(`a burst that ends with the deletion of ${shape} is gathered`, async (t) => {
    const client = clientOf(t, member).namespace(`${shape}/`);
    await fill(client, keys, value);
    let [checks, gate] = [0, Promise.resolve()];
    const schema = z.unknown().refine(() => gate.then(() => ++checks));
    const config = await watchConfig(client, "", schema);
    gate = (async () => {
      for (let i = 0; i < 60; i++) await client.put("0", value + i);
      await client.delete({ prefix: "" });
    })();
    await gate;
    await config.sync();
    assert.deepEqual(config.value, {});
    assert.ok(checks < 30, `${checks} checks`);
  });
}

test("a literal of digits chooses the branch of a union", async (t) => {
  const client = clientOf(t, member);
  await client.txn().do(op.put("branch/api", "2"), op.put("branch/n", "5")).commit();
  for (const schema of [
    z.union([
      z.object({ api: z.literal("1"), n: z.string() }),
      z.object({ api: z.literal("2"), n: z.number() }),
    ]),
    v.union([
      v.object({ url: v.string() }),
      v.object({ api: v.picklist(["1", "2"]), n: v.number() }),
    ]),
  ])
    assert.deepEqual((await watchConfig<unknown>(client, "branch/", schema)).value, {
      api: "2",
      n: 5,
    });
});

test("keys that overlap are reported, and the most specific one counts", async (t) => {
  const cases: [keys: Record<string, string>, value: object][] = [
    [{ db: '{"host":"a","port":1}', "db/port": "2" }, { db: { host: "a", port: 2 } }],
    [{ "": '{"db":{"host":"a","port":1}}', "db/port": "2" }, { db: { host: "a", port: 2 } }],
    [{ db: "null", "db/port": "2" }, { db: { port: 2 } }],
    [{ "db/port": "2", "/db/port": "3", "db/port/": "4" }, { db: { port: 2 } }],
  ];
  for (const [at, [keys, value]] of cases.entries()) {
    const client = clientOf(t, member).namespace(`overlap${at}/`);
    const errors: Error[] = [];
    const start = () =>
      watchConfig(client, "a/", z.unknown(), { onError: (error) => errors.push(error) });
    await using running = await start();
    for (const [name, text] of Object.entries(keys)) await client.put(`a/${name}`, text);
    await running.sync();
    await using restarted = await start();
    assert.deepEqual([running.value, restarted.value], [value, value]);
    assert.match(errors.at(-1)!.message, /a\/ has several keys for "/);
  }
});
