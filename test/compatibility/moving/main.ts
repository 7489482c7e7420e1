/**
 * Moves the store of a kube-apiserver from Debian's etcd 3.5 to quord and back while it writes, by
 * the commands of docs/guides/moving.md. Each way begins with a new cluster.
 *
 *   npm run suite -- move [--only REGEXP]
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { json } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { freePort } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { makeCertificates } from "./certificates.ts";
import { Cluster, type Member } from "./cluster.ts";
import { BY_NEW_MEMBERS, FINISH, IN_PLACE, PREPARE } from "./guide.ts";
import { Kubernetes } from "./kubernetes.ts";
import { moveNearlyFull } from "./nearly-full.ts";
import { moveInRoundTrips } from "./round-trips.ts";
import { Shell } from "./shell.ts";

/** `check` judges the cluster after a step. */
type Way = (cluster: Cluster, check: (step: string) => Promise<void>) => Promise<void>;

const inPlace: Way = async (cluster, check) => {
  for (const command of [IN_PLACE.quord, IN_PLACE.etcd, IN_PLACE.quord, FINISH.quord]) {
    await assertVersion(cluster, "3.5.0");
    for (const member of cluster.members) {
      await cluster.restart(member, command);
      await check(`${member.name}: ${command}`);
    }
  }
  await assertVersion(cluster, "3.7.0");
};

const byNewMembers: Way = async (cluster, check) => {
  for (const command of [BY_NEW_MEMBERS.quord, BY_NEW_MEMBERS.etcd]) {
    for (let i = 0; i < 3; i++) {
      const { name, service } = await cluster.add(command);
      assert.ok(service.log().includes('"applied snapshot"'), `${name} needed no snapshot`);
      await cluster.removeOldest();
      await check(`${name}: ${command}`);
    }
    await assertVersion(cluster, "3.5.0");
  }
};

async function assertVersion({ members }: Cluster, version: string): Promise<void> {
  const versionOf = async ({ send }: Member): Promise<string> =>
    ((await json(await send("GET", "/version"))) as { etcdcluster: string }).etcdcluster;
  for (const member of members)
    await eventually(async () => assert.equal(await versionOf(member), version));
}

async function walk(name: string, way: Way): Promise<void> {
  const shell = new Shell();
  console.log(`${name}, in ${shell.dir}`);
  await makeCertificates(shell);
  const cluster = new Cluster(shell);
  await cluster.found();
  await cluster.age();
  const kubernetes = new Kubernetes(shell, await freePort(), cluster.endpoints);
  await kubernetes.startClients();
  const check = async (step: string): Promise<void> => {
    await kubernetes.assertNothingLost(cluster.members);
    await eventually(() => cluster.assertVoters());
    await eventually(() => cluster.assertEqualHashes());
    const { acknowledged, failed, slowestMs } = kubernetes.figures;
    console.log(
      `  ${step.padEnd(44)} ${acknowledged} writes, ${failed} failed, slowest ${slowestMs} ms`,
    );
  };
  await check((await shell.run("etcd --version")).split("\n")[0]!);
  await cluster.run(PREPARE.backup, cluster.members[0]!);
  for (const member of cluster.members) {
    const report = await cluster.run(PREPARE.preflight, member);
    if (member === cluster.members[0]) console.log(report.replaceAll(/^/gm, "    "));
  }
  await way(cluster, check);
  await kubernetes.stop();
  await Promise.all(cluster.members.map(({ service }) => service.stop("SIGKILL")));
  rmSync(shell.dir, { recursive: true });
  console.log(`${name}: nothing lost, three voters and equal hashes after each step`);
}

const { values } = parseArgs({ options: { only: { type: "string", default: "" } } });
for (const [name, way] of Object.entries({ "in place": inPlace, "by new members": byNewMembers })) {
  if (new RegExp(values.only).test(name)) await walk(name, way);
}
if (new RegExp(values.only).test("nearly full")) await moveNearlyFull();
if (new RegExp(values.only).test("round trips")) await moveInRoundTrips();
