import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { serverProgram } from "../../../test/lib/binaries.ts";
import { endWithUs, freePort, freshDir, startMember } from "../../../test/lib/processes.ts";

test("a second signal does not cut a clean stop short", async () => {
  const member = await startMember("quord", { env: { ETCD_LOG_LEVEL: "info" } });
  process.kill(member.pid, "SIGTERM");
  process.kill(member.pid, "SIGINT");
  const { code, signal } = await member.exited;
  assert.equal(code, null);
  assert(signal === "SIGTERM" || signal === "SIGINT");
  assert.equal(member.log().match(/received signal; shutting down/g)?.length, 1);
});

test("a signal that follows the line about being ready stops the member cleanly", async () => {
  const [client, peer] = [await freePort(), await freePort()].map(
    (port) => `http://127.0.0.1:${port}`,
  );
  const urls = [
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  const child = spawn(serverProgram("quord"), urls, { cwd: freshDir() });
  endWithUs(child);
  let log = "";
  child.stderr.on("data", (chunk: Buffer) => {
    log += chunk;
    if (log.includes("ready to serve client requests")) child.kill("SIGTERM");
  });
  await once(child, "close");
  assert.match(log, /closed etcd server/);
});

const AS_FIRST = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];

/** Starts a member of two, of which the other never starts, and returns when it waits. */
async function startAlone(before: readonly string[]) {
  const [client, own, other] = [await freePort(), await freePort(), await freePort()];
  const url = (port: number) => `http://127.0.0.1:${port}`;
  const flags = [
    ["--name=m", `--data-dir=${join(freshDir(), "data")}`],
    [`--listen-client-urls=${url(client)}`, `--advertise-client-urls=${url(client)}`],
    [`--listen-peer-urls=${url(own)}`, `--initial-advertise-peer-urls=${url(own)}`],
    [`--initial-cluster=m=${url(own)},n=${url(other)}`],
  ].flat();
  const [program, ...args] = [...before, serverProgram("quord"), ...flags];
  const child = spawn(program!, args, { stdio: ["ignore", "ignore", "pipe"] });
  endWithUs(child);
  for await (const line of createInterface({ input: child.stderr })) {
    if (line.includes("became follower")) break;
  }
  child.stderr.resume();
  return child;
}

test("SIGTERM ends a member at once while it waits for others", async () => {
  const child = await startAlone([]);
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [null, "SIGTERM"]);
});

test("as process 1 of a container, the server ends with Go's status", async (t) => {
  const [program, ...args] = AS_FIRST;
  if (spawnSync(program!, [...args, "true"]).status !== 0) return t.skip("needs namespaces");
  const child = await startAlone(AS_FIRST);
  const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8");
  process.kill(Number(children), "SIGTERM");
  assert.deepEqual(await once(child, "exit"), [2, null]);
});
