/**
 * Types docs/guides/damage.md, and the steps of recovery.md for a full database, on the cluster of
 * the guides. Each step first causes its trouble, and compares the output with the page.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type GuideStep, guideCommands, guideSteps } from "../../lib/manual/commands.ts";
import { eventually } from "../../lib/until.ts";
import {
  bootSite,
  type Machine,
  MEMBERS,
  runSteps,
  type Shell,
  type Steps,
  typeStep,
} from "./site.ts";

const cluster = guideCommands("docs/guides/cluster.md");
const CLUSTER = cluster("A secure cluster on three machines", ["certify", "start", "check"]);
const USERS = guideCommands("docs/guides/security.md")("Users", ["add", "try"]);

const recovery = guideSteps("docs/guides/recovery.md");
const BEGIN = recovery("Before you begin", ["variables"]);
const FULL = recovery("The database is full", [
  "usage",
  "delete",
  "compact",
  "defragment",
  "sizes",
  "disarm",
  "check",
]);
const ONE = recovery("One member is left, and the quorum is lost", [
  "takeOver",
  "serves",
  "empty",
  "join",
  "check",
]);

const damage = guideSteps("docs/guides/damage.md");
const DAMAGED = damage("One member is damaged", ["log", "list", "check"]);
const LATE = damage("A disk that is mounted late", ["restart", "check"]);
const DIVERGED = damage("Diverged history", [
  "copy",
  "takeOver",
  "start",
  "export",
  "import",
  "check",
  "copyStale",
  "findWinner",
  "checkAll",
]);
const DISPUTE = damage("The members' data differs, and no majority agrees", [
  "doctor",
  "save",
  "compare",
  "lead",
  "replace",
  "check",
]);
const LAST = damage("The last copy is damaged", ["code", "copy", "accept", "unset", "check"]);
const FILES = damage("Only a member's files are left", [
  "copy",
  "stop",
  "restore",
  "start",
  "check",
]);
const VERIFY = damage("Verify a stopped member", ["verify", "start"]);

const DATA = "/var/lib/quord/default";
const STALE_VOTERS = ["m1", "m2"] as const;
/** These machines have no journal, so the service logs into a file. */
const LOG_TO_FILE = `mkdir /etc/systemd/system/quord.service.d
  printf '[Service]\\nStandardError=append:/var/log/quord\\n' > /etc/systemd/system/quord.service.d/log.conf
  systemctl daemon-reload`;
const PRELUDE = `${BEGIN.variables.command}\njournalctl() { cat /var/log/quord; }`;
/** A value that occurs nowhere else in a member's files. */
const MARK = "precious-value";

let on: Shell;

const follow = (member: Machine, step: GuideStep) => typeStep(on, member, PRELUDE, step);
const check = (step: GuideStep) => eventually(() => follow("m1", step));
const atFirst = (script: string) => on("m1", `${PRELUDE}\n${script}`);
const onEach = (machines: readonly Machine[], script: string) =>
  Promise.all(machines.map((machine) => on(machine, script)));
const followOnEach = (machines: readonly Machine[], step: GuideStep) =>
  Promise.all(machines.map((machine) => follow(machine, step)));
const set = (setting: string): string => `echo ETCD_${setting} >> /etc/default/quord`;
const unset = (name: string): string => `sed -i /${name}/d /etc/default/quord`;
const corrupt = (file: string): string =>
  `sed -i s/${MARK}/${MARK.toUpperCase()}/g ${DATA}/member/${file}`;

