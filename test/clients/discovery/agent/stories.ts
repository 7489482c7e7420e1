/**
 * What happens to a deployment, in order. A witness looks for gaps in DNS and in the files
 * throughout.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, ResourceExhaustedError } from "../../../../src/client/sdk/index.ts";
import { say } from "../../../lib/cluster/command.ts";
import { metric } from "../../../lib/cluster/metrics.ts";
import { freePort, run } from "../../../lib/processes.ts";
import { needProgram } from "../../../lib/system-programs.ts";
import { eventually, until } from "../../../lib/until.ts";
import type { Prometheus } from "./prometheus.ts";
import { DNS_HOST, Node, PASSWORD, QUOTA_BYTES, type Deployment } from "./deployment.ts";
import { portsInDns, type Witness } from "./witness.ts";

const [DIG, CURL] = [needProgram("dig"), needProgram("curl")];

export interface Fixture extends Deployment {
  readonly witness: Witness;
  readonly prometheus: Prometheus;
  /** How long to count calls. */
  readonly idleMs: number;
  /** In a full run, long enough for a lease to expire if nobody renews it. */
  readonly lingerMs: number;
  readonly outageMs: number;
  /** Reports a measured time, and in a full run holds it to its limit. */
  time(what: string, ms: number, limitMs: number): void;
}

/** Waits until a new key is in both files, and they and DNS have just the healthy instances. */
export async function settle(
  { root, owner, follower }: Deployment,
  healthy: Iterable<number>,
  motto: string,
): Promise<void> {
  await eventually(() => root.put("shop/motto", motto));
  const ports = [...healthy].join(" ");
  for (const node of [owner, follower]) {
    await until(() => node.rendered === `${motto} ${ports}`);
    await until(async () => (await portsInDns(node)) === ports);
    await until(async () => (await node.status("/health")) === 200);
  }
}

async function digAndCurl({ follower, witness }: Fixture): Promise<void> {
  const question = [`@${DNS_HOST}`, `-p${follower.dnsPort}`, "api.service.internal", "SRV"];
  const { stdout } = await run(DIG, [...question, "+short"]);
  const records = [...witness.healthy].map(
    (port) => `1 1 ${port} 127-0-0-1.addr.service.internal.`,
  );
  assert.deepEqual(stdout.trim().split("\n").sort(), records);
  const socket = ["-s", "--unix-socket", join(follower.agent.dir, "agent.sock")];
  assert.equal((await run(CURL, [...socket, "http://agent/v1/keys/shop/motto"])).stdout, "first");
  // Over TCP, a caller gets neither the agent's user nor its certificate.
  const stranger = await run(CURL, ["-sm1", `http://${follower.http}/v1/keys/shop/motto`]);
  assert.doesNotMatch(stranger.stdout, /first/);
}

async function proxied({ proxy }: Fixture): Promise<void> {
  const options = { endpoints: proxy, timeoutMs: 60_000 };
  await using user = connect({ ...options, user: { name: "agent", password: PASSWORD } });
  assert.equal((await user.get("shop/motto"))?.text, "first");
  await using stranger = connect(options);
  await assert.rejects(stranger.get("shop/motto"), /permission denied/);
}

/**
 * Counts the calls of idle agents. Each message on a stream counts, so renewals of the lease do.
 */
async function idle({ kind, cluster, idleMs }: Fixture): Promise<void> {
  const count = async (): Promise<number> => {
    const name = "grpc_server_msg_received_total";
    const counts = await Promise.all(cluster.nodes.map(({ endpoint }) => metric(endpoint, name)));
    return counts.reduce((sum, one) => sum + one);
  };
  const startedAt = performance.now();
  const before = await count();
  await sleep(idleMs);
  const [calls, seconds] = [(await count()) - before, (performance.now() - startedAt) / 1000];
  say(`${kind}: two idle agents made ${calls} calls in ${seconds.toFixed(0)} s`);
  assert.ok(before > 0 && calls < seconds, "idle agents make a call a second");
}

/** Kills a service, and returns the time until the other machine's DNS has dropped it. */
async function killService({ services, witness, follower }: Fixture): Promise<number> {
  const [port] = witness.healthy;
  witness.healthy.delete(port!);
  const killedAt = performance.now();
  await services.get(port!)!.stop("SIGKILL");
  await until(async () => (await portsInDns(follower)) === [...witness.healthy].join(" "));
  return performance.now() - killedAt;
}

