import { randomUUID } from "node:crypto";
import type { Client, StatusError } from "../core/index.ts";
import { followRollout, type Stage } from "../rollouts/index.ts";
import { Calls } from "./calls.ts";
import { Fleet, type Reading } from "./fleet.ts";
import { advance, namedBy, NEW_HOLD } from "./hold.ts";
import type { DeployEvent, Outcome, Problem } from "./outcome.ts";
import { type Plan, planOf, Refused, type Request, subjectOf } from "./plan.ts";
import { hasEndedStage, openStageOf, StageEnded, StageKeys } from "./stage-keys.ts";
import { presenceOf, verdictOf } from "./verdicts.ts";

/**
 * The machines without a renewal count as silent if their number has not fallen for this time. A
 * slow round over many leases misses renewals, so a large fleet may need longer as a whole.
 */
const LIFE_MS_MAX = 15_000;
/** A hold can last hours, and each reading has the reports of all machines. */
const HOLD_PAUSE_MS = 500;
/** How often an abort tries to take a stage away from a command that keeps changing it. */
const TAKEOVERS_MAX = 5;
/** A reason comes from a machine, and must not make the record too large to be written. */
const FAILURE_CHARS_MAX = 500;

export interface DeploymentOptions {
  readonly key: string;
  /** The limit of each call. */
  readonly timeoutMs: number;
  /** Stops the deployment where it is. The stage stays, and no machine changes because of that. */
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: ((event: DeployEvent) => void) | undefined;
}

/** Ends the way forward. */
class BatchFailed extends Error {
  readonly failures: readonly Problem[];

  constructor(failures: readonly Problem[]) {
    super(`${failures[0]!.machine}: ${failures[0]!.reason}`);
    this.failures = failures;
  }
}

/**
 * One command's work on the stage of one key: `plan` and then `run`, or `abort`. All state that
 * another command needs to go on is in the stage. Methods reject with `Refused`, `StageEnded` or
 * `StatusError`. Call `close` at the end.
 */
export class Deployment {
  /** True from the sending of the key's put on. Without an answer, the put may still be applied. */
  mayHaveCommitted = false;
  readonly #key: string;
  readonly #onEvent: (event: DeployEvent) => void;
  readonly #closing = new AbortController();
  readonly #calls: Calls;
  readonly #keys: StageKeys;
  readonly #fleet: Fleet;
  /** The record as this command has last written it, and the failure that it will write next. */
  #stage!: Stage;
  readonly #dropped = new Set<string>();
  #waitingCount = 0;

