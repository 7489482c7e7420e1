/** What the guide to Spring says about a refresh and an outage. */
import assert from "node:assert/strict";
import { type Deployment, fileWith } from "./deployment.ts";
import type { Settings } from "./machine.ts";
import type { Scenarios } from "./scenarios.ts";

export const SPRING_SCENARIOS: Scenarios = {
  "a refresh keeps the order of a map, and resets what is removed": async (deployment) => {
    const rules = 'rules: { "[/staff/**]": members-only, "[/**]": open }';
    const full = await settingsAfter(deployment, fileWith("full", "workers: 4", rules));
    assert.deepEqual([full.workers, Object.keys(full.rules!)], [4, ["/staff/**", "/**"]]);
    const bare = await settingsAfter(deployment, fileWith("bare"));
    assert.deepEqual(bare, { greeting: "bare", workers: 0, rules: {} });
  },

  "a file that Spring cannot read or bind fails the reload": async (deployment) => {
    for (const file of ["shop: [\n", fileWith("bad", "workers: many")]) {
      await deployment.assertArrived(await deployment.deploy(fileWith("good")), "good");
      await deployment.put(file);
      const { stdout } = await deployment.assertHeldUp(deployment.machines, "failed");
      assert.match(stdout, /\(reload: exit status 22\)/);
      assert.equal((await deployment.machines[0]!.settings()).greeting, "good");
    }
    await deployment.assertArrived(await deployment.deploy(fileWith("mended")), "mended");
  },

  "a refresh changes no record and no plain @Value": async (deployment) => {
    const unrefreshed = async () => (await deployment.machines[0]!.ask("/unrefreshed")).json();
    const before = await unrefreshed();
    assert.equal((await settingsAfter(deployment, fileWith("unseen"))).greeting, "unseen");
    assert.deepEqual(await unrefreshed(), before);
  },

  "a part of a rejected file is applied": async (deployment) => {
    const machine = deployment.machines[0]!;
    const applied: boolean[] = [];
    // The order in which Spring binds the two classes is not defined, so each gets a bad value.
    for (const [workers, tills] of [
      ["many", "7"],
      ["7", "many"],
    ]) {
      await settingsAfter(deployment, fileWith("good"));
      await deployment.put(`${fileWith("half", `workers: ${workers}`)}till: {count: ${tills}}\n`);
      await deployment.assertHeldUp(deployment.machines, "failed");
      const counts = [
        (await machine.settings()).workers,
        await (await machine.ask("/tills")).json(),
      ];
      applied.push(counts.includes(7));
    }
    assert.ok(applied.includes(true));
    await deployment.assertArrived(await deployment.deploy(fileWith("whole")), "whole");
  },

  "a bean with @RefreshScope fails only at its next use": async (deployment) => {
    await settingsAfter(deployment, fileWith("lazy", "limit: many"));
    assert.equal((await deployment.machines[0]!.ask("/limit")).status, 500);
  },

  "a document stays in force after its on-profile has changed": async (deployment) => {
    const fileFor = (profile: string): string =>
      `${fileWith("all")}---\nspring.config.activate.on-profile: ${profile}\n${fileWith("own")}`;
    assert.equal((await settingsAfter(deployment, fileFor("default"))).greeting, "own");
    assert.equal((await settingsAfter(deployment, fileFor("other"))).greeting, "own");
    // Which document wins depends on the file at the start, so the next scenario gets a plain one.
    await settingsAfter(deployment, fileWith("all"));
    await Promise.all(deployment.machines.map((machine) => machine.startProgram()));
    await deployment.assertArrived(await deployment.follow(), "all");
  },

  // The guide warns of this. If a newer Spring Cloud fails the scenario, the warning can go.
  "a removed document stays in force, until a start, which needs no cluster": async (
    deployment,
  ) => {
    const { cluster, machines } = deployment;
    await settingsAfter(deployment, `${fileWith("first")}---\n${fileWith("second")}`);
    assert.equal((await settingsAfter(deployment, fileWith("only"))).greeting, "second");
    await cluster.killAll();
    await Promise.all(machines.map((machine) => machine.startProgram()));
    for (const machine of machines) assert.equal((await machine.settings()).greeting, "only");
    await cluster.startAll();
    await deployment.assertArrived(await deployment.follow(), "only");
  },
};

/** Deploys a file, which must succeed, and returns what one of the programs has then. */
async function settingsAfter(deployment: Deployment, file: string): Promise<Settings> {
  const { code, stdout, stderr } = await deployment.deploy(file);
  assert.equal(code, 0, `${stdout}${stderr}`);
  return deployment.machines[0]!.settings();
}
