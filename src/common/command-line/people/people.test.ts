import assert from "node:assert/strict";
import { test } from "node:test";
import { colorsOf, isPersonReading } from "./audience.ts";
import { nearestNames, suggestCommands } from "./suggestions.ts";

test("a person reads only at a terminal, under quord's names, and without a format", () => {
  const person = { out: { isTTY: true }, env: { QUORD_CALLED: "quordctl" }, hasFormat: false };
  assert.equal(isPersonReading(person), true);
  assert.equal(isPersonReading({ ...person, out: {} }), false);
  assert.equal(isPersonReading({ ...person, hasFormat: true }), false);
  for (const name of ["etcd", "etcdctl", "etcdutl", "etcd-last-release"]) {
    assert.equal(isPersonReading({ ...person, env: { QUORD_CALLED: name } }), false, name);
  }
});

test("colours need a terminal that has them, and NO_COLOR switches them off", () => {
  const red = (isTTY: boolean, env: NodeJS.ProcessEnv): string => colorsOf({ isTTY }, env).red("a");
  assert.equal(red(true, { TERM: "xterm", NO_COLOR: "" }), "\x1b[31ma\x1b[0m");
  assert.equal(red(true, { TERM: "xterm", NO_COLOR: "1" }), "a");
  assert.equal(red(true, { TERM: "dumb" }), "a");
  assert.equal(red(true, {}), "a");
  assert.equal(red(false, { TERM: "xterm" }), "a");
});

test("a mistyped command is looked for in all three programs", () => {
  assert.deepEqual(suggestCommands("quordctl", "gte"), ["quordctl get"]);
  assert.deepEqual(suggestCommands("quordctl", "dev"), ["quord dev"]);
  assert.deepEqual(suggestCommands("quord", "PUT"), ["quordctl put"]);
  assert.deepEqual(suggestCommands("quordutl", "snapshto"), ["quordutl snapshot"]);
  assert.deepEqual(suggestCommands("quordctl", "backup"), ["quord backup", "quordutl backup"]);
  assert.deepEqual(suggestCommands("quord", "frobnicate"), []);
});

test("a flag is found by its spelling, or by a part of its name", () => {
  const flags = ["data-dir", "dial-timeout", "command-timeout", "name"];
  assert.deepEqual(nearestNames("datadir", flags), ["data-dir"]);
  assert.deepEqual(nearestNames("timeout", flags), ["dial-timeout", "command-timeout"]);
  assert.deepEqual(nearestNames("a", flags), []);
});
