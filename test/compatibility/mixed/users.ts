/**
 * Users between quord and etcd: in clusters of both, in snapshots and directories that move from
 * one to the other, and in JWTs that one signs and the other verifies.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { JWT_METHODS } from "../../../src/server/credentials/index.ts";
import { writeJwtKeys } from "../../../src/server/credentials/testkit.ts";
import { Auth, Cluster as Members, KV, Maintenance } from "../../lib/api.ts";
import { ctlProgram, type Kind, utlProgram } from "../../lib/binaries.ts";
import { freshDir, run } from "../../lib/processes.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import { type Program, ClusterNode } from "../../lib/cluster/node.ts";

const FLAGS = ["--bcrypt-cost=4", "--strict-reconfig-check=false"];
const ROOT = { name: "root", password: "root" };
const ALICE = { name: "alice", password: "gr\u00fcn" };
const [own, foreign] = [Buffer.from("own"), Buffer.from("foreign")];

async function addUsers({ client }: ClusterNode): Promise<void> {
  await client.call(Auth.method.roleAdd, { name: "alice" });
  await client.call(Auth.method.roleGrantPermission, {
    name: "alice",
    perm: { key: own, permType: 2 },
  });
  for (const user of [ROOT, ALICE]) {
    await client.call(Auth.method.userAdd, user);
    await client.call(Auth.method.userGrantRole, { user: user.name, role: user.name });
  }
  await client.call(Auth.method.authEnable, {});
}

/** Repeats a call while a member starts or catches up. */
async function eventually<T>(node: ClusterNode, call: () => Promise<T>): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      return await call();
    } catch (cause) {
      if (tries === 600 || !node.isRunning)
        throw new Error(`${cause}\n${node.log.slice(-3000)}`, { cause });
      await sleep(50);
    }
  }
}

/** Logs in at one member, and gives the token to the clients of all `nodes`. */
async function logIn(
  user: typeof ROOT,
  at: ClusterNode,
  nodes: readonly ClusterNode[] = [at],
): Promise<void> {
  const { token } = await eventually(at, () => at.client.call(Auth.method.authenticate, user));
  for (const { client } of nodes) client.token = token;
}

/** Checks that every member issues a token, and that every member accepts that token. */
async function checkPermissions(nodes: readonly ClusterNode[]): Promise<void> {
  for (const at of nodes) {
    await logIn(ALICE, at, nodes);
    for (const { client } of nodes) {
      // This read also makes a member of etcd apply the log-in, which a put would not wait for.
      await client.call(KV.method.range, { key: own });
      await client.call(KV.method.put, { key: own });
      await client.call(Auth.method.userGet, { name: "alice" });
      await assert.rejects(client.call(KV.method.put, { key: foreign }), /permission denied/);
      await assert.rejects(client.call(Auth.method.userList, {}), /permission denied/);
    }
  }
}

/** A learner gets the users in a snapshot, and a follower forwards its promotion. */
async function mixedCluster(leading: Kind, other: Kind): Promise<void> {
  const flags = [...FLAGS, "--snapshot-count=5", "--snapshot-catchup-entries=1"];
  const cluster = await Cluster.start({ programs: [leading, other], flags });
  const { nodes } = cluster;
  const [leader, follower] = nodes as [ClusterNode, ClusterNode];
  await cluster.lead(leader);
  await addUsers(follower);
  await checkPermissions(nodes);
  await logIn(ROOT, leader, nodes);
  for (let i = 0; i < 200; i++) await leader.client.call(KV.method.put, { key: foreign });
  const learner = await ClusterNode.make({ name: "learner", flags });
  const { member } = await leader.client.call(Members.method.memberAdd, {
    peerURLs: [learner.peerUrl],
    isLearner: true,
  });
  await follower.members();
  nodes.push(learner);
  const initialCluster = nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  learner.start(other, { initialCluster, state: "existing" });
  await eventually(learner, () =>
    follower.client.call(Members.method.memberPromote, { ID: member!.ID }),
  );
  await logIn(ROOT, learner);
  assert.ok((await metric(learner.endpoint, "etcd_network_snapshot_receive_success")) > 0);
  await checkPermissions(nodes);
  await logIn(ROOT, leader, nodes);
  const hashes = new Set<number>();
  for (const node of nodes) {
    await node.members();
    hashes.add((await node.client.call(Maintenance.method.hashKV, {})).hash);
  }
  assert.equal(hashes.size, 1);
  await cluster.stop();
  say(`${leading} leads ${other}: tokens, permissions, a snapshot and a promotion`);
}

/** The first program is killed, so that the second one has to apply changes from the log. */
async function handOver(from: Program, to: Kind): Promise<void> {
  const cluster = await Cluster.start({
    programs: [from],
    flags: [...FLAGS, "--backend-batch-interval=10s"],
  });
  const node = cluster.nodes[0]!;
  await addUsers(node);
  const [snapshot, restored] = [join(freshDir(), "db"), join(freshDir(), "data")];
  await succeed(
    ctlProgram(to),
    `--endpoints=${node.endpoint} --user=root:root snapshot save ${snapshot}`,
  );
  const late = { name: "late", password: "late" };
  await logIn(ROOT, node);
  await node.client.call(Auth.method.userAdd, late);
  await node.kill();
  node.start(to);
  await logIn(late, node);
  await checkPermissions([node]);
  await eventually(node, async () => assert.equal((await node.status())?.storageVersion, "3.7.0"));
  await cluster.stop();
  await succeed(utlProgram(to), `snapshot restore ${snapshot} --data-dir=${restored}`);
  const next = await ClusterNode.make({ name: "default", flags: [`--data-dir=${restored}`] });
  next.start(to, { initialCluster: `default=${next.peerUrl}`, state: "new" });
  await checkPermissions([next]);
  await next.kill();
  say(`${to} has the users of a directory and a snapshot of ${from}`);
}

async function succeed(program: string, args: string): Promise<void> {
  const { code, stderr } = await run(program, args.split(" "));
  assert.equal(code, 0, stderr);
}

async function signedTokens(method: string): Promise<void> {
  const { privateKeyFile, publicKeyFile } = writeJwtKeys(join(freshDir(), "jwt"), method);
  const jwt = `--auth-token=jwt,sign-method=${method},priv-key=${privateKeyFile},pub-key=${publicKeyFile}`;
  const cluster = await Cluster.start({ programs: ["quord", "etcd"], flags: [...FLAGS, jwt] });
  await addUsers(cluster.nodes[0]!);
  await checkPermissions(cluster.nodes);
  await cluster.stop();
  say(`${method}: each verifies the tokens of the other`);
}

export async function users(): Promise<void> {
  await mixedCluster("etcd", "quord");
  await mixedCluster("quord", "etcd");
  for (const method of JWT_METHODS.keys()) await signedTokens(method);
  await handOver("quord", "etcd");
  for (const from of ["etcd", "etcd-3.6", "etcd-3.5"] as const) await handOver(from, "quord");
}
