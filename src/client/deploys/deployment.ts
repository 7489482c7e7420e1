import { randomUUID } from "node:crypto";
import { isProgressRecord } from "../../common/base/index.ts";
import { type Client, mayPass, type StatusError } from "../core/index.ts";
import { TxnOverLimit } from "../recipes/index.ts";
import {
  filesOfStage,
  followRollout,
  ifFailed,
  type OpenStage,
  selectionOf,
  type Stage,
} from "../rollouts/index.ts";
import { Calls } from "./calls.ts";
import { Course, FAILURE_CHARS_MAX, FRESH_MS, isFull, Setback } from "./course.ts";
import { type Difference, differenceOf } from "./difference.ts";
import { Fleet, type Reading } from "./fleet.ts";
import type { Commit, DeployEvent, Outcome } from "./outcome.ts";
import { PartFailed } from "./parts.ts";
import { type Plan, planOf } from "./plan.ts";
import { previewWrites } from "./preview.ts";
import { Refused, type Request } from "./request.ts";
import { isOverLimit } from "./split.ts";
import { StageEnded, StageKeys } from "./stage-keys.ts";
import { type Subject, subjectOf } from "./subject.ts";
import { namedBy, presenceOf } from "./verdicts.ts";

/**
 * The machines without a renewal count as silent if their number has not fallen for this time. A
 * slow round over many leases misses renewals, so a large fleet may need longer as a whole.
 */
const LIFE_MS_MAX = 15_000;
/** How often an abort tries to take a stage away from a command that keeps changing it. */
const TAKEOVERS_MAX = 5;
/** How often the change of the keys is sent, each time with new evidence, if calls get no answer. */
const COMMITS_MAX = 5;

export interface DeploymentOptions {
  /** A key, or the prefix of a folder, which ends in a slash. */
  readonly name: string;
  /** The limit of each call. */
  readonly timeoutMs: number;
  /** Stops the deployment where it is. The stage stays, and no machine changes because of that. */
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: ((event: DeployEvent) => void) | undefined;
}

/**
 * One command's work on the stage of one name: `plan` and then `run`, or `abort`. All state that
 * another command needs to go on is in the stage. Methods reject with `Refused`, `StageEnded` or
 * `StatusError`. Call `close` at the end.
 */
export class Deployment {
  /** True while the change of the keys is sent. Without an answer, it may still be applied. */
  mayHaveCommitted = false;
  readonly #name: string;
  readonly #onEvent: (event: DeployEvent) => void;
  readonly #closing = new AbortController();
  readonly #calls: Calls;
  readonly #keys: StageKeys;
  #fleet!: Fleet;

