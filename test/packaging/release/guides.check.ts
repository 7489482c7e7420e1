/**
 * Types the guides from docs/guides/cluster.md to recovery.md, in their order, on one cluster. Then
 * it empties the machines, and types the variant of cluster-by-hand.md. The test changes only what
 * a reader is told to change: a member's name, the cluster's id, a revision and an address. It
 * compares the output of recovery.md's steps with the page. repairs*.check.ts type damage.md.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type GuideStep, guideCommands, guideSteps } from "../../lib/manual/commands.ts";
import { eventually } from "../../lib/until.ts";
import {
  APPEND_PRINTED,
  bootSite,
  type Machine,
  MEMBERS,
  replaceMember,
  runSteps,
  type Shell,
  type Steps,
  typeStep,
  withOfferedRevision,
} from "./site.ts";

const cluster = guideCommands("docs/guides/cluster.md");
const CLUSTER = cluster("A secure cluster on three machines", ["certify", "start", "check"]);
const USERS = guideCommands("docs/guides/security.md")("Users", ["add", "try"]);

const discovery = guideCommands("docs/guides/discovery.md");
const AGENT = discovery("On many machines", ["add", "start", "ask"]);
const MAINTENANCE = discovery("Maintenance", ["drain"]);
const TEAM = guideCommands("docs/guides/console.md")("For a team", ["add", "start"]);

const monitoring = guideCommands("docs/guides/monitoring.md");
const METRICS = monitoring("Collecting metrics", ["start", "query"]);
const HEALTH = monitoring("Health checks", ["ask"]);

const backups = guideCommands("docs/guides/backups.md");
const BACKUP = backups("Start the backup", ["copy", "start", "check"]);
const ENCRYPTION = backups("Encryption", ["start", "changeKey"]);
const PIN = guideCommands("docs/guides/production.md")("Pin the cluster id", ["print", "set"]);

const recovery = guideSteps("docs/guides/recovery.md");
const BEGIN = recovery("Before you begin", ["variables"]);
const DELETED = recovery("Keys were deleted or overwritten", ["find", "preview", "apply", "check"]);
const COMPACTED = recovery("The history is compacted", [
  "find",
  "preview",
  "apply",
  "import",
  "check",
]);
const MAJORITY = recovery("One member is lost, and a majority is left", ["startEmpty", "check"]);
const ONE = recovery("One member is left, and the quorum is lost", [
  "takeOver",
  "serves",
  "empty",
  "join",
  "check",
]);
const RESTORE = recovery("Restoring a backup when all members are lost", [
  "stop",
  "list",
  "restore",
  "start",
  "check",
]);
const SNAPSHOT = recovery("Restoring a snapshot when there is no backup", [
  "status",
  "stop",
  "restore",
  "start",
  "check",
]);
const AFTER = recovery("After a restore", ["backUp", "check"]);

const variant = guideCommands("docs/guides/cluster-by-hand.md");
const BY_HAND = {
  ...variant("1. Make the certificates", ["authorities", "certify"]),
  ...variant("2. Start the members", ["start"]),
  ...variant("3. Check the cluster", ["guard"]),
  ...variant("Replace a member", ["replace"]),
  ...variant("Recovery", ["list", "takeOver", "add"]),
};

/** The guides keep one shell on the workstation, which has the variables of this line. */
const [EXPORTS] = CLUSTER.check.split("\n");
const LOSE_DISK = "systemctl stop quord; rm -r /var/lib/quord/default";

let on: Shell;

const atWorkstation = (script: string) => on("workstation", `${EXPORTS}\n${script}`);
const inRecovery = (member: Machine, script: string) =>
  on(member, `${BEGIN.variables.command}\n${script}`);
const onAll = (script: string) => Promise.all(MEMBERS.map((member) => inRecovery(member, script)));
const follow = (member: Machine, step: GuideStep) =>
  typeStep(on, member, BEGIN.variables.command, step);
const followOnAll = (step: GuideStep) => Promise.all(MEMBERS.map((member) => follow(member, step)));
const atRevision = (step: GuideStep, to: string): GuideStep => ({
  ...step,
  command: step.command.replace("41", to),
});

