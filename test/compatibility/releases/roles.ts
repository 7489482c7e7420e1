/** A release from before the roles of the members file, in a cluster that uses them. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Daemon } from "../../lib/daemon.ts";
import { eventually } from "../../lib/until.ts";
import { Fixture } from "./fixture.ts";
import type { Part } from "./part.ts";
import { buildOf } from "./releases.ts";

/** The last release that takes a line with a role for damage. It runs as m1. */
const OLD = "645cba7c";
const PLAIN = ["", "", ""];
const WITH_ROLES = ["follower", "", "", "replica", "replica"];
/** A leader decides once a second, so it would begin a change within this time. */
const ROUNDS_MS = 4000;

/** The results are the members before and after the old release has led under a file with roles. */
export const ROLES: Part = {
  name: "roles",
  since: OLD,
  until: OLD,
  accepted: [],
  async run() {
    await using fixture = new Fixture(buildOf("today"));
    const [before, after] = [new Map<string, string>(), new Map<string, string>()];
    const old = buildOf(OLD).quord;
    const commandOf = (n: number, program = "quord"): string =>
      `${program} --name m${n} --members-file ${program === old ? "old" : "members"}`;
    const start = (n: number, program?: string): Daemon => fixture.spawn(commandOf(n, program));
    const meetRoles = async (name: string): Promise<void> => {
      before.set(name, await eventually(() => fixture.run(`${ctl(2)} member list`)));
      await list(fixture, WITH_ROLES, "old", "members");
      await shows(1, "/members-file", /bad-file/);
      await giveLead(fixture, 1);
      await sleep(ROUNDS_MS);
      after.set(name, await eventually(() => fixture.run(`${ctl(1)} member list`)));
    };

    await list(fixture, PLAIN, "old", "members");
    const first = start(1, old);
    for (const n of [2, 3, 4, 5]) start(n);
    for (const n of [1, 2, 3]) await shows(n, "/readyz", /^ok/);
    await meetRoles("beside empty replicas");
    await eventually(async () => {
      await giveLead(fixture, 2);
      assert.match(await page(2, "/members-file"), /m1 does not list m4 as a replica/);
    });

    await first.stop();
    const refusal = await fixture.attempt(`${commandOf(1, old)} 2>&1`);
    assert.match(refusal.stdout, /the members file old is not valid: line 1/);

    // The second replica is beyond --max-learners. The old release must open what that has stored.
    const upgraded = start(1);
    for (const n of [4, 5, 1]) await shows(n, "/members-file", /"isReady":true/);
    await eventually(() => fixture.run(`${ctl(1)} put k 1`));
    await upgraded.stop();
    await list(fixture, PLAIN, "old");
    start(1, old);
    await shows(1, "/readyz", /^ok/);
    await meetRoles("beside running replicas");
    await eventually(async () => {
      const line = `${ctl(2)} member add x --learner --peer-urls http://127.0.0.9:2380`;
      assert.match(
        (await fixture.attempt(line)).stderr,
        /too many .*: m1 is etcd, or quord before/,
      );
    });
    return { before, after };
  },
};

const ctl = (...members: number[]): string =>
  `quordctl --endpoints ${members.map((n) => `127.0.0.${n}:2379`).join()}`;

/** Replaces these files with a list of m1, m2 and so on. */
async function list(fixture: Fixture, roles: readonly string[], ...files: string[]): Promise<void> {
  const lines = roles.map((role, at) => `m${at + 1}=http://127.0.0.${at + 1}:2380 ${role}\n`);
  for (const file of files) {
    fixture.write({ next: lines.join("") });
    await fixture.run(`mv next ${file}`);
  }
}

async function page(n: number, path: string): Promise<string> {
  const signal = AbortSignal.timeout(30_000);
  return (await fetch(`http://127.0.0.${n}:2379${path}`, { signal })).text();
}

function shows(n: number, path: string, text: RegExp): Promise<void> {
  return eventually(async () => assert.match(await page(n, path), text));
}

function giveLead(fixture: Fixture, n: number): Promise<void> {
  return eventually(async () => {
    const metrics = await page(n, "/metrics");
    if (/^etcd_server_is_leader 1$/m.test(metrics)) return;
    await fixture.run(`${ctl(1, 2, 3)} move-leader ${/server_id="(\w+)"/.exec(metrics)![1]}`);
  });
}
