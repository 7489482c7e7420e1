/** The machines that the guides speak of: m1.example to m3.example, a workstation, and a second site. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { run, writeTree } from "../../../tools/release/system.ts";
import type { GuideStep } from "../../lib/manual/commands.ts";
import { assertShown } from "../../lib/manual/output.ts";
import { eventually } from "../../lib/until.ts";
import type { Box } from "./box.ts";
import { boot, makeGroup, shellOn, UNITS } from "./systemd.ts";
import { RELEASE } from "./under-test.ts";

export const MEMBERS = ["m1", "m2", "m3"] as const;
const FIRST_SITE = [...MEMBERS, "workstation"] as const;
export const SECOND_SITE = ["d1", "e1"] as const;
const MACHINES = [...FIRST_SITE, ...SECOND_SITE] as const;

export type Machine = (typeof MACHINES)[number];

/** Runs a script in root's home on a machine. See `shellOn`. */
export type Shell = (machine: Machine, script: string) => Promise<string>;

export const addressOf = (machine: Machine): string => `192.0.2.${MACHINES.indexOf(machine) + 1}`;
const HOSTS = MACHINES.map((machine) => `${addressOf(machine)} ${machine}.example`).join("\n");

/** Each member's home is a folder of the workstation's home, so `cp` can take scp's arguments. */
const homeOf = (machine: Machine): string =>
  machine === "workstation" ? "/mnt" : `/mnt/root@${machine}.example:`;
const SCP = 'scp() { cp "$@"; }';

/** Lets script(1) open a terminal. */
const TERMINALS =
  "mkdir -p /dev/pts; mount -t devpts -o newinstance none /dev/pts; ln -sf pts/ptmx /dev/ptmx";

/** Debian's unit without its sandbox, which systemd cannot set up in these machines. */
const PROMETHEUS_UNIT = "[Service]\nUser=prometheus\nExecStart=/usr/bin/prometheus\n";

/** Runs ip(8) outside the machines. There, each has a link of its name on the bridge `machines`. */
export function ip(words: string): void {
  run(["ip", ...words.split(" ")]);
}

/**
 * Boots the machines, each with systemd, the package and its own address. They share /mnt. Resolves
 * to undefined without control groups of version 2.
 */
export async function bootSite(
  t: TestContext,
  { hasSecondSite = false } = {},
): Promise<Shell | undefined> {
  const shared = writeTree({
    ...UNITS,
    "units/prometheus.service": PROMETHEUS_UNIT,
    "quord.deb": readFileSync(`${RELEASE}.deb`),
  });
  const machines = hasSecondSite ? MACHINES : FIRST_SITE;
  const boxes = new Map<Machine, Box>();
  // checks.ts has given the checks a network of their own.
  ip("link add machines up type bridge");
  t.after(() => ip("link delete machines"));
  for (const machine of machines) {
    const group = makeGroup();
    if (group === undefined) return undefined;
    const box = await boot(t, shared, group, ["--net"]);
    ip(`link add ${machine} master machines up type veth peer name eth0 netns ${box.pid}`);
    await shellOn(
      box,
      `ip address add ${addressOf(machine)}/24 dev eth0; ip link set eth0 up; ip link set lo up
      echo "${HOSTS}" >> /etc/hosts; chmod 755 /mnt; mkdir -p ${homeOf(machine)}
      ${TERMINALS}`,
    );
    boxes.set(machine, box);
  }
  const shell: Shell = (machine, script) =>
    shellOn(boxes.get(machine)!, `cd ${homeOf(machine)}; ${SCP}\n${script}`);
  await Promise.all(machines.map((machine) => shell(machine, "dpkg -i /mnt/quord.deb")));
  return shell;
}

/**
 * Types a step of a guide after the lines of `prelude`, and compares what it prints with the page.
 * It runs at a terminal, because the programs print other text for a person than for a script.
 */
export async function typeStep(
  on: Shell,
  machine: Machine,
  prelude: string,
  { command, output }: GuideStep,
): Promise<void> {
  const quoted = `${prelude}\n${command}`.replaceAll("'", "'\\''");
  const bytes = await on(machine, `script -qec '${quoted}' /dev/null`);
  assertShown(Buffer.from(bytes, "latin1").toString(), output);
}

/** The step of `snapshot restore`, with the revision that `type` gets from a run without one. */
export async function withOfferedRevision(
  type: (script: string) => Promise<string>,
  step: GuideStep,
): Promise<GuideStep> {
  const flag = /--new-revision=\d+/;
  const refusal = await type(`exec 2>&1\n${step.command.replace(flag, "")}\ntrue`);
  assert.match(refusal, flag);
  return { ...step, command: step.command.replace(flag, flag.exec(refusal)![0]) };
}

/** Gives a member the settings that `replaceMember` has printed. */
export const APPEND_PRINTED = "grep -o 'ETCD_.*' /mnt/printed >> /etc/default/quord";

/** Types a `member replace`, and starts the member when the command has printed its settings. */
export async function replaceMember(
  type: (script: string) => Promise<string>,
  command: string,
  start: () => Promise<unknown>,
): Promise<void> {
  await type("rm -f /mnt/printed");
  await Promise.all([
    type(`${command} > /mnt/printed`),
    eventually(() => type("grep CLUSTER_STATE= /mnt/printed")).then(start),
  ]);
}

/** Steps by their claims. */
export type Steps = Readonly<Record<string, () => Promise<void>>>;

export async function runSteps(t: TestContext, steps: Steps): Promise<void> {
  for (const [claim, step] of Object.entries(steps)) {
    // Each step needs those before it, so the first failure ends the test.
    const done = step();
    await t.test(claim, () => done);
    await done;
  }
}
