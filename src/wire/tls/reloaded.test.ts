import assert from "node:assert/strict";
import { readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { Reloaded } from "./index.ts";
import type { ReloadedOptions } from "./reloaded.ts";

/** A JSON file that holds `[1]`, its value, and the levels of the lines in the log. */
function watched(more: Partial<ReloadedOptions<object>> = {}) {
  const file = join(freshDir(), "value");
  writeFileSync(file, "[1]");
  const levels: string[] = [];
  const lines = { info: () => levels.push("info"), warn: () => levels.push("warn") };
  const load = (): object => JSON.parse(readFileSync(file, "utf8"));
  return { file, levels, value: new Reloaded({ files: [file], load, lines, ...more }) };
}

test("the value is made once, and again when its file has changed", () => {
  const { file, levels, value } = watched();
  assert.equal(value.current(), value.current());
  writeFileSync(file, "[22]");
  assert.deepEqual([value.current(), levels], [[22], ["info"]]);
});

test("a wrong or missing file leaves the old value in force, with one warning each", () => {
  const { file, levels, value } = watched();
  value.current();
  writeFileSync(file, "[2");
  assert.deepEqual([value.current(), value.current()], [[1], [1]]);
  rmSync(file);
  assert.deepEqual([value.current(), value.current()], [[1], [1]]);
  writeFileSync(`${file}.new`, "[3]");
  symlinkSync(`${file}.new`, file);
  assert.deepEqual([value.current(), levels], [[3], ["warn", "warn", "info"]]);
});

test("each use throws until there has been a good value", () => {
  const { file, value } = watched();
  writeFileSync(file, "[");
  assert.throws(() => value.current());
  assert.throws(() => value.current());
  writeFileSync(file, "[2]");
  assert.deepEqual(value.current(), [2]);
});

test("a change that met an error of the system is taken up at the next use", () => {
  let loads = 0;
  const load = (): object => {
    if (++loads !== 2) return [loads];
    throw Object.assign(new Error("too many open files"), { code: "EMFILE", syscall: "open" });
  };
  const { file, value } = watched({ load });
  value.current();
  writeFileSync(file, "changed");
  assert.deepEqual([value.current(), value.current(), value.current()], [[1], [3], [3]]);
});

test("the files are not checked again within checkEveryMs", () => {
  const { file, value } = watched({ checkEveryMs: Number.POSITIVE_INFINITY });
  value.current();
  writeFileSync(file, "[22]");
  assert.deepEqual(value.current(), [1]);
});
