/** What clients and operators get from a real member whose disk hangs. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, test } from "node:test";
import { ctlProgram, peer } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { type Heal, hangDisk } from "../../lib/cluster/disk-faults.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { until } from "../../lib/until.ts";

const canHang = findProgram("strace") !== undefined && process.getuid?.() === 0;
const PUT = { key: "aw==", value: "dg==" };
const LOCK = { name: btoa("l") };
const LOCKS = { key: btoa("l/"), range_end: btoa("l0"), count_only: true };
/** A commit of the page file may begin to hang before the write of the log does. */
const FILE = /\/member\/(wal\/\S|snap\/db)/;
const STALLED = /disk is stalled: \w+ \S+ has not returned/;

const post = (node: ClusterNode, path: string, body: object): Promise<Response> =>
  fetch(`http://${node.endpoint}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });

const page = (node: ClusterNode, path: string): Promise<Response> =>
  fetch(`http://${node.endpoint}${path}`);

function run(program: string, args: readonly string[]): Promise<{ code: unknown; said: string }> {
  return new Promise((resolve) => {
    execFile(program, args, { timeout: 120_000 }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, said: stdout + stderr }),
    );
  });
}

describe("the leader's disk hangs under a small write", {
  skip: !canHang && "needs strace",
}, () => {
  let cluster: Cluster;
  let sick: ClusterNode;
  let heal: Heal = async () => {};
  let watch: Response;
  let waitingLock: Promise<Response>;
  let flags: string[];

  test.before(async () => {
    cluster = await Cluster.start({ programs: ["quord", "quord", "quord"] });
    sick = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== sick);
    const endpoints = [sick, ...others].map(({ endpoint }) => endpoint);
    flags = ["--endpoints", endpoints.join(), "--dial-timeout=60s", "--command-timeout=60s"];
    watch = await post(sick, "watch", { create_request: { key: PUT.key } });
    await post(sick, "lock/lock", LOCK);
    waitingLock = post(sick, "lock/lock", LOCK);
    await until(async () => /"count":"2"/.test(await (await post(sick, "kv/range", LOCKS)).text()));
    heal = await hangDisk(sick.pid);
    await post(others[0]!, "kv/put", PUT);
    await until(async () => (await post(sick, "kv/range", PUT)).status === 503);
  });

  test.after(async () => {
    await heal();
    await cluster.stop();
  });

  test("another member leads", async () => {
    await until(async () => (await cluster.leader()) !== sick);
  });

  test("writes and reads are refused as unavailable, and a watch ends so", async () => {
    for (const path of ["kv/put", "kv/range"]) {
      const answer = await post(sick, path, PUT);
      assert.equal(answer.status, 503);
      assert.match(await answer.text(), /etcdserver: disk is stalled/);
    }
    assert.match(await watch.text(), /etcdserver: disk is stalled/);
  });

  test("renewals are still forwarded", async () => {
    await post(await cluster.leader(), "lease/grant", { ID: 7, TTL: 600 });
    assert.match(await (await post(sick, "lease/keepalive", { ID: 7 })).text(), /"TTL":"600"/);
  });

  test("a lock that waited has left its key, so it ends with an open result", async () => {
    const answer = await waitingLock;
    assert.equal(answer.status, 503);
    assert.match(await answer.text(), /etcdserver: request timed out/);
  });

  test("the member is alive and not ready, and its pages and its log name the file", async () => {
    assert.equal((await page(sick, "/livez")).status, 200);
    for (const path of ["/readyz", "/health"]) {
      const answer = await page(sick, path);
      assert.equal(answer.status, 503);
      const text = await answer.text();
      for (const part of [STALLED, FILE]) assert.match(text, part);
    }
    assert.equal(await metric(sick.endpoint, "quord_disk_stalled"), 1);
    assert.ok((await metric(sick.endpoint, "quord_disk_oldest_call_seconds")) >= 1);
    const isReport = (line: string): boolean =>
      line.includes('"disk is stalled;') && FILE.test(line);
    await until(() => sick.log.split("\n").some(isReport));
  });

  test("doctor names the member and the file", async () => {
    const { code, said } = await run(ctlProgram("quord"), [...flags, "doctor"]);
    assert.notEqual(code, 0);
    assert.match(said, new RegExp(`The disk of ${sick.name} is stalled`));
    assert.match(said, FILE);
  });

  for (const [name, program] of [
    ["quordctl", ctlProgram("quord")],
    ["etcdctl", peer("etcdctl")],
  ] as const) {
    test(`${name} repeats its writes at another member`, { skip: !program }, async () => {
      // Go's client begins at a random endpoint.
      for (let put = 0; put < 8; put++) {
        const { code, said } = await run(program!, [...flags, "put", name, `${put}`]);
        assert.equal(code, 0, said);
      }
      const { said } = await run(program!, [...flags, "get", name, "-w", "fields"]);
      assert.match(said, /"Version" : 8\n/);
    });
  }

  test("the member serves again when the disk is back", async () => {
    await heal();
    await until(async () => (await page(sick, "/readyz")).ok);
    await until(async () => (await post(sick, "kv/put", PUT)).ok);
    assert.equal(await metric(sick.endpoint, "quord_disk_stalled"), 0);
  });
});
