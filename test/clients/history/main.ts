/**
 * History through an agent and a grpc-proxy, against each etcd, and in a mixed cluster.
 *
 *   npm run suite -- history [--quick]
 *
 * --quick leaves out the older releases of etcd, and the long histories.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { op } from "../../../src/client/sdk/index.ts";
import { AgentProcess } from "../../lib/agent.ts";
import { ctlProgram, needPeer } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments } from "../../lib/cluster/command.ts";
import type { Program } from "../../lib/cluster/node.ts";
import { memoryMib } from "../../lib/memory.ts";
import { endWithUs, freePort } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";
import { ApiClient } from "../../lib/clients/api-client.ts";
import { type Claims, describeCluster, PATIENT, Fixture } from "../../lib/clients/fixture.ts";
import {
  compactionClaims,
  listClaims,
  SERVER_FLAGS,
  userClaims,
  writeAtRandom,
} from "../../../src/client/history/revisions.testkit.ts";
import { noTimeClaims, timeClaims } from "../../../src/client/history/times.testkit.ts";

const { isQuick } = readArguments([]);
needPeer("etcd");

/** Each change comes with the value before it, so twice as much is sent. */
const LONG_MEBIBYTES = 200;
const PEAK_MIB_MAX = 300;

async function startCluster(opened: AsyncDisposableStack, programs: Program[]): Promise<string[]> {
  const flags = [...SERVER_FLAGS, ...(programs.length > 1 ? ["--election-timeout=5000"] : [])];
  const cluster = await Cluster.start({ programs, flags });
  opened.defer(() => cluster.stop());
  return cluster.nodes.map(({ endpoint }) => endpoint);
}

async function startAgent(opened: AsyncDisposableStack, endpoint: string): Promise<ApiClient> {
  const listen = `127.0.0.1:${await freePort()}`;
  const file = { cluster: { endpoints: [endpoint] }, http: { listen } };
  await opened.use(new AgentProcess(file)).start();
  return new ApiClient(listen);
}

/** `/v1/` is an agent's. With `isProxied`, quordctl and the library call a grpc-proxy. */
function describeServer(program: Program, { isProxied = false, more = [] as Claims[] } = {}): void {
  const hasTimes = program === "quord";
  const open = async (opened: AsyncDisposableStack) => {
    const [member] = await startCluster(opened, [program]);
    const proxy = isProxied ? await startProxy("grpc-proxy", [member!]) : undefined;
    opened.defer(async () => void (await proxy?.kill()));
    const api = await startAgent(opened, member!);
    const fixture = new Fixture({ endpoints: proxy?.endpoint ?? member!, timeoutMs: 60_000 });
    return Object.assign(fixture, { api, hasTimes });
  };
  const claims = [listClaims, hasTimes ? timeClaims : noTimeClaims, ...more, compactionClaims];
  describeCluster(program + (isProxied ? " behind a proxy" : ""), open, [...claims, userClaims]);
}

const longClaims: Claims = (fixture) => {
  test("a list crosses many windows, a long silence, and a revision above a page", async () => {
    const { client } = fixture();
    const keys = Array.from({ length: 6000 }, (_, i) => `w/${String(i).padStart(4, "0")}`);
    const putAll = async (prefix: string) => {
      for (let at = 0; at < keys.length; at += 200) {
        await Promise.all(keys.slice(at, at + 200).map((key) => client.put(prefix + key, "")));
      }
    };
    await putAll("");
    await putAll("other/");
    await client.delete({ prefix: "w/" });
    const changes = await client.history({ prefix: "w/" }).toArray();
    assert.equal(new Set(changes.map(({ type, key }) => type + key)).size, 2 * keys.length);
    assert.equal(changes.length, 2 * keys.length);
    assert.ok(changes.every(({ revision }, i) => i === 0 || revision <= changes[i - 1]!.revision));
  });

  test(`quordctl lists ${LONG_MEBIBYTES} MiB of changes, and stays below ${PEAK_MIB_MAX} MiB`, async (t) => {
    const { client, endpoint } = fixture();
    const value = Buffer.alloc(256 * 1024, "v");
    for (let n = 0; n < 4 * LONG_MEBIBYTES; n++) await client.put("long", value);
    const words = [`--endpoints=${endpoint}`, ...PATIENT, "history", "long"];
    const child = spawn(ctlProgram("quord"), words, { stdio: ["ignore", "pipe", "ignore"] });
    endWithUs(child);
    let [out, peakMib] = ["", 0];
    child.stdout.on("data", (chunk) => {
      out += chunk;
      if (child.exitCode === null) peakMib = memoryMib(child.pid!).peak || peakMib;
    });
    await once(child, "close");
    t.diagnostic(`peak: ${peakMib} MiB`);
    assert.equal(out.match(/^revision/gm)!.length, 4 * LONG_MEBIBYTES);
    assert.ok(peakMib > 0 && peakMib < PEAK_MIB_MAX, `${peakMib} MiB`);
  });
};

describeServer("etcd", { more: isQuick ? [] : [longClaims] });
describeServer("quord", { isProxied: true, more: isQuick ? [] : [longClaims] });
if (!isQuick) {
  describeServer("etcd", { isProxied: true });
  for (const program of ["etcd-3.6", "etcd-3.5"] as const) describeServer(program);
}

test("in a mixed cluster, a list goes on at whichever member gets the next page", async () => {
  await using opened = new AsyncDisposableStack();
  const [quord, etcd] = await startCluster(opened, ["quord", "etcd"]);
  const apis = [new ApiClient(quord!), await startAgent(opened, etcd!)];
  const { client } = opened.use(new Fixture({ endpoints: quord!, timeoutMs: 60_000 }));
  const lines = await writeAtRandom(client, 6);
  await client.txn().do(op.put("m/z", "1"), op.put("m/a", "1"), op.put("m/x", "1")).commit();
  const keys: string[] = [];
  let next: string | undefined = "/v1/history?prefix=m/&limit=2";
  for (let page = 0; next !== undefined; page++) {
    const { json }: { json: any } = await apis[page % 2]!.get(next.slice("/v1/".length));
    assert.equal(json.hasTimes, page === 0);
    keys.push(...json.changes.map(({ key }: { key: string }) => key));
    next = json.next;
  }
  assert.deepEqual(keys, ["m/x", "m/a", "m/z", ...lines.map((line) => line.split(" ")[1])]);
});
