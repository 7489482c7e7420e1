import { describe, test } from "node:test";
import { FAULT_NAMES } from "./faults.ts";
import { run } from "./run.ts";

const SEED = Number(process.env["QUORD_SEED"] ?? 1);

describe("all recipes keep their promises", { concurrency: 3 }, () => {
  for (const fault of FAULT_NAMES) test(`through the fault ${fault}`, () => run(fault, SEED));
});
