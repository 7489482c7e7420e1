import assert from "node:assert/strict";
import { test } from "node:test";
import { actAsWindows } from "../../../common/system/testkit.ts";
import { variablesOf } from "../../../wire/key-files/index.ts";
import { launchOf } from "./launch.ts";

test("only on Windows, a key replaces a variable in any case, and no password stays", (t) => {
  t.mock.property(process, "env", { DB_HOST: "old", Etcdctl_Password: "secret" });
  const names = () => Object.keys(launchOf(["app"], new Map([["db_host", "new"]])).env);
  assert.deepEqual(names(), ["DB_HOST", "Etcdctl_Password", "db_host"]);
  actAsWindows(t);
  assert.deepEqual(names(), ["db_host"]);
});

test("a key must not choose the shell of Windows, unless that is allowed", () => {
  const entries = [{ name: Buffer.from("comspec"), value: Buffer.from("other.exe") }];
  assert.throws(() => variablesOf(entries, { isForWindows: true }), /would set COMSPEC/);
  assert.equal(variablesOf(entries, { isForWindows: true, allowed: ["COMSPEC"] }).length, 1);
  assert.equal(variablesOf(entries).length, 1);
});