  constructor(client: Client, { key, timeoutMs, signal, onEvent = () => {} }: DeploymentOptions) {
    const signals = signal ? [signal, this.#closing.signal] : [this.#closing.signal];
    [this.#key, this.#onEvent] = [key, onEvent];
    this.#calls = new Calls(client, timeoutMs, AbortSignal.any(signals));
    this.#keys = new StageKeys(this.#calls, key);
    this.#fleet = new Fleet(this.#calls, key);
  }

  close(): void {
    this.#closing.abort();
  }

  /** Writes nothing. Takes about 2 s, until each machine has renewed its lease. */
  async plan(request: Request): Promise<Plan> {
    const fresh = { id: randomUUID(), owner: randomUUID(), openedAt: Date.now() };
    const subject = subjectOf(await this.#keys.find(), request, fresh);
    const { machines } = await this.#fleet.next();
    const asked = [...machines.keys()].filter((it) => !subject.stage.skipped.includes(it));
    const { reading, absent } = await this.#awaitLife(asked, (all) => this.#fleet.next(all));
    const silent = absent.map(({ machine }) => machine).filter((it) => reading.machines.has(it));
    return planOf(subject, request, reading, silent);
  }

  /** Why the cluster would refuse the plan's writes, such as for a policy. Writes nothing. */
  refusalOf({ stage, batches, file }: Plan): Promise<StatusError | undefined> {
    return this.#keys.refusalOf({ ...stage, batches: [...stage.batches, ...batches] }, file);
  }

  /** Carries out the result of `plan`. */
  async run(plan: Plan): Promise<Outcome> {
    this.#stage = plan.stage;
    this.#calls.outageMs = plan.stage.pace.waitMs;
    if (plan.isUnchanged) {
      // This command needs no right to write, and an ended stage has no effect.
      await this.removeEnded().catch(() => {});
      return this.#finish(plan, plan.present.modRevision, plan.reporting);
    }
    await this.#keys.write(plan.stage, plan.isOpen ? undefined : plan.file);
    let machines: readonly string[];
    try {
      machines = await this.#goForward(plan);
    } catch (error) {
      if (!(error instanceof BatchFailed)) throw error;
      for (const failure of error.failures) this.#onEvent({ kind: "failed", ...failure });
      // The first step back stores the failure, so no other command can undo in another order.
      this.#stage = { ...this.#stage, failure: error.message.slice(0, FAILURE_CHARS_MAX) };
      return this.#goBack(error.failures);
    }
    if (plan.isTrial) return { kind: "staged", machines };
    this.mayHaveCommitted = true;
    const revision = await this.#keys.commit(plan.file);
    this.#onEvent({ kind: "committed", revision });
    return this.#finish(plan, revision, machines.length);
  }

  /** The open stage. Writes nothing. */
  async findStage(): Promise<Stage> {
    const found = await this.#keys.find();
    const open = openStageOf(found);
    if (open !== undefined) return open;
    throw new Refused({
      kind: found.record && !hasEndedStage(found) ? "unknownRecord" : "noStage",
    });
  }

  /**
   * Takes the open stage over, even from a running command, and undoes it. With `id`, a stage with
   * another id counts as none, so that only the stage that a person has seen is undone.
   */
  async abort(waitMs?: number, id?: string): Promise<Outcome> {
    for (let attempt = 1; ; attempt++) {
      const open = await this.findStage();
      if ((id ?? open.id) !== open.id) throw new Refused({ kind: "noStage" });
      const pace = { ...open.pace, waitMs: waitMs ?? open.pace.waitMs };
      this.#stage = open;
      this.#calls.outageMs = pace.waitMs;
      try {
        await this.#write({ owner: randomUUID(), failure: open.failure ?? "aborted", pace });
        break;
      } catch (error) {
        if (!(error instanceof StageEnded) || attempt === TAKEOVERS_MAX) throw error;
      }
    }
    return this.#goBack([]);
  }

  /** Removes what is left of a stage that a write of the key has ended. */
  async removeEnded(): Promise<void> {
    const found = await this.#keys.find();
    if (hasEndedStage(found)) await this.#keys.remove();
  }

  /**
   * Resolves to the machines that are there at the end; for a trial, to the named ones. Rejects
   * with `BatchFailed`.
   */
  async #goForward({ named, batches, isTrial }: Plan): Promise<readonly string[]> {
    let held = named;
    const [waiting, count] = [[...batches], batches.length];
    for (let planned = waiting.shift(); planned !== undefined; planned = waiting.shift()) {
      const absent = await this.#hold(held, planned);
      // The user has chosen the machines of a trial, so its success is a claim about each of them.
      if (isTrial && absent.length > 0) throw new BatchFailed(absent);
      const machines = this.#drop(planned, absent);
      if (machines.length === 0) continue;
      // If the first machine was dropped, another one tries the file alone.
      if (held.length === 0 && machines.length > 1) waiting.unshift(machines.splice(1));
      await this.#write({ batches: [...this.#stage.batches, machines] });
      this.#onEvent({ kind: "batch", number: count - waiting.length, count, machines });
      held = isTrial ? namedBy(this.#stage) : machines;
    }
    if (held.length === 0 && batches.length > 0) {
      const reason = "left before its turn, like all others, so no machine has tried the file";
      throw new BatchFailed([{ machine: batches[0]![0]!, reason }]);
    }
    const reporting = isTrial ? [] : (await this.#read()).machines.keys();
    const left = new Set([...held, ...this.#stage.skipped]);
    const others = [...reporting].filter((machine) => !left.has(machine));
    return [...held, ...this.#drop(others, await this.#hold(held, others))];
  }

  /**
   * Waits until the machines `held` have had the staged file for the time of the hold, and have
   * given a sign of life after that. The machines `next` are asked for theirs in the same seconds.
   * Resolves to those of them that are absent. Rejects with `BatchFailed`.
   */
  async #hold(held: readonly string[], next: readonly string[]): Promise<readonly Problem[]> {
    const { holdMs } = this.#stage.pace;
    let hold = NEW_HOLD;
    const read = async (asked?: readonly string[]): Promise<Reading> => {
      const leftMs = holdMs - (hold.heldMs ?? holdMs);
      const pauseMs = held.length > 0 && leftMs > 0 ? Math.min(leftMs, HOLD_PAUSE_MS) : undefined;
      const [before, reading] = [hold, await this.#read(asked, pauseMs)];
      hold = advance(before, reading, this.#stage, held);
      if (hold.failures.length > 0) throw new BatchFailed(hold.failures);
      this.#noteWaiting(hold.pending);
      const hasBegun = before.heldMs === undefined && hold.heldMs !== undefined;
      if (hasBegun && held.length > 0) this.#onEvent({ kind: "holding", holdMs });
      return reading;
    };
    const isOver = (): boolean => held.length === 0 || (hold.heldMs ?? -1) >= holdMs;
    for (;;) {
      while (!isOver()) await read();
      const { absent } = await this.#awaitLife([...held, ...next], read);
      const lost = absent.filter(({ machine }) => held.includes(machine));
      if (lost.length > 0) throw new BatchFailed(lost);
      // An agent may have restarted meanwhile, and its hold then begins again.
      if (isOver()) return absent;
    }
  }

  /** Returns the machines without the absent ones, and warns once of each of those. */
  #drop(machines: readonly string[], absent: readonly Problem[]): string[] {
    for (const problem of absent) {
      if (!this.#dropped.has(problem.machine)) this.#onEvent({ kind: "dropped", ...problem });
      this.#dropped.add(problem.machine);
    }
    const names = new Set(absent.map(({ machine }) => machine));
    return machines.filter((machine) => !names.has(machine));
  }

  /** Reads until each of the machines has renewed its lease from now on, or is absent. */
  async #awaitLife(
    asked: readonly string[],
    read: (asked: readonly string[]) => Promise<Reading>,
  ): Promise<{ readonly reading: Reading; readonly absent: readonly Problem[] }> {
    this.#fleet.forgetLife();
    for (let [waitedMs, fewest] = [0, Infinity]; ; ) {
      const reading = await read(asked);
      const { absent, unknown } = presenceOf(reading, asked);
      waitedMs = unknown.length < fewest ? 0 : waitedMs + reading.stepMs;
      fewest = Math.min(fewest, unknown.length);
      if (unknown.length === 0 || waitedMs > LIFE_MS_MAX) {
        return { reading, absent: [...absent, ...unknown] };
      }
    }
  }

  /** The failed machines go back first, and then the batches, beginning with the newest. */
  async #goBack(failures: readonly Problem[]): Promise<Outcome> {
    const steps = [failures.map(({ machine }) => machine), ...this.#stage.batches.toReversed()];
    // An earlier command may have died while these were going back.
    await this.#awaitReturn(this.#stage.returned);
    for (const step of steps) {
      const named = new Set(this.#stage.batches.flat());
      const leaving = new Set(step.filter((machine) => named.has(machine)));
      if (leaving.size === 0) continue;
      const machines = [...leaving];
      const batches = this.#stage.batches.map((batch) => batch.filter((it) => !leaving.has(it)));
      const returned = [...this.#stage.returned, ...machines];
      await this.#write({ batches: batches.filter(({ length }) => length > 0), returned });
      this.#onEvent({ kind: "returning", machines });
      await this.#awaitReturn(machines);
    }
    const assignment = { stage: this.#stage.id, kind: "returned" } as const;
    const { failed, gone, pending } = verdictOf(
      await this.#read(),
      this.#stage.returned,
      assignment,
    );
    await this.#keys.remove();
    return { kind: "undone", failures, notBack: [...failed, ...gone, ...pending] };
  }

  /** Waits until each machine is back, has failed or is gone, or until the time is over. */
  async #awaitReturn(machines: readonly string[]): Promise<void> {
    const assignment = { stage: this.#stage.id, kind: "returned" } as const;
    for (let waitedMs = 0; machines.length > 0 && waitedMs <= this.#stage.pace.waitMs; ) {
      const reading = await this.#read();
      const { pending } = verdictOf(reading, machines, assignment);
      this.#noteWaiting(pending);
      if (pending.length === 0) return;
      waitedMs += reading.stepMs;
    }
  }

  /** Makes the claim of `quordctl rollout`, and that the claim is about this file. */
  async #finish({ file }: Plan, revision: number, min: number): Promise<Outcome> {
    const { client, timeoutMs, signal } = this.#calls;
    const { waitMs } = this.#stage.pace;
    const options = { name: this.#key, min: Math.max(1, min), waitMs, timeoutMs, signal };
    const rollout = await followRollout(client, { ...options, isExact: true });
    await this.#keys.verifyKey(file, revision);
    return { kind: "committed", revision, rollout };
  }

  /** The reports are read first, so that they are those of a stage that was still open. */
  async #read(asked?: readonly string[], pauseMs?: number): Promise<Reading> {
    const reading = await this.#fleet.next(asked, pauseMs);
    await this.#keys.verify();
    return reading;
  }

  async #write(change: Partial<Stage>): Promise<void> {
    const stage = { ...this.#stage, ...change };
    await this.#keys.write(stage);
    this.#stage = stage;
  }

  #noteWaiting(machines: readonly Problem[]): void {
    const isNews = machines.length > 0 && machines.length !== this.#waitingCount;
    this.#waitingCount = machines.length;
    if (isNews) this.#onEvent({ kind: "waiting", machines });
  }
}
