import assert from "node:assert/strict";
import fs, { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { openLogger } from "../../common/observe/index.ts";
import { actAsWindows, useWindowsPaths } from "../../common/system/testkit.ts";
import { listenOn } from "../../wire/sockets/bind.ts";
import { commandPath } from "../../server/process/index.ts";
import { runCommand } from "../../apps/shared/index.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { writeShims } from "./shims.ts";
import { typedCommand } from "./typed-command.ts";

test("what Windows cannot do is refused with the cause, before a file is replaced", async (t) => {
  actAsWindows(t);
  const dir = freshDir();
  const path = join(dir, "etcd");
  writeFileSync(path, "kept");
  await assert.rejects(writeShims([dir]), /through a link/);
  await assert.rejects(
    listenOn(createServer(), { kind: "unix", secure: false, path }),
    /no unix sockets/,
  );
  assert.match((await runCommand(["rm", path], { timeoutMs: 60_000 })).failure!, /process group/);
  assert.equal(readFileSync(path, "utf8"), "kept");
  assert.deepEqual(readdirSync(dir), ["etcd"]);
});

test("on Windows the log goes to an output that cannot be examined", (t) => {
  t.mock.method(fs, "fstatSync", () => assert.fail("EBADF"));
  const write = t.mock.method(fs, "writeSync", (_fd: number, bytes: Buffer) => bytes.length);
  t.mock.method(process.getBuiltinModule("node:tty"), "isatty", () => false);
  actAsWindows(t);
  openLogger({ level: "info", format: "json", outputs: ["stderr"] }).info("hello");
  assert.match(String(write.mock.calls[0]?.arguments), /^2,.*"hello"/);
});

test("the drive letter of a log is not taken for a scheme", (t) => {
  useWindowsPaths(t);
  const open = () => openLogger({ level: "info", format: "json", outputs: ["Q:/quord.log"] });
  assert.throws(open, /open Q:\/quord.log: no such file/);
});

test("npx is advised only where it finds the command without a download", (t) => {
  t.mock.method(fs, "existsSync", () => true);
  const cwd = t.mock.method(process, "cwd", () => join(commandPath("quordctl"), "../.."));
  actAsWindows(t);
  assert.equal(typedCommand("quordctl"), "npx quordctl");
  cwd.mock.mockImplementation(() => join(commandPath("quordctl"), "../../.."));
  assert.equal(typedCommand("quordctl"), "quordctl");
});
