import assert from "node:assert/strict";
import { test } from "node:test";
import type { Fault } from "./faults.ts";
import { simulate } from "./run.ts";

const SAMPLE: readonly (readonly Fault[])[] = [
  ["lose", "cut", "confirm", "kill"],
  ["empty", "replace", "hide", "key"],
  ["delay", "hang", "forget", "away", "full", "stop"],
  ["clock", "by-hand", "rot", "drill", "drop", "page"],
  ["member", "program", "gap", "restore", "lost-disk"],
  ["archive", "stranger", "stop"],
];

for (const [seed, faults] of SAMPLE.entries()) {
  test(`a green backup restores, with the faults ${faults.join(", ")}`, async () => {
    const { violation, restores } = await simulate(seed, faults);
    assert.equal(violation, undefined);
    assert.ok(restores > 50, `only ${restores} restores`);
  });
}

test("a damaged snapshot of a second process leaves the service's timeline whole", async () => {
  const { violation, lines } = await simulate(538560215);
  assert.match(lines.join("\n"), /by hand: beginning a timeline.*FAULT rot/s);
  assert.equal(violation, undefined);
});

test("a seed gives the same run again", async () => {
  const faults = ["kill", "key", "lose"] as const;
  assert.deepEqual(await simulate(7, faults), await simulate(7, faults));
});
