/** What the operator reads when a member meets a damaged file. */
import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KV } from "../../../test/lib/api.ts";
import { ctlProgram, utlProgram } from "../../../test/lib/binaries.ts";
import { Cluster } from "../../../test/lib/cluster/cluster.ts";
import type { ClusterNode } from "../../../test/lib/cluster/node.ts";
import { Daemon } from "../../../test/lib/daemon.ts";
import { Client } from "../../../test/lib/grpc.ts";
import {
  freshDir,
  type Member,
  run,
  spawnMember,
  startMember,
} from "../../../test/lib/processes.ts";
import { eventually, until } from "../../../test/lib/until.ts";

const KEY = "the-only-key";
const base64 = (text: string): string => Buffer.from(text).toString("base64");

function post({ endpoint }: Member, path: string, request: object): Promise<unknown> {
  const init = { method: "POST", body: JSON.stringify(request) };
  return fetch(`http://${endpoint}/v3/kv/${path}`, init).then((response) => response.text());
}

/** A stopped member. Its first key is far from the pages that a start reads last. */
async function filledMember(): Promise<Member> {
  const member = await startMember("quord");
  await post(member, "put", { key: base64(KEY), value: base64("value") });
  for (let i = 0; i < 8; i++)
    await post(member, "put", { key: base64(`k${i}`), value: base64("v".repeat(1_000_000)) });
  await member.stop();
  return member;
}

/** Flips a bit in the length of the key, in each copy of its record. */
function damage(path: string): void {
  const bytes = readFileSync(path);
  for (let at = bytes.indexOf(KEY); at >= 0; at = bytes.indexOf(KEY, at + 1)) bytes[at - 1]! ^= 64;
  writeFileSync(path, bytes, { flag: "r+" });
}

async function assertEndsNaming(member: Member, path: string): Promise<void> {
  assert.equal((await member.exited).code, 1);
  const last = member.log().trim().split("\n").at(-1)!;
  assert.ok(last.includes(`${path} is damaged: `) && last.includes("member replace"), last);
}

test("a start names the damaged page file, and the damaged segment of the log", async () => {
  const { dir, ports } = await filledMember();
  for (const file of ["snap/db", "wal/0000000000000000-0000000000000000.wal"]) {
    const path = join(dir, "member", file);
    damage(path);
    await assertEndsNaming(await spawnMember("quord", { dir, ports }), path);
  }
});

/** Waits until the process reports damage, and returns its page `/readyz`. */
async function reportOf({ endpoint }: { readonly endpoint: string }): Promise<string> {
  return eventually(async () => {
    const response = await fetch(`http://${endpoint}/readyz`);
    const text = await response.text();
    assert.ok(response.status === 503 && text.includes(" is damaged: "), text);
    return text;
  });
}