const STEPS: Steps = {
  async "three machines found a cluster with users and a small quota"() {
    await on("workstation", CLUSTER.certify);
    await onEach(MEMBERS, LOG_TO_FILE);
    for (const member of MEMBERS)
      await on(member, CLUSTER.start.replace("NAME=m1", `NAME=${member}`));
    await eventually(() => on("workstation", CLUSTER.check));
    await on("workstation", `${CLUSTER.check.split("\n")[0]}\n${USERS.add}\nmkdir backups`);
    await on("m1", "install -D -t /etc/quord/backup-certs /mnt/certs/ca.crt /mnt/certs/backup.*");
    await onEach(
      MEMBERS,
      `${unset("LOW_SPACE")}; ${set("QUOTA_BACKEND_BYTES=8000000")}; systemctl restart quord`,
    );
    await put("/app/colour blue");
  },

  async "a full database takes puts again"() {
    const fill = "for n in $(seq 20); do printf %01000000d 0 | quordctl put /logs/$n; done";
    await assert.rejects(atFirst(fill), /database space exceeded/);
    for (const step of Object.values(FULL)) await follow("m1", step);
  },

  async "a stopped member is verified"() {
    for (const step of Object.values(VERIFY)) await follow("m3", step);
  },

  async "a damaged member replaces itself"() {
    await putMark();
    await on("m3", `systemctl stop quord; ${corrupt("snap/db")}; systemctl start quord`);
    await follow("m3", DAMAGED.log);
    await follow("m3", DAMAGED.list);
    await check(DAMAGED.check);
  },

  async "members that started before their disks were mounted get their data back"() {
    await onEach(MEMBERS, `systemctl stop quord; mv ${DATA} ${DATA}.disk`);
    await onEach(MEMBERS, "systemctl start quord");
    assert.equal(await eventually(() => atFirst("quordctl get /app/colour")), "");
    await onEach(MEMBERS, `mv ${DATA} ${DATA}.hidden; mv ${DATA}.disk ${DATA}`);
    await followOnEach(MEMBERS, LATE.restart);
    await check(LATE.check);
  },

  async "the writes that only one member has are recovered"() {
    await revertTwoVoters("green", 0);
    await on("m3", "systemctl start --no-block quord");
    await eventually(() => on("m3", `ls -d ${DATA}/member.damaged-*`));
    await follow("m3", DIVERGED.copy);
    await exportFromCopy("m3");
    await follow("m1", DIVERGED.import);
    await check(DIVERGED.check);
  },

  async "the last leader takes over from two stale voters that have stopped"() {
    await revertTwoVoters("red", 6);
    await put("/app/size large");
    await onEach(STALE_VOTERS, "systemctl stop quord");
    await on("m3", "systemctl start --no-block quord");
    // One stale voter runs at a time, so only the third member can win an election.
    for (const member of STALE_VOTERS) {
      await on(member, "systemctl start --no-block quord");
      await eventually(async () => {
        assert.match(
          await on(member, "curl -s localhost:2381/damage"),
          /only copy of newer writes/,
        );
      });
    }
    await followOnEach(STALE_VOTERS, DIVERGED.copyStale);
    await follow("m3", DIVERGED.findWinner);
    await follow("m3", ONE.takeOver);
    await joinThird();
    assert.equal(
      await eventually(() => atFirst("quordctl get /app/ --prefix")),
      "/app/colour\nred",
    );
    await exportFromCopy("m1");
    await atFirst(DIVERGED.import.command);
    await check(DIVERGED.checkAll);
    assert.equal(await atFirst("quordctl get /app/size"), "/app/size\nlarge");
  },

  async "a dispute among three members is ended"() {
    await restoreDifferentSnapshots();
    // The exit status 2 of doctor stands for a critical finding.
    await check({ ...DISPUTE.doctor, command: `${DISPUTE.doctor.command}; [ $? = 2 ]` });
    for (const step of [DISPUTE.save, DISPUTE.compare, DISPUTE.lead]) await follow("m1", step);
    await follow("m2", DISPUTE.replace);
    await check(DISPUTE.check);
  },

  async "the last copy starts on its damaged database file"() {
    await putMark();
    await onEach(MEMBERS, "systemctl stop quord");
    await on("m3", `${corrupt("snap/db")}; systemctl start --no-block quord`);
    const printed = await eventually(() => on("m3", LAST.code.command));
    await follow("m3", LAST.code);
    await follow("m3", LAST.copy);
    const command = LAST.accept.command.replace(/^CODE=\w+/, `CODE=${printed.split("=")[1]}`);
    await follow("m3", { ...LAST.accept, command });
    await follow("m3", LAST.unset);
    await on("m3", ONE.takeOver.command);
    await joinThird();
    await check(LAST.check);
  },

  async "a member's files are restored up to the damage in its WAL"() {
    await on("m3", `${set("BACKEND_BATCH_INTERVAL=1h")}; systemctl restart quord`);
    await put("/app/colour green");
    await putMark();
    await put("/app/colour lost");
    await atFirst("ETCDCTL_ENDPOINTS=m3.example:2379 quordctl get /app/colour");
    await on(
      "m3",
      `systemctl kill -s KILL quord; systemctl stop quord; ${unset("BATCH_INTERVAL")}; ${corrupt("wal/*.wal")}`,
    );
    await follow("m3", FILES.copy);
    await followOnEach(MEMBERS, FILES.stop);
    await followOnEach(MEMBERS, FILES.restore);
    await followOnEach(MEMBERS, FILES.start);
    await check(FILES.check);
  },
};

