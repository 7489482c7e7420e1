import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "../../../src/common/base/index.ts";
import { type KeySpace, UnavailableError } from "../../../src/client/sdk/index.ts";
import type { Fault } from "./faults.ts";

/** Elections take a fifth of their usual time. */
export const FLAGS = ["--heartbeat-interval=20", "--election-timeout=200"];

/** A lease of this TTL outlasts a run on any machine, with all pushes of the clock. */
export const LASTING = { ttl: 1_000_000 };

/** A lease of this TTL expires within a few pushes of the clock, unless a client renews it. */
export const BRIEF = { ttl: 60 };

export interface Fixture {
  /** Three clients, in the namespace of the scenario. */
  readonly clients: readonly [KeySpace, KeySpace, KeySpace];
  readonly fault: Fault;
  readonly random: Prng;
  /** Waits for a condition. If the run hangs, it reports `claim` as broken. */
  eventually(claim: string, holds: () => unknown): Promise<void>;
}

/** The events of a run, in their order. */
export const CUES = ["backup", "fault", "recovery"] as const;

/**
 * A scenario uses a recipe and checks its guarantees. It yields each cue, and is resumed after that
 * event. The part between two cues is called an act.
 */
export type Scenario = (fixture: Fixture) => AsyncGenerator<(typeof CUES)[number], void>;

/** Repeats a call through outages. */
export async function insist<T>(call: () => Promise<T>): Promise<T> {
  for (; ; await sleep(10)) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
    }
  }
}

export interface Outcome<T> {
  value?: T;
  error?: unknown;
  isSettled: boolean;
}

/** Lets work go on in the background. */
export function track<T>(work: Promise<T>): Outcome<T> {
  const outcome: Outcome<T> = { isSettled: false };
  work.then(
    (value) => Object.assign(outcome, { value, isSettled: true }),
    (error: unknown) => Object.assign(outcome, { error, isSettled: true }),
  );
  return outcome;
}

/** Reads a stream in the background. */
export function collect<T>(stream: AsyncIterable<T>): { seen: T[]; end: Outcome<void> } {
  const seen: T[] = [];
  const read = async (): Promise<void> => {
    for await (const item of stream) seen.push(item);
  };
  return { seen, end: track(read()) };
}
