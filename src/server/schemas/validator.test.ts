import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { Worker } from "node:worker_threads";
import { textToBytes } from "../../common/base/index.ts";
import { Validator } from "./validator.ts";

/** This pattern takes exponential time. */
const schema = JSON.stringify({ pattern: "^(a+)+$" });
const COSTLY = `${"a".repeat(60)}!`;
const job = (...texts: string[]) => ({
  schema,
  entries: texts.map((text) => ({ name: new Uint8Array(), value: textToBytes(text) })),
});
const FITS = { kind: "checked", problems: [""], skipped: [] };
const nextThread = async (): Promise<Worker> => (await once(process, "worker"))[0];

test("a thread that is stopped or dies is replaced, and an idle one ends", async () => {
  const validator = new Validator({ checkMs: 100, idleMs: 1 });
  const problem = "its check was stopped after 100 ms of CPU time";
  assert.deepEqual(await validator.run(job(COSTLY)), { kind: "stopped", at: 0, problem });
  const dying = validator.run(job(COSTLY));
  await (await nextThread()).terminate();
  assert.deepEqual(await dying, { kind: "failed", reason: "its thread has ended" });
  const answer = validator.run(job("aa"));
  const thread = await nextThread();
  assert.deepEqual(await answer, FITS);
  thread.ref();
  await once(thread, "exit");
});

test("a thread that gives no answer is ended", async () => {
  const answer = new Validator({ checkMs: Infinity, answerMs: 20 }).run(job(COSTLY));
  const ended = once(await nextThread(), "exit");
  assert.deepEqual(await answer, { kind: "failed", reason: "its thread gave no answer for 20 ms" });
  await ended;
});

test("a check that is slow, but ends, is reported", async () => {
  const validator = new Validator({ checkMs: Infinity, idleMs: 1 });
  for (let length = 20; ; length++) {
    const answer = await validator.run(job(`${"a".repeat(length)}!`));
    assert.ok(answer.kind === "checked");
    if (answer.wasSlow) break;
  }
});

test("the time for compiling a part of the schema does not count against a value", async () => {
  const validator = new Validator({ compileMs: Infinity, answerMs: 300_000, idleMs: 1 });
  const names = Array.from({ length: 1500 }, (_, at) => [`p${at}`, { enum: [at], minimum: 1 }]);
  const db = { properties: Object.fromEntries(names) };
  const answer = await validator.run({
    schema: JSON.stringify({ properties: { db } }),
    entries: [{ name: textToBytes("db"), value: textToBytes("{}") }],
  });
  assert.deepEqual(answer.kind === "checked" ? answer.problems : answer, [""]);
});
