import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { connect as dial } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { freePort, type Member, startMember } from "../../../test/lib/processes.ts";
import { eventually, until } from "../../../test/lib/until.ts";
import { connect } from "../../client/sdk/index.ts";
import { sleep } from "../../common/timers/index.ts";

const FILES_MAX = 300;
/** Long enough for the member to read its limits, and to measure its memory. */
const POLL_MS = 1500;

async function start(t: TestContext, ...flags: string[]): Promise<Member> {
  const member = await startMember("quord", {
    flags: ["--memory-limit-bytes=2000000000", ...flags],
  });
  t.after(() => member.kill());
  return member;
}

async function limitFiles({ pid }: Member, count: number): Promise<void> {
  execFileSync("prlimit", [`--pid=${pid}`, `--nofile=${count}:`]);
  await sleep(POLL_MS);
}

/** Opens more connections than fit. Returns a function that closes them. */
async function leak(port: number): Promise<() => void> {
  const sockets = Array.from({ length: FILES_MAX }, () => dial(port, "127.0.0.1").unref());
  for (const socket of sockets) socket.on("error", () => {}).resume();
  await until(() => sockets.some(({ destroyed }) => destroyed));
  return () => sockets.forEach((socket) => socket.destroy());
}

test("with leaked connections on all ports, a member still cuts its WAL (etcd issue 2928)", async (t) => {
  const metrics = await freePort();
  const metricsFlag = `--listen-metrics-urls=http://127.0.0.1:${metrics}`;
  const member = await start(t, metricsFlag, "--raft-read-timeout=10m");
  await using client = connect({ endpoints: member.endpoint });
  await client.put("key", "");
  await limitFiles(member, FILES_MAX);
  const leaks = [await leak(member.ports.client)];
  assert.ok((await fetch(`http://127.0.0.1:${metrics}/metrics`)).ok);
  leaks.push(await leak(metrics));
  assert.ok((await fetch(`http://127.0.0.1:${member.ports.peer}/version`)).ok);
  leaks.push(await leak(member.ports.peer));
  const hasCut = (): boolean =>
    readdirSync(join(member.dir, "member/wal")).some((name) => /^0+1-/.test(name));
  while (!hasCut()) await client.put("key", new Uint8Array(1_000_000));
  assert.match(member.log(), /too many connections for the limit of 300 open files/);
  for (const close of leaks) close();
  await eventually(() => fetch(`http://${member.endpoint}/version`));
});

test("a member that cannot open any file for a while goes on", async (t) => {
  const member = await start(t);
  await using client = connect({ endpoints: member.endpoint });
  await client.put("key", "before");
  await limitFiles(member, 3);
  await client.put("key", "after");
  assert.ok(member.alive(), member.log());
});