const STEPS: Steps = {
  async "systemd finds no mistake in the units"() {
    const units = "quord.service quord-backup.service quord-agent.service";
    assert.equal(await on("m1", `systemd-analyze verify --man=no ${units} 2>&1`), "");
  },

  "three machines found a cluster": () => setUp(CLUSTER.certify, CLUSTER.start),

  "the application gets only its keys": addUsers,

  async "an agent registers a service, and lists it unless it is drained"() {
    await atWorkstation(AGENT.add);
    await on("m2", "mkdir api; cd api; touch healthz; python3 -m http.server 8080 > log 2>&1 &");
    // The agent finds its own address by the default route.
    await on("m2", "ip route add default dev eth0");
    await on("m2", AGENT.start);
    const lists = (instances: RegExp): Promise<void> =>
      eventually(async () => assert.match(await on("m2", AGENT.ask), instances));
    const healthy = /"health":"true".*"address":"192.0.2.2:8080"/s;
    await lists(healthy);
    const [drain, undo] = MAINTENANCE.drain.replaceAll("10.0.0.7", "192.0.2.2").split("\n");
    await atWorkstation(drain!);
    await lists(/"instances":\[\]/);
    await atWorkstation(undo!);
    await lists(healthy);
    await on("m2", "systemctl disable --now quord-agent");
  },

  async "a person signs in to the team's console, and gets only their keys"() {
    await atWorkstation(TEAM.add);
    const pid = await atWorkstation(`${TEAM.start} > console.log 2>&1 & echo $!`);
    const curl = (path: string, flags = ""): Promise<string> =>
      atWorkstation(
        `curl -sS --cacert web-certs/ca.crt ${flags} https://workstation.example:8443/${path}`,
      );
    const form = JSON.stringify({
      name: "alice",
      password: await atWorkstation("cat alice.password"),
    });
    const { token } = JSON.parse(await eventually(() => curl("api/session", `--json '${form}'`)));
    const asAlice = `--oauth2-bearer ${token}`;
    assert.match(await curl("v1/keys/%2Fapp/colour", asAlice), /blue/);
    assert.match(await curl("v1/keys/greeting", asAlice), /"status":403/);
    assert.match(await curl("v1/keys/%2Fapp/colour"), /"status":401/);
    await atWorkstation(`kill ${pid}`);
  },

  async "Prometheus starts with the alerts, and a member answers a health check"() {
    await atWorkstation(METRICS.start);
    await prints("curl localhost:9090/api/v1/rules", /QuordBackupIsOld.*QuordMemberIsDown/);
    assert.match(await atWorkstation(HEALTH.ask), /"health":"true"/);
  },

  async "the backup has the application's key"() {
    await atWorkstation(BACKUP.copy);
    await on("m1", BACKUP.start);
    await backupHas("blue");
  },

  "the members restart with the cluster's id": pinClusterId,

  async "deleted keys are rolled back"() {
    const before = await revision();
    await atWorkstation("quordctl del /app/ --prefix");
    for (const step of Object.values(DELETED)) await follow("m1", atRevision(step, before));
    await allServe("blue");
  },

  async "they come from the backup after a compaction"() {
    const before = await revision();
    await atWorkstation(`quordctl put /app/colour wrong; quordctl compact $((${before} + 1))`);
    await backupHas("wrong");
    for (const step of [COMPACTED.find, COMPACTED.preview, COMPACTED.apply, COMPACTED.check])
      await follow("m1", atRevision(step, before));
    await allServe("blue");
    await atWorkstation("quordctl put /app/colour wrong");
    await follow("m1", atRevision(COMPACTED.import, before));
    await allServe("blue");
  },

  async "a member that has lost its disk joins under a new id"() {
    const idOfThird = () => atWorkstation("quordctl member list | grep m3, | cut -d, -f1");
    const before = await idOfThird();
    await follow("m3", MAJORITY.startEmpty);
    await allServe("blue");
    await eventually(() => follow("m1", MAJORITY.check));
    assert.notEqual(await idOfThird(), before);
  },

  // Prometheus has had the time of the steps above for its first scrapes.
  "Prometheus has scraped the members and the backup": () =>
    prints(`${METRICS.query} | grep -c '=> 1 '`, /^4$/),

  async "one member goes on alone, and the others join it"() {
    await goOnWithThird(async () => {
      await follow("m3", ONE.takeOver);
      await follow("m3", ONE.serves);
    });
    for (const member of MEMBERS.toReversed()) await follow(member, ONE.join);
    await eventually(() => follow("m1", ONE.check));
    await finishRestore("blue");
  },

  async "the backup is restored"() {
    await atWorkstation("quordctl put /app/colour green");
    await backupHas("green");
    await followOnAll(RESTORE.stop);
    await follow("m1", RESTORE.list);
    await restore(RESTORE);
    await finishRestore("green");
  },

  async "a snapshot is restored"() {
    await atWorkstation(`
      ETCDCTL_ENDPOINTS=m1.example:2379 quordctl snapshot save /mnt/backups/snapshot.db
      quordctl put /app/colour lost`);
    await follow("m1", SNAPSHOT.status);
    await followOnAll(SNAPSHOT.stop);
    const offered = await withOfferedRevision(
      (script) => inRecovery("m1", script),
      SNAPSHOT.restore,
    );
    await restore({ ...SNAPSHOT, restore: offered });
    await finishRestore("green");
  },

  async "the backup is encrypted, and its key is changed"() {
    await on("m1", `${ENCRYPTION.start}\n${ENCRYPTION.changeKey}\nhead -1 $KEY > new.key`);
    await atWorkstation("quordctl put /app/colour secret");
    const get = 'quordutl backup get "$BACKUP" /app/ --prefix';
    await eventually(async () => {
      assert.equal(
        await inRecovery("m1", `${get} --encryption-key-file new.key`),
        "colour: secret",
      );
    });
    await assert.rejects(inRecovery("m1", get), /encrypted/);
  },

  async "by hand: three machines found a cluster, which takes the same users"() {
    await onAll("systemctl stop quord quord-backup; rm -r /var/lib/quord/* /etc/quord");
    await atWorkstation("systemctl stop prometheus; rm -r certs");
    await setUp(`${BY_HAND.authorities}\n${BY_HAND.certify}`, BY_HAND.start);
    await onAll(BY_HAND.guard);
    await addUsers();
  },

  async "by hand: a member is replaced"() {
    await on("m3", LOSE_DISK);
    await replaceMember(atWorkstation, BY_HAND.replace, () =>
      on("m3", MAJORITY.startEmpty.command),
    );
    await allServe("blue");
  },

  async "by hand: one member goes on alone, and gets a second one"() {
    await onAll(BY_HAND.list);
    await goOnWithThird(() => inRecovery("m3", BY_HAND.takeOver));
    const start = `${APPEND_PRINTED}\n${MAJORITY.startEmpty.command}`;
    await replaceMember(atWorkstation, BY_HAND.add, () => on("m2", start));
    await serves("m2", "blue");
  },
};

