/** Real processes whose certificates, settings or log hang, because they have become named pipes. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { makePipe } from "../../../src/common/files/testkit.ts";
import { AgentProcess } from "../../lib/agent.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { type Heal, inject } from "../../lib/cluster/disk-faults.ts";
import { Pki } from "../../lib/pki.ts";
import {
  freePort,
  freshDir,
  type Member,
  run,
  spawnMember,
  startMember,
} from "../../lib/processes.ts";
import { eventually, until } from "../../lib/until.ts";

function hang(path: string): void {
  rmSync(path);
  makePipe(path);
}

async function put(endpoint: string, ...flags: readonly string[]): Promise<void> {
  const args = [`--endpoints=${endpoint}`, ...flags, "put", "k", "v"];
  await eventually(async () => assert.equal((await run(ctlProgram("quord"), args)).stdout, "OK\n"));
}

const endOf = async (member: Member): Promise<unknown> => (await member.stop()).signal;

test("a member whose certificate hangs serves with the one it has, and stops", async (t) => {
  const pki = new Pki();
  for (const name of ["server", "client"]) pki.issue(name);
  const url = `https://127.0.0.1:${await freePort()}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const member = await spawnMember("quord", { flags: [...urls, ...pki.serverFlags("server")] });
  t.after(member.kill);
  await put(url, ...pki.clientFlags("client"));
  hang(pki.path("server.crt"));
  await put(url, ...pki.clientFlags("client"));
  await until(() => member.log().includes("files cannot be read in time"));
  assert.equal(await endOf(member), "SIGTERM");
});

test("a member whose log is a full pipe serves, and stops (etcd #22326)", async (t) => {
  const pipe = makePipe();
  const reader = openSync(pipe, "r+");
  t.after(() => closeSync(reader));
  execFileSync("sh", ["-c", `dd if=/dev/zero of=${pipe} oflag=nonblock 2> /dev/null; true`]);
  const flags = [`--log-outputs=${pipe}`];
  const member = await spawnMember("quord", { flags, env: { ETCD_LOG_LEVEL: "debug" } });
  t.after(member.kill);
  await put(member.endpoint);
  assert.equal(await endOf(member), "SIGTERM");
});

test("a member whose log file hangs at its rotation serves", async (t) => {
  const file = join(freshDir(), "quord.log");
  writeFileSync(file, "\n".repeat(1_000_000));
  const rotation = ["--enable-log-rotation", '--log-rotation-config-json={"maxsize":1}'];
  const flags = [`--log-outputs=${file}`, ...rotation];
  const member = await spawnMember("quord", { flags, env: { ETCD_LOG_LEVEL: "debug" } });
  let heal: Heal | undefined;
  // A process does not end before strace lets it.
  t.after(async () => {
    await heal?.();
    await member.kill();
  });
  await member.serving();
  const record = join(freshDir(), "calls");
  const effect = "delay_enter=3600s";
  heal = await inject(member.pid, { calls: "/^rename", effect, record }).catch(() => undefined);
  if (heal === undefined) return t.skip("needs strace");
  const body = JSON.stringify({ key: btoa("k".repeat(1000)) });
  const write = async (): Promise<void> => {
    const init = { method: "POST", body, signal: AbortSignal.timeout(60_000) };
    assert.match(
      await (await fetch(`http://${member.endpoint}/v3/kv/put`, init)).text(),
      /revision/,
    );
  };
  await until(() => write().then(() => readFileSync(record, "utf8").includes("quord.log")));
  await write();
});

test("an agent whose template hangs refuses the reload, and goes on", async () => {
  const source = join(freshDir(), "source");
  writeFileSync(source, "text");
  const listen = `127.0.0.1:${await freePort()}`;
  const cluster = { endpoints: [`127.0.0.1:${await freePort()}`] };
  const templates = [{ source, target: "target", prefix: "a/" }];
  await using agent = await new AgentProcess({ cluster, http: { listen }, templates }).start();
  hang(source);
  assert.match(await agent.reload(), /failed to reload.*source: i\/o timeout/);
  assert.ok((await fetch(`http://${listen}/metrics`)).ok);
});

test("an agent whose stored copy hangs at the start follows the cluster", async (t) => {
  const member = await startMember("quord");
  t.after(member.kill);
  const stateDir = freshDir();
  makePipe(join(stateDir, "services"));
  const listen = `127.0.0.1:${await freePort()}`;
  const cluster = { endpoints: [member.endpoint] };
  await using agent = new AgentProcess({ cluster, "state-dir": stateDir, http: { listen } });
  await agent.start();
  await until(async () => (await fetch(`http://${listen}/health`)).ok);
  await agent.logs(/cannot read the cache of services.*i\/o timeout/);
});

test("an agent whose template's target hangs says so, reloads, and catches up", async (t) => {
  const member = await startMember("quord");
  t.after(member.kill);
  const [source, target] = [join(freshDir(), "source"), join(freshDir(), "target")];
  writeFileSync(source, "{{ keys.k }}");
  const set = (value: string) =>
    run(ctlProgram("quord"), [`--endpoints=${member.endpoint}`, "put", "a/k", value]);
  await set("first");
  const listen = `127.0.0.1:${await freePort()}`;
  const templates = [{ source, target, prefix: "a/" }];
  const plan = { cluster: { endpoints: [member.endpoint] }, http: { listen }, templates };
  await using agent = await new AgentProcess(plan).start();
  await agent.logs(/wrote a file/);
  const record = join(freshDir(), "calls");
  const fault = { calls: "/^rename", effect: "delay_enter=3600s", record };
  const heal = await inject(agent.pid, fault).catch(() => undefined);
  if (heal === undefined) return t.skip("needs strace");
  try {
    await set("second");
    const health = async (): Promise<string> => (await fetch(`http://${listen}/health`)).text();
    await until(async () => (await health()).includes(`${target} is failing`));
    writeFileSync(source, "new");
    assert.match(await agent.reload(), /reloaded the file/);
  } finally {
    await heal();
  }
  await until(() => readFileSync(target, "utf8") === "new");
});
