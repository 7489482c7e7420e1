/**
 * The store of a kube-apiserver begins on quord 1.1.0, whose files etcd could not write safely, and
 * upgrades. It then goes to etcd 3.7 and back, and each program deletes from the other's pages.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { needPeer } from "../../lib/binaries.ts";
import { earlierQuord } from "../../lib/earlier-quord.ts";
import { freePort } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { httpsTo, makeCertificates } from "./certificates.ts";
import { call, Cluster } from "./cluster.ts";
import { ConfigMaps } from "./config-maps.ts";
import { Kubernetes } from "./kubernetes.ts";
import { Shell } from "./shell.ts";

const ROUND_TRIPS = 3;
const OBJECTS = 3000;
/**
 * The share of the objects that change before each of a program's ten compactions. The last one
 * merges branch pages, which is where 1.1.0 left flaws.
 */
const CHANGED_SHARES: readonly number[] = [...Array(9).fill(0.01), 0.6];

export async function moveInRoundTrips(): Promise<void> {
  const shell = new Shell();
  console.log(`round trips, in ${shell.dir}`);
  const commands = { quord: "quord $FLAGS", etcd: `"${needPeer("etcd")}" $FLAGS` };
  await makeCertificates(shell);
  const cluster = new Cluster(shell, "--watch-progress-notify-interval=5s");
  await cluster.found(`"${earlierQuord("d201de1a")}/quord" $FLAGS`);
  const port = await freePort();
  const kubernetes = new Kubernetes(shell, port, cluster.endpoints, { compacts: false });
  await kubernetes.startClients();
  const objects = new ConfigMaps(httpsTo(port, shell), OBJECTS);
  await objects.watch();
  await objects.change(1);

  const compactAndCheck = async (program: string): Promise<void> => {
    for (const [i, share] of CHANGED_SHARES.entries()) {
      const revision = await objects.change(share);
      await call(cluster.members[i % 3]!, "kv/compaction", { revision, physical: true });
    }
    await objects.assertNothingLost(cluster.members);
    await kubernetes.assertNothingLost(cluster.members);
    await eventually(() => cluster.assertEqualHashes());
    const { acknowledged, failed } = kubernetes.figures;
    const others = `${acknowledged} other writes, ${failed} failed`;
    console.log(`  ${program.padEnd(12)} ${objects.eventCount} events, ${others}`);
  };
  const moveTo = async (program: keyof typeof commands): Promise<void> => {
    for (const member of cluster.members) await cluster.restart(member, commands[program]);
    await compactAndCheck(program);
  };

  await compactAndCheck("quord 1.1.0");
  await moveTo("quord");
  assert.ok(hasMended(cluster), "1.1.0 has left no file that needed mending");
  for (let i = 0; i < ROUND_TRIPS; i++) {
    await moveTo("etcd");
    await moveTo("quord");
    assert.ok(!hasMended(cluster), "a file has needed mending again");
  }
  await kubernetes.stop();
  await Promise.all(cluster.members.map(({ service }) => service.stop("SIGKILL")));
  rmSync(shell.dir, { recursive: true });
  console.log("round trips: all members served, no object or event was lost, and equal hashes");
}

/** Whether a member has mended its file at its latest start. */
function hasMended({ members }: Cluster): boolean {
  return members.some(({ service }) => service.log().includes("mended the database file"));
}