test("the guides work as they are typed", async (t) => {
  const shell = await bootSite(t);
  if (shell === undefined) return t.skip("systemd needs control groups of version 2");
  on = shell;
  await runSteps(t, STEPS);
});

async function setUp(certify: string, start: string): Promise<void> {
  await on("workstation", certify);
  for (const member of MEMBERS) await on(member, start.replace("NAME=m1", `NAME=${member}`));
  await prints(CLUSTER.check, /^OK\n/);
}

async function addUsers(): Promise<void> {
  await atWorkstation(USERS.add);
  const printed = await atWorkstation(`set +e; exec 2>&1\n${USERS.try}\ntrue`);
  assert.match(printed, /^OK\n.*permission denied$/s);
}

async function revision(): Promise<string> {
  return String(JSON.parse(await atWorkstation("quordctl get greeting -w json")).header.revision);
}

async function pinClusterId(): Promise<void> {
  const id = (await atWorkstation(PIN.print)).split(" ").at(-1);
  for (const member of MEMBERS) await on(member, PIN.set.replace(/^ID=\w+/, `ID=${id}`));
}

async function goOnWithThird(takeOver: () => Promise<unknown>): Promise<void> {
  await Promise.all([on("m1", LOSE_DISK), on("m2", LOSE_DISK)]);
  await takeOver();
  await Promise.all([follow("m1", ONE.empty), follow("m2", ONE.empty)]);
  assert.ok(Number(await eventually(revision)) > 1e9);
}

async function restore(steps: Record<"restore" | "start" | "check", GuideStep>): Promise<void> {
  for (const member of MEMBERS) await follow(member, steps.restore);
  await followOnAll(steps.start);
  await eventually(() => follow("m1", steps.check));
  assert.ok(Number(await revision()) >= 1e9, "the restore has bumped the revision");
}

async function finishRestore(colour: string): Promise<void> {
  await allServe(colour);
  await pinClusterId();
  await follow("m1", AFTER.backUp);
  await backupHas(colour);
  await follow("m1", AFTER.check);
}

/** Repeats a script on the workstation until it prints what is expected. */
function prints(script: string, expected: RegExp): Promise<void> {
  return eventually(async () => assert.match(await atWorkstation(script), expected));
}

function serves(member: Machine, colour: string): Promise<void> {
  const get = `ETCDCTL_ENDPOINTS=${member}.example:2379 quordctl get /app/colour`;
  return prints(get, new RegExp(`\n${colour}$`));
}

async function allServe(colour: string): Promise<void> {
  await Promise.all(MEMBERS.map((member) => serves(member, colour)));
}

function backupHas(colour: string): Promise<void> {
  return eventually(async () => {
    assert.match(await inRecovery("m1", BACKUP.check), new RegExp(`colour: ${colour}$`));
  });
}
