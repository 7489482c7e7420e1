import { randomUUID } from "node:crypto";
import { failureKindOf, StatusError } from "../core/index.ts";
import type { Assignment, Stage } from "../rollouts/index.ts";
import { batchesOf } from "./batches.ts";
import { type Fleet, PAUSE_MS, type Reading, stagedRows } from "./fleet.ts";
import type { DeployEvent, Outcome, Problem } from "./outcome.ts";
import type { Plan } from "./plan.ts";
import type { StageKeys } from "./stage-keys.ts";
import { namedBy, presenceOf, verdictOf } from "./verdicts.ts";
import { advance, NEW_WAIT, type Wait } from "./wait.ts";

/** A hold can last hours, and each reading has the reports of all machines. */
const HOLD_PAUSE_MS = 500;
/** Answers to an ask that took longer than this are too old. Slow checks get twice as long next. */
export const FRESH_MS = 5000;
/** A reason comes from a machine, and must not make the record too large to be written. */
export const FAILURE_CHARS_MAX = 500;
const CANNOT_CONFIRM = "cannot report that it is back, because the store is full";

/** Ends the way forward: machines have failed, or somebody else has written changed keys. */
export class Setback extends Error {
  readonly failures: readonly Problem[];
  readonly overtaken: readonly string[] | undefined;

  constructor(failures: readonly Problem[], overtaken?: readonly string[]) {
    const [first] = failures;
    super(first ? `${first.machine}: ${first.reason}` : `${overtaken![0]} was written meanwhile`);
    this.failures = failures;
    this.overtaken = overtaken;
  }
}

export const isFull = (error: unknown): boolean =>
  error instanceof StatusError && failureKindOf(error) === "full";

/**
 * Moves the machines of a stored stage forward or back, batch by batch. Methods reject with
 * `StageEnded` or `StatusError`, and those of the way forward also with `Setback`.
 */
export class Course {
  /** The record as this command has last written it, and the failure that it will write next. */
  stage: Stage;
  readonly #keys: StageKeys;
  readonly #fleet: Fleet;
  readonly #onEvent: (event: DeployEvent) => void;
  #waitingCount = 0;

  constructor(stage: Stage, keys: StageKeys, fleet: Fleet, onEvent: (event: DeployEvent) => void) {
    this.stage = stage;
    this.#keys = keys;
    this.#fleet = fleet;
    this.#onEvent = onEvent;
  }

  /** Resolves when all machines of the plan that are still there have been healthy for the hold. */
  async goForward({ batches, candidates, isTrial }: Plan): Promise<void> {
    const candidatesOf = (machines: readonly string[]) => machines.map((it) => candidates.get(it)!);
    let waiting = batches.flat();
    const dropped: Problem[] = [];
    await this.#hold();
    for (let number = 1; waiting.length > 0;) {
      const { pace, returned } = this.stage;
      const left = batchesOf(candidatesOf(waiting), pace.batch, candidatesOf(namedBy(this.stage)));
      const machines = left[0]!;
      const absent = await this.#absentOf(machines);
      // The user has chosen the machines of a trial, so its success is a claim about each of them.
      if (isTrial && absent.length > 0) throw new Setback(absent);
      if (absent.length > 0) {
        for (const problem of absent) this.#onEvent({ kind: "dropped", ...problem });
        dropped.push(...absent);
        waiting = without(waiting, namesOf(absent));
        continue;
      }
      const named = [...this.stage.batches, machines];
      await this.write({ batches: named, returned: without(returned, machines) });
      this.#onEvent({ kind: "batch", number, count: number - 1 + left.length, machines });
      waiting = without(waiting, machines);
      number++;
      await this.#hold();
    }
    const tried = new Set(candidatesOf(namedBy(this.stage)).flatMap(({ keys }) => keys));
    const last = candidatesOf(namesOf(dropped)).find(
      (it) => !it.keys.every((key) => tried.has(key)),
    );
    if (last === undefined) return;
    const reason = "left before its turn, and no other machine has tried its files";
    throw new Setback([{ machine: last.machine, reason }]);
  }

