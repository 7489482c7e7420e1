import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Fault } from "./faults.ts";
import { BACKUP_PLANTS } from "./plants.ts";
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

test("a seed gives the same run again", async () => {
  const faults = ["kill", "key", "lose"] as const;
  assert.deepEqual(await simulate(7, faults), await simulate(7, faults));
});

test("the manual lists each planted bug, and the test that finds it", () => {
  const path = new URL("../../../../docs/internals/backup-simulation.md", import.meta.url);
  const rows = readFileSync(path, "utf8").match(/^\| `.*$/gm);
  assert.deepEqual(
    rows,
    BACKUP_PLANTS.map(
      ({ name, what, foundBy }) =>
        `| \`${name}\` | ${what} |${typeof foundBy === "string" ? ` ${foundBy} |` : ""}`,
    ),
  );
});