test("the repairs work as they are typed", async (t) => {
  const shell = await bootSite(t);
  if (shell === undefined) return t.skip("systemd needs control groups of version 2");
  on = shell;
  await runSteps(t, STEPS);
});

async function put(words: string): Promise<void> {
  await eventually(() => atFirst(`quordctl put ${words}`));
}

/** Returns when the third member has applied the put. */
async function putMark(): Promise<void> {
  await eventually(() => atFirst(`ETCDCTL_ENDPOINTS=m3.example:2379 quordctl put mark ${MARK}`));
}

/** Leaves the stale voters running on older copies, and stops the third member, which has `colour`. */
async function revertTwoVoters(colour: string, elections: number): Promise<void> {
  // A member repairs itself only once a day, unless the data of the last repair is gone.
  await onEach(MEMBERS, `rm -rf ${DATA}/member.damaged-*`);
  for (const member of STALE_VOTERS)
    await on(member, `systemctl stop quord; cp -a ${DATA} ${DATA}.stale; systemctl start quord`);
  const follower = "$(quordctl endpoint status | grep -v true | head -1 | cut -d, -f2)";
  for (let i = 0; i < elections; i++)
    await eventually(() => atFirst(`quordctl move-leader ${follower}`));
  // With a database file that ends beyond the others' logs, no comparison of states comes first.
  const puts = `for n in $(seq 20); do quordctl put /app/colour ${colour}; done`;
  await eventually(() => atFirst(`ETCDCTL_ENDPOINTS=m3.example:2379\n${puts}`));
  await on("m3", "systemctl stop quord");
  await onEach(STALE_VOTERS, `systemctl stop quord; rm -r ${DATA}; mv ${DATA}.stale ${DATA}`);
  await onEach(STALE_VOTERS, "systemctl start quord");
}

async function exportFromCopy(member: Machine): Promise<void> {
  await follow(member, DIVERGED.takeOver);
  const pid = await on(member, `${DIVERGED.start.command} > copy.log 2>&1 & echo $!`);
  await eventually(() => follow(member, DIVERGED.export));
  await on(member, `kill ${pid}`);
}

async function joinThird(): Promise<void> {
  await followOnEach(STALE_VOTERS, ONE.empty);
  for (const member of MEMBERS.toReversed()) await follow(member, ONE.join);
}

async function restoreDifferentSnapshots(): Promise<void> {
  for (const [member, colour] of [
    ["m1", "blue"],
    ["m2", "green"],
    ["m3", "red"],
  ]) {
    await atFirst(`ETCDCTL_ENDPOINTS=m1.example:2379
      quordctl put /app/colour ${colour}; quordctl snapshot save /mnt/backups/${member}.db`);
  }
  await onEach(
    MEMBERS,
    `. /etc/default/quord; systemctl stop quord; rm -r ${DATA}
    quordutl snapshot restore /mnt/backups/$ETCD_NAME.db --data-dir ${DATA} --name $ETCD_NAME \\
      --members-file /etc/quord/members --initial-cluster-token dispute
    chown -R quord:quord ${DATA}`,
  );
  await onEach(MEMBERS, "systemctl start quord");
}
