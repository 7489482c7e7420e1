/** The commands of docs/guides/recovery.md, as they are written, on three machines with the package. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { run, writeTree } from "../../../tools/release/system.ts";
import { guideCommands } from "../../lib/manual/commands.ts";
import { eventually } from "../../lib/until.ts";
import { type Box, RELEASE } from "./box.ts";
import { boot, makeGroup, shellOn, UNITS } from "./systemd.ts";

const commands = guideCommands("docs/guides/recovery.md");
const { variables } = commands("Before you begin", ["variables"]);
const DELETED = commands("Keys were deleted or overwritten", ["rollback"]);
const COMPACTED = commands("The history is compacted", ["rollback"]);
const MAJORITY = commands("A majority is left", ["aside", "replace", "start"]);
const ONE = commands("One member is left", ["force", "replace"]);
const BACKUP = commands("Restoring a backup", ["aside", "restore", "start", "backUp"]);
const SNAPSHOT = commands("Nothing is left but a snapshot", ["restore"]);

const MEMBERS = [1, 2, 3];

const settingsOf = (n: number): string => `ETCD_NAME=m${n}
ETCD_LISTEN_CLIENT_URLS=http://10.0.0.${n}:2379
ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.${n}:2379
ETCD_LISTEN_PEER_URLS=http://10.0.0.${n}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.${n}:2380
ETCD_INITIAL_CLUSTER=${MEMBERS.map((i) => `m${i}=http://10.0.0.${i}:2380`)}`;

/** The page shows the restore of m1, and tells the others to give their own name and address. */
const forMember = (n: number, restore: string): string =>
  restore.replace(/--name m1 (\S+ http:\S+)1:/, `--name m${n} $1${n}:`);

test("the guide to recovery", async (t) => {
  const shared = writeTree({ ...UNITS, "quord.deb": readFileSync(`${RELEASE}.deb`) });
  const machines: Box[] = [];
  for (const n of MEMBERS) {
    const group = makeGroup();
    if (group === undefined) return t.skip("systemd needs control groups of version 2");
    // The checks have a network of their own, in which these addresses are on loopback.
    run(["ip", "address", "add", `10.0.0.${n}/32`, "dev", "lo"]);
    machines.push(await boot(t, shared, group));
  }
  const on = (n: number, script: string) => shellOn(machines[n - 1]!, `${variables}\n${script}`);
  const onAll = (script: (n: number) => string) =>
    Promise.all(MEMBERS.map((n) => on(n, script(n))));
  const shop = "quordctl get shop/ --prefix --print-value-only --command-timeout 30s";
  const serves = (n: number, values: string) =>
    eventually(async () => {
      assert.equal(await on(n, `ETCDCTL_ENDPOINTS=10.0.0.${n}:2379 ${shop}`), values);
    });
  const allServe = (values: string) => Promise.all(MEMBERS.map((n) => serves(n, values)));
  const backupHas = (key: string, suffix = "") =>
    eventually(() => on(1, `quordutl backup get "$BACKUP${suffix}" ${key}`));
  /** Resolves when `member replace` has printed the settings of the new member. */
  const replacing = async (command: string) => {
    await on(1, "rm -f /mnt/said");
    const done = on(1, `${command} > /mnt/said`);
    await Promise.race([done, eventually(() => on(1, "grep -q CLUSTER_STATE= /mnt/said"))]);
    return { done };
  };

  await onAll(() => "dpkg -i /mnt/quord.deb");
  await onAll((n) => `echo "${settingsOf(n)}" >> /etc/default/quord`);
  await onAll(() => "systemctl start quord");
  await on(
    1,
    `chmod 755 /mnt; install -d -o quord-backup "$BACKUP"
    echo "DAEMON_ARGS=--to $BACKUP\nETCDCTL_ENDPOINTS=$ETCDCTL_ENDPOINTS" >> /etc/default/quord-backup
    systemctl start quord-backup
    quordctl put shop/a 1; quordctl put shop/b 2`,
  );
  await backupHas("shop/b");
  await on(1, "for i in $(seq 4 41); do quordctl put other $i; done");

  await t.test("deleted keys are rolled back", async () => {
    await on(1, "quordctl del shop/ --prefix");
    assert.match(await on(1, DELETED.rollback), /^revision 42 .*\n +deleted shop/);
    await allServe("1\n2");
  });

  await t.test("they come from the backup after a compaction", async () => {
    await on(1, "quordctl del shop/ --prefix; quordctl put mark 1; quordctl compact 45");
    await backupHas("mark");
    assert.match(await on(1, COMPACTED.rollback), /^revision 44 .*\n +deleted shop/m);
    await allServe("1\n2");
  });

  await t.test("a member is replaced", async () => {
    await on(3, MAJORITY.aside);
    const { done } = await replacing(MAJORITY.replace);
    await on(3, MAJORITY.start);
    await done;
    await allServe("1\n2");
  });

  await t.test("one member goes on alone, and gets a second one", async () => {
    await Promise.all([on(2, MAJORITY.aside), on(3, MAJORITY.aside)]);
    await on(1, "systemctl stop quord-backup");
    await on(1, ONE.force);
    const header = await on(1, "ETCDCTL_ENDPOINTS=10.0.0.1:2379 quordctl get mark -w fields");
    assert.match(header, /"Revision" : 10000000\d\d/);
    await on(1, "! grep FORCE /etc/default/quord");
    const { done } = await replacing(ONE.replace);
    await on(2, "grep -o 'ETCD_.*' /mnt/said >> /etc/default/quord; systemctl start quord");
    await done;
    await serves(2, "1\n2");
  });

  await t.test("the backup is restored, and the new cluster is backed up", async () => {
    await on(1, 'mv "$BACKUP/quord-v1" /mnt/backups/old; systemctl start quord-backup');
    await on(1, "quordctl put shop/c 3");
    await backupHas("shop/c");
    await onAll(() => BACKUP.aside);
    for (const n of MEMBERS) await on(n, forMember(n, BACKUP.restore));
    await onAll(() => BACKUP.start);
    await allServe("1\n2\n3");
    await on(1, BACKUP.backUp);
    await backupHas("shop/c", "/restored");
  });

  await t.test("a snapshot is restored", async () => {
    await on(1, "ETCDCTL_ENDPOINTS=10.0.0.1:2379 quordctl snapshot save /mnt/backups/snapshot.db");
    await on(1, "quordctl put shop/d 4");
    await onAll(() => BACKUP.aside);
    await onAll((n) => forMember(n, SNAPSHOT.restore));
    await onAll(() => BACKUP.start);
    await allServe("1\n2\n3");
  });
});