  /**
   * Resolves when each named machine has just confirmed its evidence. A machine can repeat the
   * random ask only after this command has written it, so no two clocks are compared.
   */
  async confirm(): Promise<void> {
    for (let freshMs = FRESH_MS; ; freshMs *= 2) {
      const askedAt = performance.now();
      await this.write({ ask: randomUUID() });
      await this.#hold();
      if (performance.now() - askedAt <= freshMs) return;
    }
  }

  /**
   * Withdraws the word that the keys may change in parts, on which some machines wait. Call this
   * after a write of the record, which stops the parts of every other command.
   */
  async withdrawConfirmation(): Promise<void> {
    if (this.stage.parts?.kind !== "confirmed") return;
    await this.#keys.verify(this.stage);
    await this.write({ parts: { kind: "stored" }, ask: randomUUID() });
  }

  /** Takes the machines back after a setback. */
  async undo({ failures, overtaken, message }: Setback): Promise<Outcome> {
    for (const failure of failures) this.#onEvent({ kind: "failed", ...failure });
    if (overtaken) this.#onEvent({ kind: "overtaken", keys: overtaken });
    // The first step back stores the failure, so no other command can undo in another order.
    this.stage = { ...this.stage, ask: undefined, failure: message.slice(0, FAILURE_CHARS_MAX) };
    const outcome = await this.goBack(failures).catch((error: unknown) => {
      // Only a person may decide that several batches go back at once.
      if (!isFull(error) || this.stage.batches.length > 1) throw error;
      return this.removeUnconfirmed(failures);
    });
    return outcome.kind === "undone" && overtaken ? { ...outcome, overtaken } : outcome;
  }

  /**
   * The failed machines go back first, with those that use the keys anyway. The old values may no
   * longer work, as after a change of a password, so healthy machines go alone until one is back.
   * The batches follow, beginning with the newest. Unless `isForced`, it all stops when a healthy
   * machine does not come back to earlier files. One that had none is not expected to work.
   */
  async goBack(failures: readonly Problem[], { isForced = false } = {}): Promise<Outcome> {
    // An earlier command may have died while these were going back.
    await this.#awaitReturn(this.stage.returned);
    for (let isProven = isForced; this.stage.batches.length > 0;) {
      const { batches, returned } = this.stage;
      const named = batches.flat();
      const reading = await this.#read();
      const { failed, gone, pending } = verdictOf(reading, named, this.stage, "staged");
      const down = new Set(namesOf([...failures, ...failed, ...gone]));
      const usesKeys = (machine: string): boolean =>
        stagedRows(reading, machine).every(({ state }) => state === "current");
      const first = named.filter((machine) => down.has(machine) || usesKeys(machine));
      const hadFiles = (machine: string): boolean =>
        stagedRows(reading, machine).some(({ isFirst }) => !isFirst);
      const newest = batches.at(-1)!;
      const goesAlone = !isProven && newest.some(hadFiles);
      const machines = first.length > 0 ? first : newest.slice(goesAlone ? -1 : 0);
      const healthy = new Set(without(machines, [...down, ...namesOf(pending)]).filter(hadFiles));
      const left = batches.map((batch) => without(batch, machines)).filter((it) => it.length > 0);
      await this.write({ batches: left, returned: [...returned, ...machines] });
      this.#onEvent({ kind: "returning", machines });
      const notBack = await this.#awaitReturn(machines);
      const broken = notBack.filter(({ machine }) => healthy.has(machine));
      if (broken.length > 0 && !isForced)
        return { kind: "halted", failures, broken, staged: left.flat() };
      isProven ||= healthy.size > 0;
    }
    const { returned } = this.stage;
    const { failed, gone, pending } = verdictOf(
      await this.#read(),
      returned,
      this.stage,
      "returned",
    );
    await this.#keys.remove(this.stage);
    return { kind: "undone", failures, notBack: [...failed, ...gone, ...pending] };
  }

