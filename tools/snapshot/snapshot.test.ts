import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { ctlProgram, ROOT } from "../../test/lib/binaries.ts";
import { freePort, run, startMember } from "../../test/lib/processes.ts";

test("the build has made the snapshot of the tools", () => {
  assert.ok(existsSync(join(ROOT, "dist/snapshot/tools.blob")), "npm run build says why not");
});

test("the snapshot holds no key or certificate of its warm-up", () => {
  const blob = readFileSync(join(ROOT, "dist/snapshot/tools.blob"), "latin1");
  assert.equal(/-----BEGIN [A-Z ]+-----\n[\w+/]{64}/.exec(blob)?.[0], undefined);
  // In DER, a private key on P-256 has its version, and then 32 bytes (RFC 5915 §3).
  assert.equal(blob.indexOf("\x30\x6b\x02\x01\x01\x04\x20"), -1);
});

test("a tool from the snapshot has timers that fire, and its own clock and time zone", async () => {
  const args = [`--endpoints=127.0.0.1:${await freePort()}`, "--command-timeout=1s", "get", "key"];
  const before = Date.now();
  const { stderr } = spawnSync(join(ROOT, "bin/quordctl"), args, {
    env: { ...process.env, TZ: "Asia/Kolkata" },
    encoding: "utf8",
    timeout: 60_000,
  });
  assert.match(stderr, /Error: context deadline exceeded\n$/);
  const { ts } = JSON.parse(stderr.split("\n")[0]!) as { ts: string };
  assert.match(ts, /\+0530$/);
  assert.ok(Date.parse(ts) >= before, ts);
});

test("timers fire also when a busy machine delays the start by seconds", {
  skip: process.platform !== "linux",
}, async () => {
  const args = [
    `--endpoints=127.0.0.1:${await freePort()}`,
    "--command-timeout=50ms",
    "get",
    "key",
  ];
  const child = spawn(join(ROOT, "bin/quordctl"), args);
  const stderr = text(child.stderr);
  // The moment at which Node has threads, and so has started its clock, but has not yet read the
  // snapshot.
  const isEarly = (): boolean =>
    /State:\t[^Z].*Threads:\t[12]\n/s.test(readFileSync(`/proc/${child.pid}/status`, "utf8"));
  while (isEarly());
  child.kill("SIGSTOP");
  await sleep(5000);
  child.kill("SIGCONT");
  assert.match(await stderr, /Error: context deadline exceeded\n$/);
});

test("a command under `quordctl lock` inherits none of the launcher's settings", async (t) => {
  const member = await startMember("quord");
  t.after(() => member.kill());
  const words = ["--endpoints", member.endpoint, "lock", "env", "env"];
  const { stdout } = await run("env", ["-u", "GLIBC_TUNABLES", ctlProgram("quord"), ...words]);
  assert.deepEqual(stdout.match(/^(ETCD_LOCK_KEY|GLIBC_TUNABLES|QUORD_TUNED)/gm), [
    "ETCD_LOCK_KEY",
  ]);
});

test("the console, which is a server, does not get the snapshot's seed for hash tables", () => {
  const keepsSeed = (...args: string[]): boolean => {
    const trace = spawnSync("sh", ["-x", join(ROOT, "bin/quordctl"), ...args, "--help"]).stderr;
    return /exec .*--no-rehash-snapshot/.test(`${trace}`);
  };
  assert.deepEqual(
    [keepsSeed("get"), keepsSeed("console"), keepsSeed("--user=a", "console")],
    [true, false, false],
  );
});