test("a running member that meets damage ends its calls, and reports it, also after a restart", async () => {
  const { dir, ports, endpoint } = await filledMember();
  const member = await startMember("quord", { dir, ports, flags: ["--backend-cache-bytes=1"] });
  const page = (name: string) => fetch(`http://${endpoint}/${name}`);
  const body = JSON.stringify({ create_request: { key: base64(KEY) } });
  const watch = await fetch(`http://${endpoint}/v3/watch`, { method: "POST", body });
  const path = join(dir, "member/snap/db");
  damage(path);
  const client = new Client(endpoint);
  const all = { key: Buffer.from("\0"), rangeEnd: Buffer.from("\0") };
  await assert.rejects(client.call(KV.method.range, all), /UNAVAILABLE/);
  client.close();
  await assert.rejects(watch.text());
  const report = await reportOf(member);
  for (const text of [report, member.log(), await (await page("health")).text()]) {
    assert.match(text, new RegExp(`${path} is damaged: .*member replace`));
  }
  assert.equal((await page("livez")).status, 200);
  assert.match(
    await (await page("metrics")).text(),
    /^quord_member_damaged\{part="database".* 1$/m,
  );
  const doctor = await run(ctlProgram("quord"), [`--endpoints=${endpoint}`, "doctor"]);
  assert.match(doctor.stdout, new RegExp(`CRITICAL .* has damaged data\\s+${path}`));
  assert.equal((await member.stop()).signal, "SIGTERM");
  const again = await spawnMember("quord", { dir, ports });
  assert.equal(await reportOf(again), report);
  await again.stop();
});

test("an older copy of a directory stops, and the command that it names replaces it", async (t) => {
  const cluster = await Cluster.start({ programs: ["quord", "quord", "quord"] });
  t.after(() => cluster.stop());
  const [leader, , node] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const ctl = (...args: string[]): string[] => [`--endpoints=${leader.endpoint}`, ...args];
  await node.stop();
  const copy = `${node.dir}-copy`;
  cpSync(node.dir, copy, { recursive: true });
  node.start("quord");
  await node.serving();
  await cluster.lead(leader);
  await node.client.call(KV.method.put, { key: Buffer.from(KEY) });
  await node.stop();
  node.dir = copy;
  node.start("quord");
  const [, id] = /wal is damaged: .*tocommit.*member replace (\w+)/.exec(await reportOf(node))!;
  assert.match((await run(ctlProgram("quord"), ctl("doctor"))).stdout, /m3 has damaged data/);
  await replaceMember(cluster, node, id!);
});

test("a voter that is ahead of restored ones stops, and doctor's way out saves its writes", async (t) => {
  const cluster = await Cluster.start({ programs: ["quord", "quord", "quord"] });
  t.after(() => cluster.stop());
  const [first, second, node] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const key = Buffer.from(KEY);
  for (const one of [first, second]) {
    await one.stop();
    cpSync(one.dir, `${one.dir}-copy`, { recursive: true });
    one.start("quord");
    await cluster.serving();
  }
  // With a page file that ends beyond the others' logs, no comparison of states comes first.
  for (let i = 0; i < 20; i++) await node.client.call(KV.method.put, { key });
  await node.stop();
  await Promise.all([first.kill(), second.kill()]);
  for (const one of [first, second]) {
    one.dir += "-copy";
    one.start("quord");
  }
  await Promise.all([first.serving(), second.serving()]);
  node.start("quord");
  await reportOf(node);
  const { stdout } = await run(ctlProgram("quord"), [`--endpoints=${first.endpoint}`, "doctor"]);
  const wayOut = /only copy of newer writes.*quordutl takeover --force.*member replace (\w+)/;
  const [, id] = wayOut.exec(stdout.replace(/\s+/g, " ")) ?? assert.fail(stdout);

  const dir = join(freshDir(), "data");
  cpSync(node.dir, dir, { recursive: true });
  const takeover = await run(utlProgram("quord"), ["takeover", "--force", dir]);
  assert.equal(takeover.code, 0, takeover.stderr);
  const saved = await startMember("quord", { dir });
  t.after(() => saved.stop());
  assert.match(`${await post(saved, "range", { key: base64(KEY) })}`, /"count":"1"/);
  await replaceMember(cluster, node, id!);
  assert.deepEqual((await first.client.call(KV.method.range, { key })).kvs, []);
});

async function replaceMember(cluster: Cluster, node: ClusterNode, id: string): Promise<void> {
  const args = [`--endpoints=${cluster.nodes[0]!.endpoint}`, "member", "replace", id];
  const replace = new Daemon(ctlProgram("quord"), args);
  await replace.until(() => replace.log.includes("ETCD_INITIAL_CLUSTER_STATE"));
  await node.stop();
  node.forget();
  const initialCluster = cluster.nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  node.start("quord", { initialCluster, state: "existing" });
  await until(() => replace.log.includes("one of 3 voters"));
}

test("a damaged certificate of --peer-auto-tls is named, with the way out", async () => {
  const dir = join(freshDir(), "data");
  const flags = ["--peer-auto-tls"];
  const first = await startMember("quord", { dir, flags });
  await first.stop();
  const path = join(dir, "fixtures/peer/cert.pem");
  writeFileSync(path, "");
  const member = await spawnMember("quord", { dir, flags, ports: first.ports });
  await member.exited;
  assert.match(member.log(), new RegExp(`${path} or .* is damaged; delete both`));
});
