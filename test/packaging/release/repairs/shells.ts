/** The shells in which a repair is typed. A process has one site, which `runRepairs` boots. */
import type { TestContext } from "node:test";
import type { GuideStep } from "../../../lib/manual/commands.ts";
import { eventually } from "../../../lib/until.ts";
import {
  bootSite,
  type Machine,
  MEMBERS,
  runSteps,
  type Shell,
  type Steps,
  typeStep,
} from "../site.ts";
import { BEGIN, CLUSTER, USERS } from "./pages.ts";

export const DATA = "/var/lib/quord/default";
/** These machines have no journal, so the service logs into a file. */
const LOG_TO_FILE = `cd /etc/systemd/system; mkdir quord.service.d
  printf '[Service]\\nStandardError=append:/var/log/quord\\n' > quord.service.d/log.conf
  systemctl daemon-reload`;
const PRELUDE = `${BEGIN.variables.command}\njournalctl() { cat /var/log/quord; }`;

let shell: Shell;

export async function runRepairs(t: TestContext, steps: Steps): Promise<void> {
  const booted = await bootSite(t);
  if (booted === undefined) return t.skip("systemd needs control groups of version 2");
  shell = booted;
  await runSteps(t, steps);
}

export const on: Shell = (machine, script) => shell(machine, script);
export const onEach = (machines: readonly Machine[], script: string): Promise<string[]> =>
  Promise.all(machines.map((machine) => on(machine, script)));
export const prepared: Shell = (member, script) => on(member, `${PRELUDE}\n${script}`);
export const atFirst = (script: string): Promise<string> => prepared("m1", script);

export const follow = (member: Machine, step: GuideStep): Promise<void> =>
  typeStep(on, member, PRELUDE, step);
export const followOnEach = (machines: readonly Machine[], step: GuideStep): Promise<unknown> =>
  Promise.all(machines.map((machine) => follow(machine, step)));
export const check = (step: GuideStep): Promise<void> => eventually(() => follow("m1", step));

export const set = (setting: string): string => `echo ETCD_${setting} >> /etc/default/quord`;
export const unset = (name: string): string => `sed -i /${name}/d /etc/default/quord`;

export async function put(words: string): Promise<void> {
  await eventually(() => atFirst(`quordctl put ${words}`));
}

/** Founds a cluster with the blocks of a guide, and gives it users and m1 a client certificate. */
export async function foundCluster(certify: string, start: string): Promise<void> {
  await on("workstation", certify);
  await onEach(MEMBERS, LOG_TO_FILE);
  for (const member of MEMBERS) await on(member, start.replace("NAME=m1", `NAME=${member}`));
  await eventually(() => on("workstation", CLUSTER.check));
  await on("workstation", `${CLUSTER.check.split("\n")[0]}\n${USERS.add}\nmkdir backups`);
  await on("m1", "install -D -t /etc/quord/backup-certs /mnt/certs/ca.crt /mnt/certs/backup.*");
}