async function killedService(fixture: Fixture): Promise<void> {
  const { root, services, intervalMs } = fixture;
  fixture.time("a killed service left DNS", await killService(fixture), 2 * intervalMs + 500);
  const [port] = services.keys();
  const record = await root.get(`services-down/api/127.0.0.1:${port}`);
  assert.match(record!.text, /"Health":"failing","Reason":".*connection re/);
}

async function deadMachine(fixture: Fixture): Promise<void> {
  const { follower, ttlSeconds } = fixture;
  const ttl = Math.min(ttlSeconds, 3);
  const access = { ...follower.contents.cluster, "lease-ttl": `${ttl}s` };
  const services = [{ name: "doomed", address: "127.0.0.1:1" }];
  const node = new Node(access, [await freePort(), await freePort()], { services });
  await node.start();
  await until(async () => (await portsInDns(follower, "doomed")) === "1");
  const killedAt = performance.now();
  await node.stop("SIGKILL");
  await until(async () => (await portsInDns(follower, "doomed")) === "ENOTFOUND");
  fixture.time("a dead machine left DNS", performance.now() - killedAt, ttl * 1000 + 1000);
}

/**
 * The create revision of each record, and their leases. A record that was briefly gone, or moved
 * between healthy and failing, has a new create revision.
 */
async function recordsOf({ root }: Deployment): Promise<{ births: string[]; leases: Set<bigint> }> {
  const entries = await root.range({ prefix: "services" }).toArray();
  const births = entries.map(({ key, createRevision }) => `${key} ${createRevision}`);
  return { births, leases: new Set(entries.map(({ lease }) => lease!)) };
}

async function killedAgent(fixture: Fixture): Promise<void> {
  const { owner, witness } = fixture;
  const before = await recordsOf(fixture);
  const [lease] = before.leases;
  await owner.stop("SIGKILL");
  await owner.start();
  await until(async () => !(await recordsOf(fixture)).leases.has(lease!));
  await fixture.ctl("lease", "revoke", lease!.toString(16));
  await settle(fixture, witness.healthy, "restarted");
  assert.deepEqual((await recordsOf(fixture)).births, before.births);
}

async function reloads(fixture: Fixture): Promise<void> {
  const { owner, witness } = fixture;
  const before = await recordsOf(fixture);
  assert.match(await owner.agent.reload("dns: {listen: 53}"), /yaml:1: dns.listen: expected host/);
  assert.equal(await owner.status("/health"), 503);
  const { "password-file": _, ...access } = owner.contents.cluster as Record<string, unknown>;
  const contents = { ...owner.contents, cluster: { ...access, password: PASSWORD } };
  assert.match(await owner.agent.reload(contents), /reloaded the file/);
  await settle(fixture, witness.healthy, "reloaded");
  assert.deepEqual(await recordsOf(fixture), before);
}

async function scraped({ prometheus, services, witness, follower }: Fixture): Promise<void> {
  const [dead] = services.keys();
  const values = (value: number) =>
    [...witness.healthy].map((port) => `127.0.0.1:${port}=${value}`);
  await prometheus.shows('orders_total{job="api"}', values(7));
  await prometheus.shows('up{job="api"} == 0', [`127.0.0.1:${dead}=0`]);
  await prometheus.shows("quord_agent_copy_age_seconds", [`${follower.http}=0`]);
  await prometheus.daemon.stop("SIGKILL");
}

async function fullDatabase(fixture: Fixture): Promise<void> {
  const { root, owner, witness, ctl } = fixture;
  const fill = async (): Promise<never> => {
    for (;;) await root.put("ballast", Buffer.alloc(QUOTA_BYTES / 16));
  };
  await assert.rejects(fill, ResourceExhaustedError);
  await until(async () => (await ctl("alarm", "list")).includes("NOSPACE"));
  await owner.stop("SIGKILL");
  await owner.start();
  await killService(fixture);
  await sleep(fixture.lingerMs);
  await root.compact((await root.delete("ballast")).revision);
  await ctl("defrag");
  await ctl("alarm", "disarm");
  await settle(fixture, witness.healthy, "emptied");
  assert.equal(await root.count({ prefix: "services-down/" }), 2);
}

async function outage(fixture: Fixture): Promise<void> {
  const { cluster, kind, owner, follower, witness } = fixture;
  // A clean stop writes the follower's latest state. After a kill it could be some seconds old.
  await follower.stop("SIGTERM");
  const before = await recordsOf(fixture);
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await until(async () => (await owner.status("/health")) === 503);
  await follower.start();
  await sleep(fixture.outageMs);
  for (const node of [owner, follower]) {
    assert.deepEqual(
      [await node.status("/readyz"), await node.status("/v1/prometheus")],
      [200, 200],
    );
    assert.ok((await metric(node.http, "quord_agent_copy_age_seconds")) >= fixture.outageMs / 1000);
  }
  for (const node of cluster.nodes) node.start(kind);
  await settle(fixture, witness.healthy, "back");
  await sleep(fixture.lingerMs);
  assert.deepEqual(await recordsOf(fixture), before);
}

export const STORIES: Readonly<Record<string, (fixture: Fixture) => Promise<void>>> = {
  "dig and curl get answers": digAndCurl,
  "the proxy serves users": proxied,
  "the agents are idle": idle,
  "a service is killed": killedService,
  "a machine dies": deadMachine,
  "the agent is killed and started": killedAgent,
  "the file is reloaded": reloads,
  "Prometheus has scraped": scraped,
  "the database is full": fullDatabase,
  "the cluster is away": outage,
};
