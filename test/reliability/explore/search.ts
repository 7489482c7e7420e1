/** A breadth-first search over all states of a model, within a budget of faults and requests. */

export const KINDS = [
  "puts",
  "reads",
  "elections",
  "crashes",
  "interruptions",
  "delays",
  "lateCopies",
  "snapshots",
  "lostDisks",
  "damagedDisks",
  "partialFiles",
  "redraws",
] as const;

export type Kind = (typeof KINDS)[number];

/** How many steps of each kind one trace may have. A missing kind has none. */
export type Budget = Readonly<Partial<Record<Kind, number>>>;

export interface Step<State> {
  readonly state: State;
  /** The line for a trace. */
  readonly text: string;
  /** What the step takes from the budget. No kind occurs twice. */
  readonly costs: readonly Kind[];
  /** What has happened in it, for `Story.shows`. */
  readonly events: readonly string[];
  readonly violation: string | undefined;
}

export interface Model<State> {
  readonly first: State;
  /** States with the same key must have the same steps, unless the model has `isCovered`. */
  keyOf(state: State): string;
  /** Whether each trace from `state` within `left` is possible from one of `others` of its key. */
  isCovered?(state: State, others: readonly State[], left: Budget): boolean;
  /** All steps from a state. It may leave out those that `left` cannot pay for. */
  stepsFrom(state: State, left: Budget): Promise<Step<State>[]> | Step<State>[];
}

export interface Story {
  readonly name: string;
  readonly budget: Budget;
  /** Events that some trace must have. Without them, the story would not test what it is for. */
  readonly shows: readonly string[];
}

export type Verdict =
  | { readonly kind: "holds" }
  /** No trace to any violation is shorter than this one. */
  | { readonly kind: "violated"; readonly violation: string; readonly trace: readonly string[] }
  | { readonly kind: "unfinished" }
  /** No trace has had these events, or has used up these kinds of the budget. */
  | { readonly kind: "vacuous"; readonly missing: readonly string[] };

export interface Result {
  readonly verdict: Verdict;
  readonly states: number;
  readonly steps: number;
  /** The number of steps with each event. */
  readonly events: ReadonlyMap<string, number>;
}

interface Visit<State> {
  readonly state: State;
  readonly left: Budget;
  readonly text: string;
  readonly parent: Visit<State> | undefined;
}

/** A search that has more states ends as unfinished, since each one stays in memory. */
const STATES_MAX = 3_000_000;

export async function search<State>(
  model: Model<State>,
  { budget, shows }: Story,
  statesMax: number = STATES_MAX,
): Promise<Result> {
  const queue: Visit<State>[] = [{ state: model.first, left: budget, text: "", parent: undefined }];
  const seen = new Map([[model.keyOf(model.first), [...queue]]]);
  const kinds = KINDS.filter((kind) => canPay(budget, [kind]));
  const unspent = new Set(kinds);
  const events = new Map<string, number>();
  let steps = 0;
  const end = (verdict: Verdict): Result => ({ verdict, states: seen.size, steps, events });

  for (const parent of queue) {
    if (seen.size > statesMax) return end({ kind: "unfinished" });
    for (const step of await model.stepsFrom(parent.state, parent.left)) {
      const { state, text, costs, violation } = step;
      if (!canPay(parent.left, costs)) continue;
      steps++;
      if (violation !== undefined)
        return end({ kind: "violated", violation, trace: [...traceTo(parent), text] });
      for (const event of step.events) events.set(event, (events.get(event) ?? 0) + 1);
      const left = costs.reduce(pay, parent.left);
      for (const kind of costs) if (left[kind] === 0) unspent.delete(kind);
      const key = model.keyOf(state);
      const earlier = seen.get(key) ?? [];
      // An earlier visit with as much left of every kind reaches all that this one does, no later.
      const others = earlier
        .filter((had) => kinds.every((kind) => had.left[kind]! >= left[kind]!))
        .map((had) => had.state);
      if (others.length > 0 && (model.isCovered?.(state, others, left) ?? true)) continue;
      const visit = { state, left, text, parent };
      seen.set(key, earlier.concat(visit));
      queue.push(visit);
    }
  }
  const missing = [...shows.filter((event) => !events.has(event)), ...unspent];
  return end(missing.length > 0 ? { kind: "vacuous", missing } : { kind: "holds" });
}

export function canPay(left: Budget, costs: readonly Kind[]): boolean {
  return costs.every((kind) => (left[kind] ?? 0) > 0);
}

function pay(left: Budget, kind: Kind): Budget {
  const rest = { ...left };
  rest[kind]!--;
  return rest;
}

function traceTo({ parent, text }: Visit<unknown>): string[] {
  return parent === undefined ? [] : [...traceTo(parent), text];
}

/** All subsets, beginning with the empty one. */
export function subsetsOf<T>(all: readonly T[]): T[][] {
  const subsets: T[][] = [[]];
  for (const one of all) subsets.push(...subsets.map((subset) => subset.concat([one])));
  return subsets;
}
