/** Each scenario begins and ends with a file that works on all machines, and no open stage. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../lib/until.ts";
import type { Fleet } from "./fleet.ts";
import { NGINX } from "./programs.ts";
import { type DeployCommand, User } from "./user.ts";

export type Scenarios<Fixture = Fleet> = Readonly<Record<string, (on: Fixture) => Promise<void>>>;

const { key: KEY, fileWith } = NGINX;
const UNHEALTHY = "return 500;";

export const NGINX_SCENARIOS: Scenarios = {
  "a good file reaches all, batch by batch": deployGoodFile,

  "a file that nginx rejects reaches no machine": async (fleet) => {
    await assertUndone(fleet.deploy(fileWith("unparsed", "retrun 200;")), "web1", /^check/);
    await fleet.assertUnchanged();
    fleet.assertRestarts();
  },

  "a file that is unhealthy at once reaches one machine": (fleet) => breakOne(fleet, UNHEALTHY),

  "a file that becomes unhealthy within the hold reaches one machine": async (fleet) => {
    const file = fileWith("fragile", `if (-f $document_root/strained) { ${UNHEALTHY} }`);
    const command = fleet.deploy(file, "--hold=1h");
    await command.prints("holding");
    await fleet.assertServing("fragile", ["web1"]);
    writeFileSync(join(fleet.machines[0]!.dir, "strained"), "");
    await assertUndone(command, "web1", /health/);
    await fleet.assertUnchanged();
    fleet.assertRestarts(["web1"], ["web1"]);
    fleet.assertServedOnlyBy("fragile", ["web1"]);
  },

  "after a later failure, the failed machine goes back first": async (fleet) => {
    const file = fileWith("picky", `if ($machine = web5) { ${UNHEALTHY} }`);
    await assertUndone(fleet.deploy(file), "web5", /health/);
    await fleet.assertUnchanged();
    const reached = NGINX.batches.slice(0, 3);
    fleet.assertRestarts(...reached, ["web5"], ["web4"], ["web2", "web3"], ["web1"]);
  },

  "a repair reaches machines on which the present file has failed": async (fleet) => {
    await fleet.put(fileWith("broken", UNHEALTHY));
    await eventually(async () => {
      const { stdout } = await fleet.deployer.attempt("rollout", KEY);
      assert.equal(stdout.match(/^web\d +failed /gm)?.length, NGINX.machines.length, stdout);
    });
    await fleet.beginRecord();
    await deployGoodFile(fleet, "repaired");
  },

  "Ctrl-C, and then --continue": (fleet) => interruptAndContinue(fleet, "SIGINT"),
  "kill -9, and then --continue": (fleet) => interruptAndContinue(fleet, "SIGKILL"),
  "Ctrl-C, and then --abort": (fleet) => interruptAndAbort(fleet, "SIGINT"),
  "kill -9, and then --abort": (fleet) => interruptAndAbort(fleet, "SIGKILL"),

  "a trial with --machines outlasts a restart of its agent, and goes on": async (fleet) => {
    const file = fileWith("trial");
    await fleet.deploy(file, "--machines=web4,web7").endsAs("staged");
    await fleet.assertServing("trial", ["web4", "web7"]);
    const { code, stdout } = await fleet.deployer.attempt("rollout", KEY);
    assert.notEqual(code, 0);
    assert.deepEqual(stdout.match(/^web\d(?= +staged )/gm), ["web4", "web7"], stdout);
    await fleet.deploy(fileWith("second")).failsWith(/--abort/);
    const { agent } = fleet.machines[3]!;
    await agent.stop();
    await agent.start();
    await eventually(async () => {
      assert.match((await fleet.deployer.attempt("rollout", KEY)).stdout, /^web4 +staged /m);
    });
    await fleet.deployer.deploy(KEY, "--continue").endsAs("deployed");
    await fleet.assertDeployed(file);
    const rest = [
      ["web1", "web2"],
      ["web3", "web5"],
      ["web6", "web8"],
    ];
    fleet.assertRestarts(["web4"], ["web7"], ...rest);
  },

  "a put in an emergency ends the stage and the command": async (fleet) => {
    const command = fleet.deploy(fileWith("overtaken"), "--hold=1h");
    await command.prints("holding");
    await fleet.put(fileWith("urgent"));
    await command.failsWith(/has ended the stage/);
    await fleet.awaitRollout();
    await fleet.assertDeployed(fileWith("urgent"));
    fleet.assertServedOnlyBy("overtaken", ["web1"]);
    await fleet.beginRecord();
    await deployGoodFile(fleet, "calm");
  },

  "a machine's user cannot write the stage": async (fleet) => {
    const user = new User(fleet.cluster, "web2");
    await fleet.deploy(fileWith("guarded"), "--machines=web1").endsAs("staged");
    for (const key of [KEY, `rollout-stages/${KEY}/stage`, `rollout-values/${KEY}`]) {
      assert.match((await user.attempt("put", key, "any: 1")).stderr, /permission denied/);
      assert.match((await user.attempt("del", key)).stderr, /permission denied/);
    }
    for (const flag of ["--continue", "--abort"]) {
      await user.deploy(KEY, flag).failsWith(/permission/);
    }
    await fleet.assertServing("guarded", ["web1"]);
    await fleet.deployer.deploy(KEY, "--abort").endsAs("aborted");
    await fleet.assertUnchanged();
    fleet.assertRestarts(["web1"], ["web1"]);
  },
};

export const SPRING_SCENARIOS: Scenarios = {
  "Spring Boot: a good file reaches all, batch by batch": deployGoodFile,

  "Spring Boot: a file that is no YAML reaches no machine": async (fleet) => {
    await fleet.deploy("shop: [\n").failsWith(/YAML/i);
    await fleet.assertUnchanged();
    fleet.assertRestarts();
  },

  "Spring Boot: a file that ends the program reaches one machine": (fleet) =>
    breakOne(fleet, "workers: many"),
};

async function deployGoodFile(fleet: Fleet, greeting = "good"): Promise<void> {
  const { key, batches } = fleet.program;
  const file = fleet.program.fileWith(greeting);
  await fleet.deploy(file, "--hold=1s").endsAs("deployed");
  await fleet.assertDeployed(file);
  for (const left of [`rollout-stages/${key}/stage`, `rollout-values/${key}`])
    assert.equal(await fleet.deployer.run("get", left), "");
  fleet.assertRestarts(...batches);
}

/** Deploys a file with a line that no `check` notices. */
async function breakOne(fleet: Fleet, line: string): Promise<void> {
  const first = fleet.program.machines[0]!;
  await assertUndone(fleet.deploy(fleet.program.fileWith("bad", line)), first, /health/);
  await fleet.assertUnchanged();
  fleet.assertRestarts([first], [first]);
  fleet.assertServedOnlyBy("bad", [first]);
}

