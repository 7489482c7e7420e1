import assert from "node:assert/strict";
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import { op, TimeoutError, watchConfig } from "../../src/sdk/index.ts";
import { freshDir } from "../lib/processes.ts";
import { until } from "../lib/until.ts";
import { clientOf, Line, oneMember } from "./stage.ts";

const member = await oneMember();
const Pool = z
  .object({ min: z.number(), max: z.number() })
  .refine(({ min, max }) => min <= max, "min > max");
const Settings = z.object({ name: z.string().default("none"), pool: Pool });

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
  await client.put("app/pool", "{}");
  await config.sync();
  assert.deepEqual([config.value.pool, config.revision], [{ min: 5, max: 9 }, revision]);
  await client
    .txn()
    .do(op.delete("app/pool"), op.put("app/pool/min", "3"), op.put("app/name", "plain text"))
    .commit();
  await config.sync();
  assert.deepEqual(told, [
    "none 5 9",
    "min > max",
    "a key has both a value and keys below it",
    "plain text 3 3",
  ]);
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
  const [direct, line] = [clientOf(t, member), await Line.to(t, member)];
  const cacheFile = join(freshDir(), "new", "config.json");
  await direct.put("n", "1");
  await (await watchConfig(direct, "n", z.number(), { cacheFile })).close();
  assert.equal(statSync(cacheFile).mode & 0o777, 0o600);
  line.cut();
  const far = clientOf(t, line);
  await assert.rejects(watchConfig(far, "n", z.number(), { timeoutMs: 50 }), TimeoutError);
  const config = await watchConfig(far, "n", z.number(), { cacheFile, timeoutMs: 50 });
  assert.deepEqual([config.value, config.isCached], [1, true]);
  for (const next of [2, 3]) {
    line.cut();
    await direct.put("n", `${next}`);
    await direct.compact((await direct.put("elsewhere", "")).revision);
    assert.equal(config.value, next - 1);
    line.heal();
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
    ['{"version":2}', /version 2/],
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
