import type { Kind } from "../../test/lib/binaries.ts";
import { generate, progressLine, type Target } from "./generate.ts";
import type { Load, Sample } from "./loads.ts";

/** A warm server under one load, and its figures so far. */
export interface Series {
  readonly kind: Kind;
  readonly load: Load;
  readonly target: Target;
  /** Requests that fill the time of one run. */
  readonly total: number;
  readonly samples: Sample[];
}

export async function warmUp(
  kind: Kind,
  load: Load,
  target: Target,
  seconds: number,
): Promise<Series> {
  const { perSecond } = await generate(target, load, load.warmup);
  return { kind, load, target, total: Math.round(perSecond * seconds), samples: [] };
}

/** Runs each series once in each round. The order changes from round to round. */
export async function measure(all: readonly Series[], rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (const { kind, load, target, total, samples } of round % 2 === 0 ? all : all.toReversed()) {
      samples.push(await generate(target, load, total));
      console.log(progressLine(kind, load.name, samples.at(-1)!));
    }
  }
}

export function samplesIn(all: readonly Series[]): (kind: Kind, load: string) => Sample[] {
  return (kind, name) => all.find((each) => each.kind === kind && each.load.name === name)!.samples;
}
