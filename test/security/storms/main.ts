/**
 * What storms of handshakes and log-ins cost a cluster. Three members run with kubeadm's flags and
 * RSA-2048, and 100 clients put as fast as they can. Each storm hits the leader of a new cluster.
 * The time that it lasts, at most its first 10 s, is compared with the 10 s before. Then etcd gets
 * the same storm. The limits are counts and CPU time, which other work on the machine hardly
 * changes; seconds, rates and late heartbeats are only shown.
 *
 *   npm run suite -- storms [--only REGEXP]
 */
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { metric, metrics } from "../../lib/cluster/metrics.ts";
import { type Kind, needPeer } from "../../lib/binaries.ts";
import { memoryMib, resetPeak } from "../../lib/memory.ts";
import { endWithUs } from "../../lib/processes.ts";
import { pki } from "../../compatibility/tls/certificates.ts";
import { KUBEADM } from "../../compatibility/tls/setups.ts";
import { Fixture } from "../../compatibility/tls/fixture.ts";
import { type Storm, STORMS } from "./list.ts";

const WARM_UP_MS = 8_000;
const WINDOW_MS = 10_000;
/**
 * The limit is relative to etcd, because the load also makes a leader grow, and more so in a longer
 * storm.
 */
const GROWTH_OVER_ETCD_MIB_MAX = 100;
/** Half the interval of heartbeats. */
const TURN_MS_MAX = 50;
/** quord's `keptByCpu` must be at least this share of etcd's. */
const SHARE_OF_ETCD_MIN = 1 / 2;
const TURNS = "quord_loop_turn_cpu_seconds";

interface Leader {
  readonly pid: number;
  readonly port: number;
  readonly metricsEndpoint: string;
}

async function leaderOf(fixture: Fixture): Promise<Leader> {
  for (const [i, { pid }] of fixture.members.entries()) {
    const metricsEndpoint = fixture.fill(`127.0.0.1:#${i + 7}`);
    if ((await metric(metricsEndpoint, "etcd_server_is_leader")) === 0) continue;
    return { pid, port: Number(fixture.fill(`#${i + 1}`)), metricsEndpoint };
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
    cpuSeconds: all.get("process_cpu_seconds_total")!,
    puts: all.get("etcd_mvcc_put_total")!,
    leaders: all.get("etcd_server_leader_changes_seen_total")!,
    lateHeartbeats: all.get("etcd_server_heartbeat_send_failures_total")!,
  };
}

interface Figures {
  readonly failed: number;
  readonly elections: number;
  /** Puts for each second of the leader's CPU time, as a share of those before the storm. */
  readonly keptByCpu: number;
  readonly growthMib: number;
  /** Turns of the event loop above `TURN_MS_MAX` of CPU time. NaN for etcd. */
  readonly longTurns: number;
}

const percent = (share: number): string => `${(share * 100).toFixed(0)} %`;

/** Lets a storm hit the leader, and prints what it cost. */
async function weather(storm: Storm, leader: Leader, kind: Kind): Promise<Figures> {
  const first = await countersOf(leader);
  await sleep(WINDOW_MS);
  const calm = await countersOf(leader);
  const { rss } = memoryMib(leader.pid);
  resetPeak(leader.pid);
  const windowEnd = sleep(WINDOW_MS);
  const blowing = storm.blow(leader.port, windowEnd);
  const counting = Promise.race([windowEnd, blowing]).then(() => countersOf(leader));
  const { text, failed } = await blowing;
  // The leader still has to close the storm's connections.
  await sleep(500);
  const [stormy, last] = [await counting, await countersOf(leader)];
  const kept = (by: "seconds" | "cpuSeconds"): number =>
    (stormy.puts - calm.puts) / (stormy[by] - calm[by]) / rateBefore(by);
  const rateBefore = (by: "seconds" | "cpuSeconds"): number =>
    (calm.puts - first.puts) / (calm[by] - first[by]);
  const elections = last.leaders - calm.leaders;
  const growthMib = memoryMib(leader.pid).peak - rss;
  const turnsAbove = (ms: number): number => last.turnsAbove(ms) - calm.turnsAbove(ms);
  const shown = [
    `${elections} elections`,
    `${last.lateHeartbeats - calm.lateHeartbeats} late heartbeats`,
    `${percent(kept("seconds"))} of ${rateBefore("seconds").toFixed(0)} puts/s`,
    `${percent(kept("cpuSeconds"))} by CPU time`,
    `growth ${growthMib.toFixed(0)} MiB`,
    ...(kind === "quord" ? [5, 20, TURN_MS_MAX] : []).map(
      (ms) => `${turnsAbove(ms)} turns above ${ms} ms`,
    ),
  ];
  say(`${storm.name}, ${kind}: ${shown.join(", ")}; ${text}`);
  const longTurns = turnsAbove(TURN_MS_MAX);
  return { failed, elections, keptByCpu: kept("cpuSeconds"), growthMib, longTurns };
}

/** The limits that quord has broken. */
function problemsOf(own: Figures, etcd: Figures): string[] {
  const limits = [
    [own.failed === 0, `${own.failed} connections were refused or left open`],
    [own.elections === 0, `${own.elections} elections`],
    [own.longTurns === 0, `${own.longTurns} turns above ${TURN_MS_MAX} ms`],
    [
      own.growthMib <= etcd.growthMib + GROWTH_OVER_ETCD_MIB_MAX,
      `growth of ${own.growthMib.toFixed(0)} MiB, and of ${etcd.growthMib.toFixed(0)} MiB with etcd`,
    ],
    [
      own.keptByCpu >= SHARE_OF_ETCD_MIN * etcd.keptByCpu,
      `the writers keep ${percent(own.keptByCpu)}, and ${percent(etcd.keptByCpu)} with etcd`,
    ],
  ] as const;
  return limits.filter(([holds]) => !holds).map(([, text]) => text);
}

async function onNewCluster(storm: Storm, kind: Kind): Promise<Figures> {
  const fixture = new Fixture(kind);
  await fixture.start(KUBEADM);
  if (storm.needsUsers) await fixture.enableAuth();
  const leader = await leaderOf(fixture);
  const load = "--conns=10 --clients=100 put --total=5000000 --val-size=256 --key-space-size=1000";
  const args = [
    `--endpoints=127.0.0.1:${leader.port}`,
    ...pki.clientFlags("root"),
    ...load.split(" "),
  ];
  const generator = spawn(needPeer("benchmark"), args, { stdio: "ignore" });
  endWithUs(generator);
  await sleep(WARM_UP_MS);
  const figures = await weather(storm, leader, kind);
  generator.kill("SIGKILL");
  await fixture.stop();
  return figures;
}

const given = readArguments(["only"]);
await runCommand("storms", async () => {
  const only = new RegExp(given.text("only") ?? "");
  const problems: string[] = [];
  for (const storm of STORMS.filter(({ name }) => only.test(name))) {
    const found = problemsOf(await onNewCluster(storm, "quord"), await onNewCluster(storm, "etcd"));
    problems.push(...found.map((text) => `${storm.name}: ${text}`));
  }
  return problems;
});