  /** A full store takes no record and no report, but a delete. All machines then go back at once. */
  async removeUnconfirmed(failures: readonly Problem[]): Promise<Outcome> {
    const machines = this.stage.batches.flat();
    await this.#keys.remove(this.stage);
    if (machines.length > 0) this.#onEvent({ kind: "returning", machines });
    const all = [...machines, ...this.stage.returned];
    const notBack = all.map((machine) => ({ machine, reason: CANNOT_CONFIRM }));
    return { kind: "undone", failures, notBack };
  }

  async write(change: Partial<Stage>): Promise<void> {
    const stage = { ...this.stage, ...change };
    await this.#keys.write(stage);
    this.stage = stage;
  }

  /** Waits until all named machines have their evidence in one reading. */
  async #hold(): Promise<void> {
    const { ask, pace } = this.stage;
    const named = namedBy(this.stage);
    /** By `performance.now()`. Undefined while a machine is pending. */
    let holdEnd: number | undefined;
    for (let wait = NEW_WAIT; ;) {
      const pauseMs = holdEnd === undefined ? undefined : pauseAround(holdEnd);
      const reading = await this.#fleet.next([], pauseMs);
      const overtaken = await this.#keys.verify(this.stage);
      if (overtaken.length > 0) throw new Setback([], overtaken);
      wait = this.#advance(wait, reading, named, "staged");
      if (wait.failures.length > 0) throw new Setback(wait.failures);
      if (wait.pending.length + wait.holding.length === 0) return;
      const holds = wait.pending.length === 0 && ask === undefined;
      if (holds && holdEnd === undefined) this.#onEvent({ kind: "holding", holdMs: pace.holdMs });
      holdEnd = holds ? (holdEnd ?? performance.now() + pace.holdMs) : undefined;
    }
  }

  /** Waits until each machine is back or has failed. Resolves to the latter. */
  async #awaitReturn(machines: readonly string[]): Promise<readonly Problem[]> {
    if (machines.length === 0) return [];
    let reading = await this.#read();
    // A machine that was gone before is not waited for.
    const { gone } = verdictOf(reading, machines, this.stage, "returned");
    const awaited = without(machines, namesOf(gone));
    for (let wait = NEW_WAIT; ; reading = await this.#read()) {
      wait = this.#advance(wait, reading, awaited, "returned");
      if (wait.pending.length === 0) return [...gone, ...wait.failures];
    }
  }

  #advance(
    before: Wait,
    reading: Reading,
    machines: readonly string[],
    kind: Assignment["kind"],
  ): Wait {
    const verdict = verdictOf(reading, machines, this.stage, kind);
    const wait = advance(before, verdict, reading.stepMs, this.stage.pace);
    const isNews = wait.pending.length > 0 && wait.pending.length !== this.#waitingCount;
    this.#waitingCount = wait.pending.length;
    if (isNews) this.#onEvent({ kind: "waiting", machines: wait.pending });
    return wait;
  }

  /** Asks once for their leases, and does not wait for a renewal. */
  async #absentOf(machines: readonly string[]): Promise<readonly Problem[]> {
    this.#fleet.forgetLife();
    return presenceOf(await this.#fleet.next(machines, 0), machines).absent;
  }

  /** The reports are read first, so that they are those of a stage that was still open. */
  async #read(): Promise<Reading> {
    const reading = await this.#fleet.next();
    await this.#keys.verify(this.stage);
    return reading;
  }
}

/** The readings come faster around the time at which the evidence is expected. */
function pauseAround(holdEnd: number): number {
  return Math.min(HOLD_PAUSE_MS, Math.max(PAUSE_MS, Math.abs(holdEnd - performance.now()) / 2));
}

const namesOf = (problems: readonly Problem[]): string[] => problems.map(({ machine }) => machine);

function without(machines: readonly string[], others: readonly string[]): string[] {
  const left = new Set(others);
  return machines.filter((machine) => !left.has(machine));
}