  constructor(client: Client, { name, timeoutMs, signal, onEvent = () => {} }: DeploymentOptions) {
    const signals = signal ? [signal, this.#closing.signal] : [this.#closing.signal];
    [this.#name, this.#onEvent] = [name, onEvent];
    this.#calls = new Calls(client, timeoutMs, AbortSignal.any(signals));
    this.#keys = new StageKeys(this.#calls, name);
  }

  close(): void {
    this.#closing.abort();
  }

  /** How the present keys differ from the request's files. Writes nothing, and asks no machine. */
  compare(request: Request): Promise<Difference> {
    return this.#calls.persist(() => differenceOf(this.#calls.read, this.#name, request, 0));
  }

  /**
   * Writes nothing. Takes about 2 s, until each machine has renewed its lease. Before that wait,
   * `inspect` gets the changes of a request with files, and may throw.
   */
  async plan(request: Request, inspect?: (difference: Difference) => void): Promise<Plan> {
    const [name, { read }] = [this.#name, this.#calls];
    const fresh = { name, id: randomUUID(), owner: randomUUID(), openedAt: Date.now() };
    const { subject, compared } = await this.#calls.persist(async () => {
      const found = await this.#keys.find();
      const rival = found.open ? undefined : await this.#keys.findRival();
      if (rival !== undefined) throw new Refused({ kind: "stageOpen", stage: rival });
      const difference = request.files && (await differenceOf(read, name, request, found.revision));
      const staged = found.open ? await filesOfStage(read, found.open) : [];
      const changes = { wanted: difference?.files, staged };
      return { subject: subjectOf(found, changes, request, fresh), compared: difference };
    });
    if (compared !== undefined) inspect?.(compared);
    this.#fleet = new Fleet(this.#calls, subject.stage);
    const { reading, silent } = await this.#lookForLife(subject.stage);
    const whole = planOf(subject, request, reading, silent);
    if (!request.inParts || !mayTakeParts(whole)) return whole;
    const refusal = await this.#calls.persist(() => this.#preview(whole));
    if (!isOverLimit(refusal)) return whole;
    const stage: Stage = { ...subject.stage, parts: { kind: "storing" } };
    return planOf({ ...subject, stage }, request, reading, silent);
  }

  /**
   * Why the cluster would refuse the plan's writes, such as for a policy. Writes nothing. Rejects
   * with `Refused` if they are too large.
   */
  async refusalOf(plan: Plan): Promise<StatusError | undefined> {
    const refusal = await this.#preview(plan);
    if (!(refusal instanceof TxnOverLimit) || !mayTakeParts(plan)) return refusal;
    throw new Refused({ kind: "needsParts", reason: refusal.message });
  }

  /** Carries out the result of `plan`. */
  async run(plan: Plan): Promise<Outcome> {
    this.#calls.outageMs = plan.stage.pace.waitMs;
    if (plan.isUnchanged) {
      // This command needs no right to write, and an ended stage has no effect.
      await this.#keys.removeLeftover().catch(() => {});
      return this.#finish(plan, undefined, plan.reporting);
    }
    if (plan.isOpen) await this.#keys.write(plan.stage);
    else if (plan.stage.parts) this.#onEvent({ kind: "storing" });
    const course = this.#courseOf(plan.isOpen ? plan.stage : await this.#keys.open(plan));
    let commit: Commit;
    try {
      if (plan.written === undefined) {
        await course.withdrawConfirmation();
        await course.goForward(plan);
        await course.confirm();
      }
      if (plan.isTrial) return { kind: "staged", machines: namedBy(course.stage) };
      commit = course.stage.parts
        ? await this.#commitInParts(plan, course)
        : { revision: await this.#commit(plan, course) };
    } catch (error) {
      if (!(error instanceof Setback)) throw error;
      return course.undo(error);
    }
    this.#onEvent({ kind: "committed", ...commit });
    // A machine may have left since a half-written stage was confirmed.
    return this.#finish(plan, commit, plan.written ? 0 : namedBy(course.stage).length);
  }

  /** The open stage. Writes nothing. */
  async findStage(): Promise<Stage> {
    return (await this.#findOpen()).stage;
  }

  /**
   * Takes the open stage over, even from a running command, and undoes it. With `id`, a stage with
   * another id counts as none, so that only the stage that a person has seen is undone. With
   * `isForced`, it goes on although healthy machines break, and gives a half-written stage up.
   */
  async abort(waitMs?: number, id?: string, { isForced = false } = {}): Promise<Outcome> {
    for (let attempt = 1; ; attempt++) {
      const { stage: open, isHalfWritten } = await this.#findOpen();
      if ((id ?? open.id) !== open.id) throw new Refused({ kind: "noStage" });
      if (isHalfWritten) {
        if (!isForced) throw new Refused({ kind: "halfWritten" });
        await this.#keys.remove(open);
        return { kind: "abandoned" };
      }
      const pace = { ...open.pace, waitMs: waitMs ?? open.pace.waitMs };
      const failure = open.failure ?? "aborted";
      this.#calls.outageMs = pace.waitMs;
      if (attempt === 1) this.#fleet = new Fleet(this.#calls, open);
      id = open.id;
      const course = this.#courseOf(open);
      try {
        await course.write({ owner: randomUUID(), ask: undefined, failure, pace });
        await course.withdrawConfirmation();
      } catch (error) {
        if (isFull(error)) return course.removeUnconfirmed([]);
        if (error instanceof StageEnded && attempt < TAKEOVERS_MAX) continue;
        throw error;
      }
      return course.goBack([], { isForced });
    }
  }

  /** Removes what is left of a stage that writes of its keys have ended. */
  async removeEnded(): Promise<void> {
    const { ended } = await this.#keys.find();
    if (ended !== undefined) await this.#keys.removeLeftover();
  }

  async #findOpen(): Promise<OpenStage> {
    const { open, isUnknown } = await this.#keys.find();
    if (open !== undefined) return open;
    throw new Refused({ kind: isUnknown ? "unknownRecord" : "noStage" });
  }

  /** Reads the reports until each machine has given a sign of life, or counts as silent. */
  async #lookForLife({ skipped }: Stage): Promise<{ reading: Reading; silent: string[] }> {
    const { machines } = await this.#fleet.next();
    const asked = [...machines.keys()].filter((it) => !skipped.includes(it));
    for (let [waitedMs, fewest] = [0, Infinity]; ;) {
      const reading = await this.#fleet.next(asked);
      const { absent, unknown } = presenceOf(reading, asked);
      waitedMs = unknown.length < fewest ? 0 : waitedMs + reading.stepMs;
      fewest = Math.min(fewest, unknown.length);
      if (unknown.length > 0 && waitedMs <= LIFE_MS_MAX) continue;
      const silent = [...absent, ...unknown].map(({ machine }) => machine);
      return { reading, silent: silent.filter((it) => reading.machines.has(it)) };
    }
  }

  #preview(plan: Plan): Promise<StatusError | undefined> {
    const { stage } = plan;
    const batches = [...stage.batches, ...plan.batches];
    const failure = "x".repeat(FAILURE_CHARS_MAX);
    return previewWrites(this.#calls, plan, { ...stage, batches, failure });
  }

  #courseOf(stage: Stage): Course {
    return new Course(stage, this.#keys, this.#fleet, this.#onEvent);
  }

  /** Call this just after `confirm`. Resolves to the revision of the change. */
  async #commit(plan: Plan, course: Course): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      this.mayHaveCommitted = true;
      try {
        const revision = await this.#keys.commit({ ...plan, stage: course.stage });
        if (revision !== undefined) return revision;
      } catch (error) {
        if (!mayPass(error) || attempt === COMMITS_MAX) throw error;
      }
      try {
        // After this write, a late copy of the attempt does nothing.
        await course.write({ ask: randomUUID() });
      } catch (error) {
        const revision = error instanceof StageEnded ? await this.#committedAt(plan) : undefined;
        if (revision === undefined) throw error;
        return revision;
      }
      this.mayHaveCommitted = false;
      await course.confirm();
    }
  }

  /** Call this just after `confirm`, or for a half-written stage. `parts.ts` has the rule. */
  async #commitInParts(plan: Plan, course: Course): Promise<Commit> {
    const { parts } = course.stage;
    const before = parts?.kind === "confirmed" ? parts.before : await this.#decide(course);
    const writer = this.#keys.partWriter(course.stage);
    this.#onEvent({ kind: "writing" });
    let revision: number;
    try {
      await writer.writeKeys(plan.files, { before, isHalfWritten: plan.written !== undefined });
      const settings = new Map(stagedOf(plan).filter(([key]) => !isProgressRecord(key)));
      if ((await this.#keys.revisionOf(settings)) === undefined) throw new PartFailed();
      revision = await writer.removeProgressRecords();
    } catch (error) {
      if (!(error instanceof PartFailed)) throw error;
      // This rejects unless no part is in effect: none was written, or a rollback has undone them.
      const overtaken = await this.#keys.verify(course.stage);
      if (overtaken.length === 0) throw new StageEnded("stage");
      await course.withdrawConfirmation();
      throw new Setback([], overtaken);
    }
    // The stage has ended, and the next command removes what this one cannot.
    await this.#keys.remove(course.stage, { hasEnded: true }).catch(ifStopped);
    return { revision, before };
  }

  /** Stores that the keys will change in parts. Resolves to a revision before the first part. */
  async #decide(course: Course): Promise<number> {
    for (;;) {
      const confirmedAt = performance.now();
      const before = this.#keys.recordRevision;
      await course.write({ parts: { kind: "confirmed", before } });
      if (performance.now() - confirmedAt <= FRESH_MS) return before;
      // An outage has made the evidence old.
      await course.withdrawConfirmation();
      await course.confirm();
    }
  }

  /** Undefined unless an attempt whose answer was lost has been applied. */
  async #committedAt(plan: Plan): Promise<number | undefined> {
    const revision = await this.#keys.revisionOf(new Map(stagedOf(plan)));
    // Deletes leave no revision behind.
    return revision === 0 ? (await this.#keys.find()).revision : revision;
  }

  /** Makes the claim of `quordctl rollout`, and that the claim is about these files. */
  async #finish(plan: Plan, commit: Commit | undefined, named: number): Promise<Outcome> {
    const { client, timeoutMs, signal } = this.#calls;
    const { files = new Map(), min = 1 } = plan.request;
    const wanted = new Map([...files, ...stagedOf(plan)]);
    const revision = commit?.revision ?? (await this.#keys.revisionOf(wanted));
    const { isExact } = selectionOf(this.#name);
    const limits = { min: Math.max(1, min, named), waitMs: plan.stage.pace.waitMs, timeoutMs };
    const rollout = await followRollout(client, { name: this.#name, isExact, signal, ...limits });
    const since = await this.#keys.revisionOf(wanted);
    if (revision === undefined || since === undefined || since > revision)
      throw new StageEnded("key");
    return { kind: "committed", ...commit, revision, rollout };
  }
}

/** Whether the plan is a new stage of several changes that would take one transaction. */
function mayTakeParts({ isOpen, stage }: Subject): boolean {
  return !isOpen && stage.parts === undefined && stage.changes.length > 1;
}

/** Each changed key with its new value; undefined for a delete. */
function stagedOf({ files, written = [] }: Subject): [string, Uint8Array | undefined][] {
  return [...written, ...files].map(({ key, staged }) => [key, staged]);
}

function ifStopped(error: unknown): void {
  if (!(error instanceof StageEnded)) ifFailed(error);
}
