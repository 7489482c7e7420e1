/**
 * What storms of handshakes and log-ins cost a cluster. Three members run with kubeadm's flags and
 * RSA-2048, and 100 clients put as fast as they can. Each storm hits the leader of a new cluster.
 * The time that it lasts, at most its first 10 s, is compared with the 10 s before.
 *
 *   npm run suite -- storms [--only REGEXP] [--server etcd]
 */
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { blame, readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { metric, metrics } from "../../lib/cluster/metrics.ts";
import { type Kind, needPeer } from "../../lib/binaries.ts";
import { memoryMib, resetPeak } from "../../lib/memory.ts";
import { endWithUs } from "../../lib/processes.ts";
import { pki } from "../../compatibility/tls/certificates.ts";
import { KUBEADM } from "../../compatibility/tls/setups.ts";
import { Stage } from "../../compatibility/tls/stage.ts";
import { type Storm, STORMS } from "./list.ts";

const WARM_UP_MS = 8_000;
const WINDOW_MS = 10_000;
const GROWTH_MIB_MAX = 150;
const TURNS = "quord_loop_turn_cpu_seconds";

interface Leader {
  readonly pid: number;
  readonly port: number;
  readonly metricsEndpoint: string;
}

async function leaderOf(stage: Stage): Promise<Leader> {
  for (const [i, { pid }] of stage.members.entries()) {
    const metricsEndpoint = stage.fill(`127.0.0.1:#${i + 7}`);
    if ((await metric(metricsEndpoint, "etcd_server_is_leader")) === 0) continue;
    return { pid, port: Number(stage.fill(`#${i + 1}`)), metricsEndpoint };
  }
  throw new Error("no leader");
}

/** The leader's counters. It counts a heartbeat as late from 100 ms on. */
async function countersOf({ metricsEndpoint }: Leader) {
  const all = await metrics(metricsEndpoint);
  const turnsAbove = (ms: number): number =>
    all.get(`${TURNS}_count`)! - all.get(`${TURNS}_bucket{le="${ms / 1000}"}`)!;
  return {
    turnsAbove,
    seconds: performance.now() / 1000,
    puts: all.get("etcd_mvcc_put_total")!,
    leaders: all.get("etcd_server_leader_changes_seen_total")!,
    lateHeartbeats: all.get("etcd_server_heartbeat_send_failures_total")!,
  };
}

/** Prints the figures of a storm, and returns the limits that were broken. */
async function weather(storm: Storm, leader: Leader): Promise<string[]> {
  const first = await countersOf(leader);
  await sleep(WINDOW_MS);
  const calm = await countersOf(leader);
  const { rss } = memoryMib(leader.pid);
  resetPeak(leader.pid);
  const windowEnd = sleep(WINDOW_MS);
  const blowing = storm.blow(leader.port, windowEnd);
  const counting = Promise.race([windowEnd, blowing]).then(() => countersOf(leader));
  const outcome = await blowing;
  const seconds = performance.now() / 1000 - calm.seconds;
  // The leader still has to close the storm's connections.
  await sleep(500);
  const [stormy, last] = [await counting, await countersOf(leader)];
  const rate = (calm.puts - first.puts) / (calm.seconds - first.seconds);
  const kept = (stormy.puts - calm.puts) / (stormy.seconds - calm.seconds) / rate;
  const elections = last.leaders - calm.leaders;
  const late = last.lateHeartbeats - calm.lateHeartbeats;
  const growth = memoryMib(leader.pid).peak - rss;
  const figures = [
    [`${elections} elections`, elections === 0],
    [`${late} late heartbeats`, late === 0],
    [`${(kept * 100).toFixed(0)} % of ${rate.toFixed(0)} puts/s`, kept >= storm.rateKeptMin],
    [`${seconds.toFixed(1)} s`, seconds <= (storm.secondsMax ?? Infinity)],
    [`growth ${growth.toFixed(0)} MiB`, growth <= GROWTH_MIB_MAX],
  ] as const;
  say(`${storm.name}: ${figures.map(([text]) => text).join(", ")}; ${outcome}`);
  for (const ms of [5, 20, 50]) {
    const before = calm.turnsAbove(ms) - first.turnsAbove(ms);
    const during = stormy.turnsAbove(ms) - calm.turnsAbove(ms);
    const later = last.turnsAbove(ms) - stormy.turnsAbove(ms);
    // etcd has no such metric.
    if (Number.isNaN(during)) break;
    say(`  turns above ${ms} ms: ${before} before, ${during} during, ${later} later`);
  }
  return figures.filter(([, holds]) => !holds).map(([text]) => `${storm.name}: ${text}`);
}

async function onNewCluster(storm: Storm, kind: Kind): Promise<string[]> {
  const stage = new Stage(kind);
  await stage.start(KUBEADM);
  if (storm.needsUsers) await stage.enableAuth();
  const leader = await leaderOf(stage);
  const load = "--conns=10 --clients=100 put --total=5000000 --val-size=256 --key-space-size=1000";
  const args = [
    `--endpoints=127.0.0.1:${leader.port}`,
    ...pki.clientFlags("root"),
    ...load.split(" "),
  ];
  const generator = spawn(needPeer("benchmark"), args, { stdio: "ignore" });
  endWithUs(generator);
  await sleep(WARM_UP_MS);
  const problems = await weather(storm, leader);
  generator.kill("SIGKILL");
  await stage.stop();
  return problems;
}

const given = readArguments(["only", "server"]);
await runCommand("storms", async () => {
  const kind = given.text("server") === "etcd" ? "etcd" : "quord";
  const only = new RegExp(given.text("only") ?? "");
  const problems: string[] = [];
  for (const storm of STORMS.filter(({ name }) => only.test(name))) {
    problems.push(...(await onNewCluster(storm, kind)));
  }
  return blame([kind], problems);
});
