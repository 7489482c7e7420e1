/**
 * The commands of docs/guides/cluster.md and first-day.md, as they are written, on three machines
 * with the package. The workstation is a folder on the first machine, and `scp` is a local copy.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { run, writeTree } from "../../../tools/release/system.ts";
import { guideCommands } from "../../lib/manual/commands.ts";
import { eventually } from "../../lib/until.ts";
import { type Box, RELEASE } from "./box.ts";
import { boot, makeGroup, shellOn, UNITS } from "./systemd.ts";

const cluster = guideCommands("docs/guides/cluster.md");
const firstDay = guideCommands("docs/guides/first-day.md");
const CLUSTER = cluster("A secure cluster on three machines", ["certify", "start", "check"]);
const USERS = firstDay("Add users", ["add", "try"]);
const BACKUP = firstDay("Back it up", ["start", "check"]);
const DISK = firstDay("Lose a disk", ["lose", "check"]);

const MEMBERS = [1, 2, 3];
const HOSTS = MEMBERS.map((n) => `192.0.2.${n} m${n}.example`).join("\n");

/** The home of root on the machine HOST is /mnt/root@HOST:, so `cp` can take scp's arguments. */
const WORKSTATION = `cd /mnt; scp() { cp "$@"; }`;
const homeOf = (n: number): string => `/mnt/root@m${n}.example:`;

test("the guides to a cluster and to its first day", async (t) => {
  const shared = writeTree({ ...UNITS, "quord.deb": readFileSync(`${RELEASE}.deb`) });
  const ip = (words: string) => run(["ip", ...words.split(" ")]);
  const machines: Box[] = [];
  // The checks have a network of their own. Each member listens on all interfaces of its machine.
  ip("link add machines up type bridge");
  t.after(() => ip("link delete machines"));
  for (const n of MEMBERS) {
    const group = makeGroup();
    if (group === undefined) return t.skip("systemd needs control groups of version 2");
    const box = await boot(t, shared, group, ["--net"]);
    ip(`link add m${n} master machines up type veth peer name eth0 netns ${box.pid}`);
    await shellOn(
      box,
      `ip address add 192.0.2.${n}/24 dev eth0; ip link set eth0 up; ip link set lo up
      echo "${HOSTS}" >> /etc/hosts; chmod 755 /mnt; mkdir ${homeOf(n)}`,
    );
    machines.push(box);
  }
  const on = (n: number, script: string) => shellOn(machines[n - 1]!, `cd ${homeOf(n)}\n${script}`);
  const [variables] = CLUSTER.check.split("\n");
  const atWorkstation = (script: string) => on(1, `${WORKSTATION}\n${variables}\n${script}`);
  await Promise.all(MEMBERS.map((n) => on(n, "dpkg -i /mnt/quord.deb")));

  await t.test("systemd finds no mistake in the units", async () => {
    const units = "quord.service quord-backup.service quord-agent.service";
    assert.equal(await on(1, `systemd-analyze verify --man=no ${units} 2>&1`), "");
  });

  await t.test("three machines found a cluster", async () => {
    await on(1, `${WORKSTATION}\n${CLUSTER.certify}`);
    for (const n of MEMBERS) await on(n, CLUSTER.start.replace("NAME=m1", `NAME=m${n}`));
    assert.match(await eventually(() => atWorkstation(CLUSTER.check)), /^OK\n/);
  });

  await t.test("the application gets only its keys", async () => {
    await atWorkstation(USERS.add);
    const said = await atWorkstation(`set +e; exec 2>&1\n${USERS.try}\ntrue`);
    assert.match(said, /^OK\n.*permission denied$/s);
  });

  await t.test("the backup has the application's key", async () => {
    await atWorkstation(`cp certs/backup.crt certs/backup.key certs/ca.crt ${homeOf(1)}`);
    await on(1, BACKUP.start);
    await eventually(async () => assert.match(await on(1, BACKUP.check), /colour: blue$/));
  });

  await t.test("a member that has lost its disk has the key again", async () => {
    const idOfThird = () => atWorkstation("quordctl member list | grep m3, | cut -d, -f1");
    const before = await idOfThird();
    await on(3, DISK.lose);
    assert.match(await eventually(() => atWorkstation(DISK.check)), /colour\nblue$/);
    assert.notEqual(await idOfThird(), before);
  });
});
