import { Prng } from "../../../../src/common/base/index.ts";
import { drawFault, drawPlan, type Fault, type Plan } from "../cluster/plan.ts";
import { JOINED_MS, withRoles } from "../roles/plan.ts";

/** The time from one group of faults to the next, and from one crash of a lone voter to the next. */
const GROUP_MS = 4000;
const CRASH_MS = 1200;

const OTHERS = ["join", "join", "leave", "move", "kill", "power", "slowLog", "pause"] as const;

/**
 * A plan in which the members change all the time, so that entries which wait, appends and snapshots
 * all have several changes. A third of the seeds have a lone voter with a replica.
 */
export function drawChurnPlan(seed: number, ms: number): Plan {
  const random = new Prng(seed ^ 0xc4a2);
  const machines = [1, 3, 3, 1, 3, 5][seed % 6]!;
  const plan = { ...drawPlan(seed, ms, OTHERS, machines), hasChurn: true };
  const faults: Fault[] = [];
  if (machines === 1) {
    for (let at = 0; at < ms; at += CRASH_MS / 2 + random.below(CRASH_MS)) {
      faults.push({ kind: random.oneIn(2) ? "kill" : "power", who: 0, at, ms: 100 });
    }
    return withRoles({ ...plan, faults });
  }
  for (let at = JOINED_MS; at < JOINED_MS + ms; at += GROUP_MS) {
    const other = OTHERS[random.below(OTHERS.length)]!;
    faults.push(
      ...drawAbsence(random, random.below(machines), at),
      drawFault(random, other, machines + plan.spares, at + random.below(GROUP_MS)),
    );
  }
  return { ...plan, ms: JOINED_MS + ms, faults: faults.toSorted((a, b) => a.at - b.at) };
}

/** A member misses some entries. When it catches up, it crashes or is still busy with older ones. */
function drawAbsence(random: Prng, who: number, at: number): Fault[] {
  const absence = { at: at + 600, ms: 400 + random.below(2000) };
  const back = absence.at + absence.ms;
  return [
    { ...absence, kind: "isolate", who, ways: "both" },
    random.oneIn(2)
      ? { kind: "longEntries", who, at, ms: back - at + random.below(1000) }
      : { kind: "crashAt", who, of: "wal", isKill: random.oneIn(2), at: back, ms: 100 },
  ];
}
