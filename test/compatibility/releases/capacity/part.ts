/** Under one limit, today's build takes nearly as many keys, leases and watches as a release. */
import { say } from "../../../lib/cluster/command.ts";
import type { Options, Pair, Part } from "../part.ts";
import { type Build, isSince } from "../releases.ts";
import { CLIENTS } from "./clients.ts";
import { capacityOf, MEMORY, QUOTA, type Scenario, warmUp } from "./fill.ts";

const PERCENT_MIN = 95;
/** Resident memory varies between runs. After a miss, the medians of this many runs decide. */
const RUNS_AFTER_MISS = 3;

/** The counts so far, by build and scenario. Those of today's build serve for all releases. */
const measured = new Map<string, number[]>();

export const CAPACITY: Part = {
  name: "capacity",
  since: "a6b5825",
  accepted: [],
  async run(builds, options) {
    const [before, after] = [new Map<string, string>(), new Map<string, string>()];
    for (const build of [builds.before, builds.after]) await warmUp(build);
    for (const scenario of scenariosFor(builds.before, options)) {
      const first = await countsOf(builds, scenario, 1);
      const counts = isEnough(first) ? first : await countsOf(builds, scenario, RUNS_AFTER_MISS);
      const name = nameOf(scenario);
      say(`${name}: ${builds.before.name} ${counts.before}, ${builds.after.name} ${counts.after}`);
      const promise = `at least ${PERCENT_MIN} % of ${counts.before}`;
      before.set(name, promise);
      after.set(name, isEnough(counts) ? promise : String(counts.after));
    }
    return { before, after };
  },
};

function scenariosFor(release: Build, { fillsMemory }: Options): Scenario[] {
  const known = CLIENTS.filter(({ since }) => isSince(release.name, since));
  return (fillsMemory ? [QUOTA, MEMORY] : [QUOTA]).flatMap((limit) =>
    limit.items.flatMap((item) => known.map((clients) => ({ limit, item, clients }))),
  );
}

function nameOf({ limit, item, clients }: Scenario): string {
  return `${item} of ${clients.name} with ${limit.name}`;
}

function isEnough({ before, after }: Pair<number>): boolean {
  return 100 * after >= PERCENT_MIN * before;
}

async function countsOf(
  builds: Pair<Build>,
  scenario: Scenario,
  runs: number,
): Promise<Pair<number>> {
  return {
    before: await medianOf(builds.before, scenario, runs),
    after: await medianOf(builds.after, scenario, runs),
  };
}

async function medianOf(build: Build, scenario: Scenario, runs: number): Promise<number> {
  const key = `${build.name}: ${nameOf(scenario)}`;
  const counts = measured.get(key) ?? [];
  measured.set(key, counts);
  while (counts.length < runs) counts.push(await capacityOf(build, scenario));
  return counts.toSorted((a, b) => a - b)[Math.floor(counts.length / 2)]!;
}
