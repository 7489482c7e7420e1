/**
 * `npm run suite -- applications [--only REGEXP] [--files FOLDER]`: runs what the manual gives to
 * programs in Java, Go and Python. `--only` chooses parts by name, and `--files` has more files for
 * the part `spring-files`, and others for `whole-files`. The first run downloads the examples' libraries.
 */
import { inspect, parseArgs } from "node:util";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { checkBalancers, checkFixedTimeouts, checkLostMember } from "./load-balancing.ts";
import { checkExamples } from "./examples.ts";
import { FIRST_STEPS } from "./first-steps.ts";
import { checkGuide } from "./guide.ts";
import { checkQuarkusFiles } from "./quarkus-files/check.ts";
import { checkSpringFiles } from "./spring-files/check.ts";
import { checkWholeFiles } from "./spring-files/whole.ts";

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, files: { type: "string" } },
});

/** Each part rejects if it finds a fault. */
const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  guide: checkGuide,
  ...FIRST_STEPS,
  "examples-certificate": () => checkExamples("certificate"),
  "examples-simple": () => checkExamples("simple"),
  "examples-jwt": () => checkExamples("jwt"),
  "whole-files": () => checkWholeFiles(values.files),
  "spring-files": () => checkSpringFiles(values.files),
  "quarkus-files": checkQuarkusFiles,
  "balancers-settings": checkBalancers,
  "balancers-lost-member": checkLostMember,
  "balancers-fixed-timeouts": checkFixedTimeouts,
};

await runCommand("applications", async () => {
  const chosen = Object.entries(PARTS).filter(([name]) => new RegExp(values.only).test(name));
  if (chosen.length === 0) return [`--only matches none of ${Object.keys(PARTS).join(", ")}`];
  const problems: string[] = [];
  for (const [name, check] of chosen) {
    say(name);
    await check().catch((error: unknown) => problems.push(`${name}: ${inspect(error)}`));
  }
  return problems;
});
