/** What must hold with any program. Each scenario leaves all machines current. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { say } from "../../lib/cluster/command.ts";
import { freshDir } from "../../lib/processes.ts";
import { type Deployment, fileWith } from "./deployment.ts";
import type { Machine } from "./machine.ts";

export type Scenarios = Readonly<Record<string, (deployment: Deployment) => Promise<void>>>;

/** Begins or ends a fault of a machine. */
type Fault = (machine: Machine, isOn: boolean, deployment: Deployment) => unknown;

const pause: Fault = ({ agent }, isOn) => process.kill(agent.pid, isOn ? "SIGSTOP" : "SIGCONT");
const cutOff: Fault = ({ network }, isDown) => network.set({ isDown });
const lag: Fault = async (machine, isOn, deployment) => {
  machine.isReloadHeld = isOn;
  if (isOn) await deployment.put(fileWith("held"));
};

export const SCENARIOS: Scenarios = {
  "a change arrives without a restart": async (deployment) => {
    await deployment.assertArrived(await deployment.deploy(fileWith("你好")), "你好");
  },
  "one check rejects a file, and a rollback mends that": rejectAndRollBack,
  "a machine is paused": (deployment) => outlast(deployment, pause),
  "a machine is cut off": (deployment) => outlast(deployment, cutOff),
  "a machine is behind": (deployment) => outlast(deployment, lag),
};

async function rejectAndRollBack(deployment: Deployment): Promise<void> {
  const strict = deployment.machines[1]!;
  await deployment.assertArrived(await deployment.deploy(fileWith("good")), "good");
  const { header } = JSON.parse(await deployment.cluster.ctl("get", "any", "-w", "json"));
  const { code, stderr } = await deployment.deploy(fileWith(`not-for-${strict.name}`), 1);
  assert.notEqual(code, 0);
  assert.match(stderr, new RegExp(`not current: .*${strict.name}`));
  const { stdout } = await deployment.assertHeldUp([strict], "failed");
  assert.match(stdout, /\(check: exit status 1\)/);
  assert.equal((await strict.settings()).greeting, "good");
  const back = await deployment.shell(
    `quordctl rollback shop/ --prefix --to ${header.revision} --yes`,
  );
  assert.equal(back.code, 0, back.stderr);
  await deployment.assertArrived(await deployment.follow(), "good");
}

/**
 * The status must not be 0 during a fault, neither of a new command nor of one that waits through
 * all events. The restore repeats revisions, and brings back a report which says that the machine
 * is current, although its program has a later file.
 */
async function outlast(deployment: Deployment, fault: Fault): Promise<void> {
  const { cluster } = deployment;
  const machine = deployment.machines[2]!;
  const snapshot = join(freshDir(), "snapshot.db");
  await deployment.assertArrived(await deployment.deploy(fileWith("saved")), "saved");
  await cluster.save(snapshot);
  await deployment.assertArrived(await deployment.deploy(fileWith("lost")), "lost");
  await fault(machine, true, deployment);
  let ended: unknown;
  const waiting = deployment.follow().then((ran) => (ended = ran));
  const events: Readonly<Record<string, () => Promise<unknown>>> = {
    "the fault begins": async () => {},
    "the leader is lost": async () => (await cluster.leader()).kill(),
    "a compaction": () => cluster.compact(),
    "a restore": () => cluster.restore(snapshot),
    "a change": () => deployment.put(fileWith("last")),
  };
  try {
    for (const [name, event] of Object.entries(events)) {
      say(`  ${name}`);
      await event();
      await deployment.assertHeldUp([machine], "behind");
      assert.equal(ended, undefined, `the command that waits has ended: ${JSON.stringify(ended)}`);
    }
  } finally {
    await fault(machine, false, deployment);
  }
  await deployment.assertArrived(await waiting, "last");
}
