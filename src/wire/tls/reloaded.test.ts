import assert from "node:assert/strict";
import fs, { promises, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { fillPool, makePipe, waitForChecks } from "../../common/files/testkit.ts";
import { Reloaded } from "./index.ts";
import type { LoadContext } from "./reloaded.ts";

/** A JSON file that holds `[1]`, its value, and the levels of the lines in the log. */
function watched() {
  const file = join(freshDir(), "value");
  writeFileSync(file, "[1]");
  const levels: string[] = [];
  const logger = { info: () => levels.push("info"), warn: () => levels.push("warn") };
  const load = ({ read }: LoadContext): object => JSON.parse(`${read(file)}`);
  return { file, levels, value: new Reloaded({ files: [file], load, logger }) };
}

test("the value is made once, and again when its file has changed", async (t) => {
  waitForChecks(t);
  const { file, levels, value } = watched();
  assert.equal(value.current(), await value.fresh());
  writeFileSync(file, "[22]");
  assert.deepEqual([await value.fresh(), levels], [[22], ["info"]]);
});

test("a wrong or missing file leaves the old value in force, with one warning each", async (t) => {
  waitForChecks(t);
  const { file, levels, value } = watched();
  value.current();
  writeFileSync(file, "[2");
  assert.deepEqual([await value.fresh(), await value.fresh()], [[1], [1]]);
  rmSync(file);
  assert.deepEqual([await value.fresh(), await value.fresh()], [[1], [1]]);
  writeFileSync(`${file}.new`, "[3]");
  symlinkSync(`${file}.new`, file);
  assert.deepEqual([await value.fresh(), levels], [[3], ["warn", "warn", "info"]]);
});

test("each use throws until there has been a good value", async (t) => {
  waitForChecks(t);
  const { file, value } = watched();
  writeFileSync(file, "[");
  assert.throws(() => value.current());
  await assert.rejects(value.fresh());
  writeFileSync(file, "[2]");
  assert.deepEqual(await value.fresh(), [2]);
});

test("a change that met an error of the system is taken up at the next use", async (t) => {
  waitForChecks(t);
  const { file, value } = watched();
  value.current();
  writeFileSync(file, "[22]");
  const tooMany = Object.assign(new Error("too many"), { code: "EMFILE", syscall: "open" });
  const open = (_path: string, _flags: string, _mode: number, done: (error: Error) => void) =>
    setImmediate(done, tooMany);
  t.mock.method(fs, "open", open, { times: 1 });
  assert.deepEqual(await value.fresh(), [1]);
  assert.deepEqual(await value.fresh(), [22]);
});

test("a file that hangs holds one thread, and its old value stays until it answers", async () => {
  const { file, levels, value } = watched();
  value.current();
  rmSync(file);
  makePipe(file);
  for (let i = 0; i < 10; i++) assert.deepEqual(await value.fresh(), [1]);
  assert.deepEqual(levels, ["warn"]);
  // The asynchronous write needs a thread of the pool, too.
  await promises.writeFile(file, "[22]");
  writeFileSync(`${file}.new`, "[22]");
  renameSync(`${file}.new`, file);
  await until(() => `${value.current()}` === "22");
});

test("the value stays while another disk holds all threads of the pool", async () => {
  const { value } = watched();
  value.current();
  await using _ = fillPool();
  assert.deepEqual(await value.fresh(), [1]);
});
