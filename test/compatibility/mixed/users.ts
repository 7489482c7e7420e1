/**
 * Users between quord and etcd: in clusters of both, in snapshots and directories that move from
 * one to the other, and in JWTs that one signs and the other verifies.
 *
 *   npm run suite -- users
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
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import { type Program, Seat } from "../../lib/cluster/seat.ts";

const FLAGS = ["--bcrypt-cost=4", "--strict-reconfig-check=false"];
const ROOT = { name: "root", password: "root" };
const ALICE = { name: "alice", password: "gr\u00fcn" };
const [own, foreign] = [Buffer.from("own"), Buffer.from("foreign")];

async function addUsers({ client }: Seat): Promise<void> {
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
async function eventually<T>(seat: Seat, call: () => Promise<T>): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      return await call();
    } catch (cause) {
      if (tries === 600 || !seat.isRunning)
        throw new Error(`${cause}\n${seat.log.slice(-3000)}`, { cause });
      await sleep(50);
    }
  }
}

/** Logs in at one member, and gives the token to the clients of all `seats`. */
async function logIn(user: typeof ROOT, at: Seat, seats: readonly Seat[] = [at]): Promise<void> {
  const { token } = await eventually(at, () => at.client.call(Auth.method.authenticate, user));
  for (const { client } of seats) client.token = token;
}

/** Each member gives a token, and each member goes by that token. */
async function checkPermissions(seats: readonly Seat[]): Promise<void> {
  for (const at of seats) {
    await logIn(ALICE, at, seats);
    for (const { client } of seats) {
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
  const { seats } = cluster;
  const [leader, follower] = seats as [Seat, Seat];
  await cluster.lead(leader);
  await addUsers(follower);
  await checkPermissions(seats);
  await logIn(ROOT, leader, seats);
  for (let i = 0; i < 200; i++) await leader.client.call(KV.method.put, { key: foreign });
  const learner = await Seat.make({ name: "learner", flags });
  const { member } = await leader.client.call(Members.method.memberAdd, {
    peerURLs: [learner.peerUrl],
    isLearner: true,
  });
  await follower.members();
  seats.push(learner);
  const initialCluster = seats.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  learner.start(other, { initialCluster, state: "existing" });
  await eventually(learner, () =>
    follower.client.call(Members.method.memberPromote, { ID: member!.ID }),
  );
  await logIn(ROOT, learner);
  assert.ok((await metric(learner.endpoint, "etcd_network_snapshot_receive_success")) > 0);
  await checkPermissions(seats);
  await logIn(ROOT, leader, seats);
  const hashes = new Set<number>();
  for (const seat of seats) {
    await seat.members();
    hashes.add((await seat.client.call(Maintenance.method.hashKV, {})).hash);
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
  const seat = cluster.seats[0]!;
  await addUsers(seat);
  const [snapshot, restored] = [join(freshDir(), "db"), join(freshDir(), "data")];
  await succeed(
    ctlProgram(to),
    `--endpoints=${seat.endpoint} --user=root:root snapshot save ${snapshot}`,
  );
  const late = { name: "late", password: "late" };
  await logIn(ROOT, seat);
  await seat.client.call(Auth.method.userAdd, late);
  await seat.kill();
  seat.start(to);
  await logIn(late, seat);
  await checkPermissions([seat]);
  await eventually(seat, async () => assert.equal((await seat.status())?.storageVersion, "3.7.0"));
  await cluster.stop();
  await succeed(utlProgram(to), `snapshot restore ${snapshot} --data-dir=${restored}`);
  const next = await Seat.make({ name: "default", flags: [`--data-dir=${restored}`] });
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
  await addUsers(cluster.seats[0]!);
  await checkPermissions(cluster.seats);
  await cluster.stop();
  say(`${method}: each verifies the tokens of the other`);
}

readArguments([]);
await runCommand("users", async () => {
  await mixedCluster("etcd", "quord");
  await mixedCluster("quord", "etcd");
  for (const method of JWT_METHODS.keys()) await signedTokens(method);
  await handOver("quord", "etcd");
  for (const from of ["etcd", "etcd-3.6", "etcd-3.5"] as const) await handOver(from, "quord");
  return [];
});