/** The deployment has failed on this machine alone, and is undone. */
export async function assertUndone(
  command: DeployCommand,
  machine: string,
  reason: RegExp,
): Promise<void> {
  const { failures = [] } = await command.endsAs("undone");
  const failed = failures.map((failure) => failure.machine);
  assert.deepEqual(failed, [machine]);
  assert.match(failures[0]!.reason, reason);
}

/** Ends the command in the middle of its second batch. That batch finishes, and no other begins. */
async function interrupt(fleet: Fleet, greeting: string, signal: NodeJS.Signals): Promise<void> {
  const command = fleet.deploy(fileWith(greeting));
  fleet.beforeRestart = (machine) => machine === "web3" && command.kill(signal);
  await command.failsWith(signal === "SIGINT" ? /--continue/ : /^/);
  await eventually(() => fleet.assertServing(greeting, ["web1", "web2", "web3"]));
}

async function interruptAndContinue(fleet: Fleet, signal: NodeJS.Signals): Promise<void> {
  await interrupt(fleet, `continued-${signal}`, signal);
  await fleet.deployer.deploy(KEY, "--continue").endsAs("deployed");
  await fleet.assertDeployed(fileWith(`continued-${signal}`));
  fleet.assertRestarts(...NGINX.batches);
}

async function interruptAndAbort(fleet: Fleet, signal: NodeJS.Signals): Promise<void> {
  await interrupt(fleet, "aborted", signal);
  await fleet.deployer.deploy(KEY, "--abort").endsAs("aborted");
  await fleet.assertUnchanged();
  const reached = NGINX.batches.slice(0, 2);
  fleet.assertRestarts(...reached, ...reached.toReversed());
}
