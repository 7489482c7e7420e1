/** The programs and the client, with a real replica as their only endpoint. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterInfo } from "../../src/apps/console/api/cluster-types.ts";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { serverProgram } from "../lib/binaries.ts";
import { Daemon, freshFile } from "../lib/daemon.ts";
import { freePort, freePortPair, freshDir } from "../lib/processes.ts";
import { eventually } from "../lib/until.ts";
import { Caller } from "./console/caller.ts";
import { ConsoleProcess } from "./console/process.ts";

const at = (port: number): string => `127.0.0.1:${port}`;

const prints = (port: number, line: string, expected: RegExp): Promise<void> =>
  eventually(async () => {
    const { out, err } = await runCtl([`--endpoints=${at(port)}`, ...line.split(" ")]);
    assert.match(`${out}${err}`, expected);
  });

const shows = (port: number, path: string, expected: RegExp, init?: RequestInit): Promise<void> =>
  eventually(async () => {
    const response = await fetch(`http://${at(port)}${path}`, init);
    assert.match(`${response.status} ${await response.text()}`, expected);
  });

test("a replica serves every route and program, and stale reads when it is alone", async (t) => {
  const quord = (...args: string[]): Daemon => {
    const daemon = new Daemon(serverProgram("quord"), args);
    t.after(() => daemon.stop("SIGKILL"));
    return daemon;
  };
  const [a, d, root] = [await freePortPair(), await freePortPair(), freshDir()];
  const file = freshFile("members", `a=http://${at(a + 1)}\nd=http://${at(d + 1)} replica\n`);
  const start = (name: string): Daemon =>
    quord(`--name=${name}`, `--members-file=${file}`, `--data-dir=${root}/${name}`);
  const [voter, replica] = [start("a"), start("d")];

  await shows(d, "/readyz", /^200 /);
  await shows(d, "/v1/keys/k", /^20/, { method: "PUT", body: "one" });
  await shows(d, "/v3/kv/range", /"value":"b25l"/, { method: "POST", body: '{"key":"aw=="}' });
  await prints(d, "endpoint health", /is healthy/);
  await prints(d, "defrag", /Finished/);
  await prints(d, "doctor -w json", /"d is a replica".*Its lag is 0 writes and/);

  const [proxy, backup, agent] = [await freePort(), await freePort(), await freePort()];
  const endpoints = `--endpoints=${at(d)}`;
  const settings = { cluster: { endpoints: [at(d)] }, http: { listen: at(agent) } };
  const programs = [
    quord("grpc-proxy", "start", endpoints, `--listen-addr=${at(proxy)}`),
    quord("backup", endpoints, `--to=${freshDir()}`, `--metrics-addr=${at(backup)}`),
    quord("agent", `--config=${freshFile("agent.yaml", JSON.stringify(settings))}`),
  ];
  await prints(proxy, "put k two", /^OK/);
  await shows(backup, "/metrics", /^quord_backup_restorable 1/m);
  await shows(backup, "/metrics", /^quord_backup_following 1/m);
  await shows(agent, "/metrics", /^quord_agent_copy_age_seconds 0$/m);
  await Promise.all(programs.map((program) => program.stop("SIGKILL")));

  await replica.stop();
  await prints(a, "put k three", /^OK/);
  await shows(a, "/metrics", /^quord_replica_lag_seconds\{replica="d"\} [1-9]/m);
  const site = await ConsoleProcess.start([`--endpoints=${at(a)}`]);
  t.after(() => site.stop());
  const caller = await Caller.of(await site.link());
  await eventually(async () => {
    const info = JSON.parse((await caller.ask("GET /api/cluster")).text) as ClusterInfo;
    assert.ok(info.findings.some(({ title }) => title === "The replica d is down"));
    assert.ok(info.members[1]!.replica!.lagEntries! > 0);
  });

  await voter.stop("SIGKILL");
  start("d");
  await prints(d, "get k --consistency=s", /^k\ntwo/);
  await prints(d, "doctor -w json", /quordutl takeover/);
  start("a");
  await prints(d, "get k", /^k\nthree/);
  await shows(d, "/readyz", /^200 /);
});
