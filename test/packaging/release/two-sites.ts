/**
 * Types docs/guides/two-sites.md on the cluster of the guides, with TLS, users and a pinned id. The
 * second site is 60 ms away. Durations are printed, and no step fails for being slow.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { guideCommands } from "../../lib/manual/commands.ts";
import { eventually } from "../../lib/until.ts";
import { separateSites } from "./long-line.ts";
import { bootSite, ip, type Machine, MEMBERS, runSteps, type Shell, type Steps } from "./site.ts";

const cluster = guideCommands("docs/guides/cluster.md");
const CLUSTER = cluster("A secure cluster on three machines", ["certify", "start", "check"]);
const USERS = guideCommands("docs/guides/security.md")("Users", ["add", "try"]);
const PIN = guideCommands("docs/guides/production.md")("Pin the cluster id", ["print", "set"]);

const guide = guideCommands("docs/guides/two-sites.md");
const REPLICA = guide("Add a replica", ["certify", "list", "start", "check"]);
const recovery = guideCommands("docs/guides/recovery.md");
const TAKEOVER = {
  ...recovery("One member is left, and the quorum is lost", [
    "run",
    "serves",
    "empty",
    "join",
    "doctor",
  ]),
  ...guide("Failover", ["check"]),
};
const BACK = guide("Failback", ["join", "unlist", "wait", "list"]);
const MIRROR = guide("A mirror", ["run"]);

const ROUND_TRIP_MS = 60;
const PUTS = 500;
const ALL = ["d1", ...MEMBERS] as const;
const [EXPORTS] = CLUSTER.check.split("\n");
const AT_D1 = "export ETCDCTL_ENDPOINTS=d1.example:2379";
const CURL =
  "curl -fsS --max-time 60 --cacert certs/ca.crt --cert certs/app.crt --key certs/app.key";

let on: Shell;
let oldId: string;
let lease: string;

const atWorkstation = (script: string) =>
  on("workstation", `${EXPORTS} ETCDCTL_DIAL_TIMEOUT=30s\n${script}`);
const throughD1 = (script: string) => atWorkstation(`${AT_D1}\n${script}`);
const onEach = (machines: readonly Machine[], script: string) =>
  Promise.all(machines.map((machine) => on(machine, script)));

const STEPS: Steps = {
  async "the first site has a cluster with users"() {
    await on("workstation", CLUSTER.certify);
    for (const member of MEMBERS)
      await on(member, CLUSTER.start.replace("NAME=m1", `NAME=${member}`));
    await eventually(() => on("workstation", CLUSTER.check));
    await atWorkstation(USERS.add);
    oldId = (await atWorkstation(PIN.print)).split(" ").at(-1)!;
    await onEach(MEMBERS, `echo ETCD_EXPECTED_CLUSTER_ID=${oldId} >> /etc/default/quord`);
    await timePuts("to warm up", "m1", 2 * PUTS);
    await timePuts("without a replica", "m1", PUTS);
  },

  async "a replica joins, and serves"() {
    await atWorkstation(REPLICA.certify);
    await onEach(ALL, REPLICA.list);
    await on("d1", REPLICA.start);
    await replicaServes("hello");
    await timePuts("with a replica", "m1", PUTS);
    // One round trip reaches the replica, and another the leader. This shows that the line delays.
    assert.ok((await timePuts("through the replica", "d1", 5)) >= 2 * ROUND_TRIP_MS - 5);
    await on("d1", PIN.set.replace(/^ID=\w+/, `ID=${oldId}`));
  },

  async "no put waits for the replica"() {
    ip("link set line nomaster");
    await timePuts("while the replica is cut off", "m1", PUTS);
    ip("link set line master machines");
  },

  async "a takeover is refused while the replica runs, or the first site answers"() {
    const withoutCerts = "quordutl takeover /var/lib/quord/default";
    await assert.rejects(on("d1", `${withoutCerts} --force`), /another process is using it/);
    await assert.rejects(
      on("d1", `systemctl stop quord; ${withoutCerts}`),
      /may still have a quorum/,
    );
    await assert.rejects(on("d1", TAKEOVER.run), /still has a quorum/);
    await on("d1", "systemctl start quord");
    await replicaServes("hello");
  },

  async "the first site is lost, with a write that the replica lacks"() {
    lease = (await atWorkstation("quordctl lease grant 600")).split(" ")[1]!;
    await throughD1("quordctl watch /app/last > watched 2>&1 &");
    await eventually(() =>
      throughD1(`quordctl put /app/last kept --lease ${lease}; grep kept watched`),
    );
    ip("link set line nomaster");
    await atWorkstation("quordctl put /app/last lost -w json > lost.json");
    for (const member of MEMBERS) ip(`link set ${member} nomaster`);
    await onEach(MEMBERS, "systemctl kill -s KILL quord; systemctl stop quord");
    ip("link set line master machines");
  },

  async "the second site takes over, with the leases and the users"() {
    const begunMs = performance.now();
    const printed = await on("d1", `exec 2>&1\n${TAKEOVER.run}`);
    assert.equal(await atWorkstation(TAKEOVER.check), "OK");
    const seconds = ((performance.now() - begunMs) / 1000).toFixed(1);
    console.log(`${printed}\nthe second site took a put ${seconds} s after the command`);
    assert.match(
      printed,
      RegExp(`has the writes up to 2.*, revision ${(await lostRevision()) - 1}\n`),
    );
    assert.doesNotMatch(await throughD1(PIN.print), RegExp(oldId));
    assert.equal(await throughD1("quordctl get /app/last --print-value-only"), "kept");
    assert.match(await throughD1(`quordctl lease timetolive ${lease} --keys`), /\[\/app\/last\]/);
    assert.match(
      await throughD1(`set +e; exec 2>&1\n${USERS.try}\ntrue`),
      /^OK\n.*permission denied$/s,
    );
  },

  async "the watchers of both sites are told to read again"() {
    await eventually(async () => assert.match(await atWorkstation("cat watched"), /compacted/));
    const resume = `quordctl watch /app/last --rev ${(await lostRevision()) + 1}`;
    await assert.rejects(throughD1(resume), /required revision has been compacted/);
  },

  async "old voters that come back do not disturb the new cluster"() {
    for (const member of MEMBERS) ip(`link set ${member} master machines`);
    await onEach(MEMBERS, "systemctl start quord");
    assert.equal(await atWorkstation("quordctl get /app/last --print-value-only"), "lost");
    assert.equal(await throughD1("quordctl get /app/last --print-value-only"), "kept");
  },

  async "the way back loses no write"() {
    await onEach(MEMBERS, TAKEOVER.empty);
    const keys = await writingDuring(async () => {
      for (const machine of ALL) await on(machine, BACK.join);
      await onEach(ALL, BACK.unlist);
      await atWorkstation(BACK.wait);
      await onEach(ALL, BACK.list);
      await replicaServes("hello from the second site");
    });
    console.log(`${keys.length} puts were acknowledged on the way back`);
    for (const machine of ALL) {
      assert.ok(
        keys.some((key) => key.includes(machine)),
        `${machine} took no put`,
      );
      const get = `ETCDCTL_ENDPOINTS=${machine}.example:2379 quordctl get /app/back/ --prefix --keys-only`;
      const stored = new Set((await atWorkstation(get)).split("\n"));
      assert.deepEqual(
        keys.filter((key) => !stored.has(key)),
        [],
      );
    }
  },

  async "a mirror copies the prefix to another cluster, without the leased key"() {
    await on(
      "e1",
      `quordutl certs e1.example --out /mnt/other-certs
      echo e1=https://e1.example:2380 > members
      quord --name e1 --members-file members --certs /mnt/other-certs > log 2>&1 &`,
    );
    await atWorkstation(`${MIRROR.run} > mirrored 2>&1 &`);
    const get = "quordctl get /app/ --prefix";
    const expected = (await atWorkstation(get)).replace("/app/last\nkept\n", "");
    const copy = `${get} --certs /mnt/other-certs --endpoints e1.example:2379`;
    await eventually(async () => assert.equal(await on("e1", copy), expected));
  },
};

test("the guide to a second site works as it is typed", async (t) => {
  const shell = await bootSite(t, { hasSecondSite: true });
  if (shell === undefined) return t.skip("systemd needs control groups of version 2");
  on = shell;
  await separateSites(t, ROUND_TRIP_MS);
  await runSteps(t, STEPS);
});

async function lostRevision(): Promise<number> {
  return JSON.parse(await atWorkstation("cat lost.json")).header.revision;
}

async function replicaServes(greeting: string): Promise<void> {
  const printed = await eventually(() => atWorkstation(REPLICA.check));
  assert.match(printed, RegExp(`^greeting\n${greeting}\n.*answer: 4 of 4`, "s"));
  assert.match(await atWorkstation("quordctl member list"), /, d1, .*, true$/m);
}

/** Makes one put after the other on one connection. Prints their latency, and returns its median. */
async function timePuts(when: string, machine: Machine, count: number): Promise<number> {
  // The fragment makes curl repeat the request, and is not sent.
  const url = `https://${machine}.example:2379/v1/keys//app/timed#[1-${count}]`;
  const put = `${CURL} --fail-early -X PUT -d v -o /dev/null -w '%{time_total}\\n' '${url}'`;
  const ms = (await atWorkstation(put))
    .split("\n")
    .map((text) => 1000 * Number(text))
    .toSorted((a, b) => a - b);
  assert.equal(ms.length, count);
  const [median, p99] = [ms[count >> 1]!, ms[Math.floor(0.99 * count)]!];
  console.log(`${count} puts ${when}: median ${median.toFixed(2)} ms, p99 ${p99.toFixed(2)} ms`);
  return median;
}

/** Puts new keys through each member while `work` runs, and returns those that were acknowledged. */
async function writingDuring(work: () => Promise<void>): Promise<string[]> {
  const write = (machine: Machine) =>
    atWorkstation(`for n in $(seq 2000); do
      key=/app/back/${machine}-$n
      ${CURL} -X PUT -d v -o /dev/null https://${machine}.example:2379/v1/keys/$key && echo $key
      [ ! -e enough ] || break; sleep 0.2
    done`);
  const working = work().finally(() => atWorkstation("touch enough"));
  const [lists] = await Promise.all([Promise.all(ALL.map(write)), working]);
  return lists.flatMap((list) => list.split("\n"));
}
