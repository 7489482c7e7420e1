/** What a seed plays. Most seeds are random, and the others make sure of the rare outcomes. */
import { Choices } from "./choices.ts";
import { FAULTS, faultsOf, LEAVING, stepsOf, type Trigger } from "./faults.ts";
import { type Order, PART_STEPS, type WorldKind } from "./world.ts";

/** One of so many seeds is scripted. */
const PERIOD = 4;

export interface Scenario {
  readonly choices: Choices;
  readonly firstFile: string;
  /** Random commands follow these, as long as faults have yet to happen. */
  readonly orders: readonly Order[];
  readonly triggers: Trigger[];
}

type Script = Pick<Scenario, "orders"> & {
  readonly firstFile?: string;
  readonly trigger?: Trigger;
};

const deploy = (file: string, machines?: readonly string[]): Order => ({
  kind: "deploy",
  file,
  batch: "2",
  skip: [],
  machines,
});

/** The first write opens the stage, and the second one names `m1`. */
const leaving = (victim: string, count: number): Script => ({
  orders: [deploy("good")],
  trigger: { fault: LEAVING, step: "command: after a write", count, victim },
});

const SCRIPTS: readonly Script[] = [
  ...["check:m2", "reload:m2", "health:m2", "late:m2", "flap:m2", "reload:plain"].map((flaw) => ({
    orders: [deploy(`bad ${flaw}`)],
  })),
  { orders: [deploy("good", ["m2"]), { kind: "continue" }] },
  { orders: [deploy("good", ["m1", "m2"]), { kind: "abort" }] },
  // The fix works on `m1`, which going back then breaks.
  { firstFile: "first health:m1", orders: [deploy("fix check:m2")] },
  leaving("m2", 1),
  leaving("m1", 2),
];

/** So many consecutive seeds have each script, and begin with each fault. */
export const COVERING_SEEDS = PERIOD * SCRIPTS.length;

export function scenarioOf(seed: number, kind: WorldKind): Scenario {
  const scripted = Math.floor(seed / PERIOD);
  const { firstFile = "first", orders, trigger } = SCRIPTS[scripted % SCRIPTS.length]!;
  if (seed % PERIOD === 0 && (trigger === undefined || trigger.step in kind.steps)) {
    const choices = new Choices(seed, { ...kind, isMixed: true });
    return { choices, firstFile, orders, triggers: trigger ? [{ ...trigger }] : [] };
  }
  const choices = new Choices(seed, kind);
  const triggers = Array.from({ length: 1 + choices.below(4) }, (_, i) =>
    triggerOf(i === 0 ? seed - scripted - 1 : choices.next(), choices, kind),
  );
  const random = { choices, firstFile: choices.file({ isBad: choices.oneIn(8) }), triggers };
  if (!choices.hasParts) return { ...random, orders: [] };
  // Most random files are bad, and never reach the parts that change the keys.
  triggers.push(partTriggerOf(choices, kind));
  return { ...random, orders: [deploy("good")] };
}

/** A deployment stores its values in three parts, changes its keys in three, and ends with one. */
function partTriggerOf(choices: Choices, kind: WorldKind): Trigger {
  const isKill = choices.oneIn(2);
  const fault = choices.pick(
    faultsOf(kind).filter((it) => !isKill || it.includes("killed command")),
  );
  const steps = PART_STEPS.filter((step) => step.startsWith(FAULTS[fault]!.at ?? ""));
  return { fault, step: choices.pick(steps), count: choices.pick([1, 2, 3, 4, 4, 5, 5, 6, 6, 7]) };
}

/** Consecutive numbers take the faults and their steps in turn. */
function triggerOf(number: number, choices: Choices, kind: WorldKind): Trigger {
  const faults = faultsOf(kind);
  const fault = faults[number % faults.length]!;
  const steps = stepsOf(fault, kind);
  const step = steps[number % steps.length]!;
  return { fault, step, count: 1 + choices.below(kind.steps[step]!) };
}
