/** A store at 85 % of its quota moves in place. kube-apiserver is one of its two ordinary users. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { freePort } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { makeCertificates } from "./certificates.ts";
import { Cluster, FLAGS_OF_3_5 } from "./cluster.ts";
import { FINISH, IN_PLACE } from "./guide.ts";
import { Kubernetes, type Write } from "./kubernetes.ts";
import { Shell } from "./shell.ts";

const QUOTA_BYTES = 128 * 1024 * 1024;
const FILLED_SHARE = 0.85;
const OBJECT_BYTES = 100_000;
const REFUSAL = /.*(space exceeded|ResourceExhausted).*/;

/** The certificate of kube-apiserver has the name `client`. */
const ADD_USERS = `
  for name in root client calico; do
    quordctl user add $name:$name-password
    quordctl role add $name
    quordctl user grant-role $name $name
  done
  quordctl role grant-permission client readwrite --prefix /registry
  quordctl role grant-permission client readwrite compact_rev_key
  quordctl role grant-permission calico readwrite --prefix /calico/
  quordctl auth enable`;
const OTHER_USER_WRITES =
  "quordctl --dial-timeout 1m --command-timeout 1m --user calico:calico-password put /calico/node up";

export async function moveNearlyFull(): Promise<void> {
  const shell = new Shell();
  console.log(`nearly full, in ${shell.dir}`);
  await makeCertificates(shell);
  const cluster = new Cluster(shell, `${FLAGS_OF_3_5} --quota-backend-bytes=${QUOTA_BYTES}`);
  await cluster.found();
  await cluster.run(ADD_USERS, cluster.members[0]!);
  const kubernetes = new Kubernetes(shell, await freePort(), cluster.endpoints);
  await kubernetes.startClients();
  // The margin is for the history that compactions remove during the move.
  while ((await usedShare(cluster)) < FILLED_SHARE + 0.01)
    await Promise.all(Array.from({ length: 10 }, () => kubernetes.store(OBJECT_BYTES)));

  let printed = 0;
  for (const command of [IN_PLACE.quord, FINISH.quord]) {
    for (const member of cluster.members) {
      const begunAt = performance.now();
      await cluster.restart(member, command);
      await cluster.run(OTHER_USER_WRITES, member);
      await kubernetes.assertWritesGoOn();
      const share = await usedShare(cluster);
      const failures = kubernetes.writes.flatMap(({ failure }) => failure ?? []);
      const figures = `${kubernetes.figures.acknowledged} writes, ${failures.length} failed`;
      const step = `${member.name}: ${command}`.padEnd(44);
      console.log(`  ${step} ${figures}, ${(100 * share).toFixed(1)} % in use`);
      for (const write of kubernetes.writes.slice(printed)) printFailure(write, begunAt);
      printed = kubernetes.writes.length;
      assert.equal(REFUSAL.exec([...failures, kubernetes.log].join("\n"))?.[0], undefined);
      assert.ok(share >= FILLED_SHARE, "the store is no longer nearly full");
    }
  }

  // The checks speak JSON, where a certificate names no user.
  await cluster.run("quordctl auth disable", cluster.members[0]!);
  await kubernetes.assertNothingLost(cluster.members);
  await eventually(() => cluster.assertEqualHashes());
  await kubernetes.stop();
  await Promise.all(cluster.members.map(({ service }) => service.stop("SIGKILL")));
  rmSync(shell.dir, { recursive: true });
  console.log("nearly full: no write refused for space, nothing lost, and equal hashes");
}

/** Prints why a write has failed, if it has. Its times count from the member's stop. */
function printFailure({ calledAt, endedAt, failure }: Write, begunAt: number): void {
  if (failure === undefined) return;
  const [from, to] = [calledAt, endedAt].map((at) => Math.round(at - begunAt));
  console.log(`    from ${from} to ${to} ms: ${failure.trim()}`);
}

/** The part of the quota that is in use at the member with the least data. */
async function usedShare(cluster: Cluster): Promise<number> {
  const json = await cluster.run("quordctl endpoint status --cluster -w json", cluster.members[0]!);
  const rows = JSON.parse(json) as { Status: { dbSizeInUse: number } }[];
  return Math.min(...rows.map(({ Status }) => Status.dbSizeInUse)) / QUOTA_BYTES;
}
