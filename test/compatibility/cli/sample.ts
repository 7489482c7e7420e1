/** The part of the command lines that `--quick` runs. */
import { everyNthOfKind } from "../../lib/cluster/sample.ts";
import type { Scenario } from "./side.ts";

/** Commands that change nothing, so that no later line depends on them. */
const READING =
  /^(get|watch|help|version|__complete|endpoint \w+|lease timetolive|\w+ list|(user|role) get)\b/;

/** These scenarios can do without any of their lines. */
const INDEPENDENT = /^(transactions|variables and help)$/;

/**
 * Of the lines that may be left out, keeps every fifth of each command. Scenarios of clusters stay
 * whole, because their lines also let the time pass that an election needs.
 */
export function sampleOf(scenario: Scenario): Scenario {
  if (scenario.cluster) return scenario;
  const isKept = everyNthOfKind(5);
  const lines = scenario.lines.filter((entry) => {
    const line = typeof entry === "string" ? entry : entry.line;
    if (INDEPENDENT.test(scenario.name)) return isKept(line.split(" ")[0]!);
    const command = READING.exec(line)?.[0];
    return command === undefined || isKept(command);
  });
  return { ...scenario, lines };
}
