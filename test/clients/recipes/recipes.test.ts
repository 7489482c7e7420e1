import { test } from "node:test";
import { FAULT_NAMES, type FaultName } from "./faults.ts";
import { run } from "./run.ts";

const SEED = Number(process.env["QUORD_SEED"] ?? 1);

// This runs before any test, because the hooks of the test runner make every promise slow. Runs at
// the same time would take longer each, and spend that time on heartbeats and contention.
const errors = new Map<FaultName, unknown>();
for (const fault of FAULT_NAMES) await run(fault, SEED).catch((error) => errors.set(fault, error));

for (const fault of FAULT_NAMES) {
  test(`all recipes keep their promises through the fault ${fault}`, () => {
    if (errors.has(fault)) throw errors.get(fault);
  });
}
