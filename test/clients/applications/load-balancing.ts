/** What the manual says about HAProxy and nginx: quiet watches, leases, large puts, lost members. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type Daemon, freshFile } from "../../lib/daemon.ts";
import { eventually } from "../../lib/until.ts";
import { Balancer, PAGE, type Program, USER } from "./balancer.ts";
import { SecureCluster } from "./secure-cluster.ts";

const PROGRAMS: readonly Program[] = ["haproxy", "nginx"];
/** nginx's default, and the value in Debian's haproxy.cfg. */
const USUAL_TIMEOUT = { nginx: "60s", haproxy: "50s" };
/** Longer than the usual timeouts, so that it also shows one that the manual forgets to raise. */
const QUIET_MS = 70_000;
/** Above nginx's default limit of 1 MiB, and just below a member's. */
const LARGE_VALUE = "x".repeat(1_500_000);
const KEY = "app/watched";

const base64 = (text: string): string => Buffer.from(text).toString("base64");

export async function checkBalancers(): Promise<void> {
  await using cluster = await startCluster([]);
  await using haproxy = await Balancer.start("haproxy", cluster);
  await using nginx = await Balancer.start("nginx", cluster);
  for (const balancer of [haproxy, nginx]) await putLargeValues(balancer);
  await checkQuietClients(cluster, [haproxy, nginx]);
}

/** HAProxy moves watches from a member that hangs, and nginx from one that is killed. */
export async function checkLostMember(): Promise<void> {
  await using cluster = await startCluster([]);
  await using haproxy = await Balancer.start("haproxy", cluster);
  await using nginx = await Balancer.start("nginx", cluster);
  const { members } = cluster;
  const hanging = members[2]!;
  await cluster.lead(members[0]!);
  // Both balancers spread these watches over all members.
  const [behindHaproxy, behindNginx] = [haproxy, nginx].map((balancer) =>
    [...members, ...members].map(() => watchGrpc(balancer)),
  ) as [Daemon[], Daemon[]];
  await awaitWatching(cluster, [...behindHaproxy, ...behindNginx]);
  process.kill(hanging.daemon!.pid, "SIGSTOP");
  await cluster.put(KEY, "paused");
  await awaitValue(behindHaproxy, "paused");
  await hanging.kill();
  for (const balancer of [haproxy, nginx]) await balancer.etcdctl(["put", KEY, "killed"]);
  await awaitValue([...behindHaproxy, ...behindNginx], "killed");
}

async function putLargeValues(balancer: Balancer): Promise<void> {
  await balancer.etcdctl(["put", "app/large/grpc"], LARGE_VALUE);
  await balancer.post("/v3/kv/put", { key: base64("app/large/json"), value: base64(LARGE_VALUE) });
  const values = await balancer.etcdctl(["get", "--prefix", "app/large/", "--print-value-only"]);
  assert.ok(values === `${LARGE_VALUE}\n`.repeat(2), "the large values differ");
  await balancer.etcdctl(["del", "--prefix", "app/large/"]);
}

/** Watches behind the usual timeouts must break, which shows that the check can fail. */
async function checkQuietClients(cluster: SecureCluster, balancers: Balancer[]): Promise<void> {
  await using stops = new AsyncDisposableStack();
  const controls: Daemon[] = [];
  for (const program of PROGRAMS) {
    const usual = stops.use(await Balancer.start(program, cluster, USUAL_TIMEOUT[program]));
    controls.push(watchGrpc(usual));
  }
  const silent: Daemon[] = [];
  const events: Daemon[] = [];
  for (const [i, balancer] of balancers.entries()) {
    silent.push(watchGrpc(balancer), await watchJson(balancer, {}));
    events.push(balancer.startGet(`/v1/watch?key=${KEY}`));
    const lease = (await balancer.etcdctl(["lease", "grant", "20"])).split(" ")[1]!;
    balancer.startEtcdctl("lease", "keep-alive", lease);
    await balancer.etcdctl(["put", `app/leased/${i}`, "alive", `--lease=${lease}`]);
  }
  await awaitWatching(cluster, controls);
  await outlastTimeouts(cluster, { silent, others: events });
  for (const control of controls) await eventually(() => assert.match(control.log, /compacted/));
  const leased = await cluster.ctl("get", "--prefix", "app/leased/", "--print-value-only");
  assert.equal(leased, "alive\n".repeat(balancers.length));
}

/** Pings and progress notifications keep watches open behind the usual timeouts. */
export async function checkFixedTimeouts(): Promise<void> {
  const pings = /--grpc-keepalive-interval=\w+/.exec(readFileSync(PAGE, "utf8"))![0];
  await using cluster = await startCluster([pings, "--watch-progress-notify-interval=20s"]);
  await using haproxy = await Balancer.start("haproxy", cluster, USUAL_TIMEOUT.haproxy);
  await using nginx = await Balancer.start("nginx", cluster, USUAL_TIMEOUT.nginx);
  await outlastTimeouts(cluster, {
    silent: [watchGrpc(haproxy)],
    others: [
      watchGrpc(nginx, "--progress-notify"),
      await watchJson(haproxy, { progress_notify: true }),
      await watchJson(nginx, { progress_notify: true }),
    ],
  });
}

/** All watches get a change after a compaction and a quiet time. `silent` ones get nothing else. */
async function outlastTimeouts(
  cluster: SecureCluster,
  { silent, others }: { silent: Daemon[]; others: Daemon[] },
): Promise<void> {
  await awaitWatching(cluster, [...silent, ...others]);
  await cluster.compact();
  for (const watch of silent) watch.log = "";
  await sleep(QUIET_MS);
  for (const watch of silent) assert.equal(watch.log, "");
  await cluster.put(KEY, "after the quiet time");
  await awaitValue([...silent, ...others], "after the quiet time");
}

async function startCluster(flags: readonly string[]): Promise<SecureCluster> {
  const cluster = await SecureCluster.start(3, flags);
  await cluster.issue("store.example", "--client=proxy", `--client=${USER.name}`);
  const user = { roles: ["app"], passwordFile: freshFile("password", USER.password) };
  await cluster.apply({ roles: { app: { readWrite: ["app/"] } }, users: { [USER.name]: user } });
  return cluster;
}

/** In JSON, etcdctl also prints responses without events. */
function watchGrpc(balancer: Balancer, ...flags: string[]): Daemon {
  return balancer.startEtcdctl("watch", KEY, "-w", "json", ...flags);
}

function watchJson(balancer: Balancer, fields: object): Promise<Daemon> {
  return balancer.startPost("/v3/watch", { create_request: { key: base64(KEY), ...fields } });
}

/** etcdctl does not say when its watch has begun, so this writes until all have an event. */
async function awaitWatching(cluster: SecureCluster, watches: readonly Daemon[]): Promise<void> {
  await eventually(async () => {
    await cluster.put(KEY, "begun");
    for (const watch of watches) assert.ok(hasSeen(watch, "begun"), watch.log);
  });
  // After this event, no earlier one is still on its way.
  await cluster.put(KEY, "current");
  await awaitValue(watches, "current");
}

async function awaitValue(watches: readonly Daemon[], value: string): Promise<void> {
  for (const watch of watches) await watch.until(() => hasSeen(watch, value));
}

function hasSeen({ log }: Daemon, value: string): boolean {
  return [value, base64(value)].some((form) => log.includes(`"value":"${form}"`));
}
