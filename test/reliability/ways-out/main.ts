/**
 * Brings real members into states in which they refuse to serve or to send their data. Each
 * scenario reads the way out from `doctor`, takes it, and must end with members that accept writes
 * and have the same, expected data.
 *
 *   npm run suite -- ways-out [--only REGEXP]
 */
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { BY_COMMANDS, runByCommands } from "./by-commands.ts";
import { BY_FILE, runByFile } from "./by-file.ts";
import { saveSnapshots } from "./steps.ts";

const only = new RegExp(readArguments(["only"]).text("only") ?? "");

async function problemsOf<Scenario>(
  scenarios: Record<string, Scenario>,
  run: (scenario: Scenario) => Promise<void>,
): Promise<string[]> {
  const problems: string[] = [];
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (!only.test(name)) continue;
    await run(scenario).then(
      () => say(`${name}: all serve`),
      (error: Error) => problems.push(`${name}: ${error.stack}`),
    );
  }
  return problems;
}

await runCommand("ways-out", async () => {
  const names = Object.keys({ ...BY_COMMANDS, ...BY_FILE });
  if (!names.some((name) => only.test(name))) return [`no scenario matches ${only}`];
  await saveSnapshots();
  return [
    ...(await problemsOf(BY_COMMANDS, runByCommands)),
    ...(await problemsOf(BY_FILE, runByFile)),
  ];
});
