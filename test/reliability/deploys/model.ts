/**
 * The claims of a deployment. They are judged by the store's history and the machines' files, and
 * not by reports or by time. Methods throw if a claim is broken.
 */
import assert from "node:assert/strict";
import type { History, State } from "./history.ts";
import { flawOf, type Machine, neverWorks, NO_FILES } from "./machine.ts";
import type { Line, Order } from "./world.ts";

/** What a command was told, and what it has printed so far. */
export interface Transcript {
  readonly order: Order;
  readonly lines: Line[];
  /** The index of a state from before its start. */
  readonly from: number;
  readonly hasParts: boolean;
  /** Whether the store may have been full at some time since its start. */
  metFullStore: boolean;
}

/** A program was down from before the state `from` was followed by another, until after `to`. */
export interface Downtime {
  readonly machine: Machine;
  readonly from: number;
  to: number;
}

/** The rule of stages. */
function fileFor({ name, takesStages }: Machine, { file, stage }: State): string | undefined {
  return takesStages && stage?.named.includes(name) && !stage.isOvertaken ? stage.file : file;
}

/** Whether a machine has no keys to go back to, and so gets what it had before a stage. */
function isRestoring(machine: Machine, state: State): boolean {
  return machine.takesStages && fileFor(machine, state) === undefined;
}

export const lineOf = ({ lines }: Transcript, event: string): Line | undefined =>
  lines.find((line) => line.event === event);

export class Model {
  readonly machines: Machine[] = [];
  readonly transcripts: Transcript[] = [];
  readonly downtimes: Downtime[] = [];
  readonly #history: History;
  /** The files that each machine's target was seen to have, in order. */
  readonly #seen = new Map<Machine, string[]>();
  #checkedStates = 1;

  constructor(history: History) {
    this.#history = history;
  }

  /** The machines are read first, so that the history has all that they can have seen. */
  async check(): Promise<void> {
    const sequences = this.machines.flatMap((machine) =>
      [this.#look(machine), machine.loads].map((files) => ({ machine, files })),
    );
    await this.#history.catchUp();
    for (const { machine, files } of sequences) this.#checkFiles(machine, files);
    const { states } = this.#history;
    for (; this.#checkedStates < states.length; this.#checkedStates++) {
      checkFirstBatch(states[this.#checkedStates - 1]!, states[this.#checkedStates]!);
      checkWhole(states[this.#checkedStates]!);
      this.#checkCommit(this.#checkedStates);
    }
  }

  /** Judges a status of 0. Call `check` first. */
  checkSuccess(transcript: Transcript): void {
    const { result, revision } = lineOf(transcript, "result") ?? {};
    if (result === "deployed") this.#checkDeployed(transcript, revision!);
    else if (result === "staged") this.#checkTrial(transcript);
    else if (result === "aborted") this.#checkAbort(transcript);
    else assert.fail(`status 0 with the result ${result}`);
  }

  #look(machine: Machine): string[] {
    // An agent that has died between the renames of several files puts the old ones back.
    if (machine.layout !== "key") return [];
    const [seen, { file }] = [this.#seen.get(machine) ?? [], machine];
    if (file !== undefined && file !== seen.at(-1)) seen.push(file);
    this.#seen.set(machine, seen);
    return seen;
  }

  /** A machine may miss a state, but has only files that the rule gave it, and in that order. */
  #checkFiles(machine: Machine, files: readonly string[]): void {
    let at = 0;
    for (const file of files) {
      at = this.#indexOf(at, (state) => this.#isDue(machine, state, file));
      assert.ok(at >= 0, `${machine.name} has had "${file}" against the rule, in: ${files}`);
    }
  }

  /**
   * A command puts the key only while its stage is open, and after its machines had the file. Their
   * programs must not flap, nor have been down ever since its last ask. Of a change in parts, the
   * first part counts.
   */
  #checkCommit(at: number): void {
    const { states } = this.#history;
    const before = states[at - 1]!;
    const { keyRevision, isRestored, isHalfWritten } = states[at]!;
    if (isRestored || before.isHalfWritten) return;
    assert.ok(!isHalfWritten || before.stage, "a part was written without a stage");
    const file = isHalfWritten ? before.stage!.file : states[at]!.file;
    const isDeployed = this.transcripts.some(({ order }) => "file" in order && order.file === file);
    if (!isDeployed || (keyRevision === before.keyRevision && !isHalfWritten)) return;
    const { stage } = before;
    assert.ok(
      stage && stage.file === file && !stage.hasFailed && !stage.isOvertaken,
      `"${file}" was put without a stage`,
    );
    const askedAt = this.#indexOf(0, (state) => state.stage?.ask === stage.ask);
    assert.ok(stage.ask !== undefined, `"${file}" was put without an ask`);
    const wasDown = (machine: Machine): boolean =>
      this.downtimes.some((it) => it.machine === machine && it.from < askedAt && it.to >= at);
    const hadIt = (machine: Machine): boolean =>
      stage.named.includes(machine.name) && hasHeld(machine, stage.file) && !wasDown(machine);
    // The history does not say which of the commands for this file has written.
    const lacking = this.transcripts
      .filter((one) => lineOf(one, "plan")?.note === stage.file)
      .filter(({ order }) => (order.kind === "deploy" ? !order.machines : order.kind !== "abort"))
      .map((one) => this.#planned(one, at).filter((machine) => !hadIt(machine)));
    assert.ok(
      lacking.some(({ length }) => length === 0),
      `the key got "${file}" before ${lacking.flat().map(({ name }) => name)} had it`,
    );
  }

  /** A machine that has always reported counts even if the command has left it out of its plan. */
  #planned(transcript: Transcript, at: number): Machine[] {
    const { staged, batches, skipped } = lineOf(transcript, "plan")!;
    const dropped = transcript.lines.filter(({ event }) => event === "dropped");
    const excused = new Set([...skipped!, ...dropped.map(({ machine }) => machine)]);
    const listed = new Set([...staged!, ...batches!.flat()]);
    const earlier = this.#history.states.slice(0, at);
    return this.machines
      .filter(({ name, takesStages }) => takesStages && !excused.has(name))
      .filter(({ name }) => listed.has(name) || earlier.every((it) => it.reporting.has(name)));
  }

  /** The key has got the file, and so has each machine that has reported ever since. */
  #checkDeployed(transcript: Transcript, revision: number): void {
    const { note } = lineOf(transcript, "plan")!;
    // After a change in parts, the last write is later than that of the key.
    const hasRevision = (state: State): boolean =>
      transcript.hasParts
        ? state.keyRevision! <= revision && revision <= state.revision
        : state.keyRevision === revision;
    const at = this.#indexOf(
      transcript.from,
      (state) => hasRevision(state) && state.file === note && !state.isHalfWritten,
    );
    assert.ok(at >= 0, `status 0, but the key has not got the file at revision ${revision}`);
    const since = this.#history.states.slice(at);
    for (const machine of this.machines) {
      const hasStayed = since.every(({ reporting }) => reporting.has(machine.name));
      if (hasStayed) this.#checkInForce(machine, since[0]!.file!, at);
    }
  }

  #checkTrial({ order, from }: Transcript): void {
    assert.ok(order.kind === "deploy" && order.machines, "only a trial may leave its stage open");
    for (const machine of this.machines.filter(({ name }) => order.machines!.includes(name))) {
      this.#checkInForce(machine, order.file, from);
      assert.ok(hasHeld(machine, order.file), `status 0, but ${machine.name} keeps crashing`);
    }
  }

  /** A restore meanwhile hides which machines the stage had when the command ended. */
  #checkAbort({ from, metFullStore }: Transcript): void {
    const { states } = this.#history;
    if (states.slice(from).some(({ isRestored }) => isRestored)) return;
    // A full store cannot record the failure. There only a stage that no machine has got gives 0.
    const isRemovedUnused = ({ stage, keyRevision }: State, next: State | undefined): boolean =>
      metFullStore &&
      stage !== undefined &&
      stage.named.length + stage.returned.length === 0 &&
      next !== undefined &&
      next.stage === undefined &&
      next.keyRevision === keyRevision;
    const at = states.findLastIndex(
      (state, index) => state.stage?.hasFailed || isRemovedUnused(state, states[index + 1]),
    );
    assert.ok(at >= from && at < states.length - 1, "status 0, but no stage was undone");
    const { stage, file } = states[at]!;
    const names = new Set([...stage!.named, ...stage!.returned]);
    for (const machine of this.machines.filter(({ name }) => names.has(name))) {
      const restored = machine.loads.findLast((load) => load !== stage!.file);
      this.#checkInForce(machine, file ?? restored ?? NO_FILES, at);
    }
  }

  #isDue(machine: Machine, state: State, file: string): boolean {
    // The keys give no machine a file, but a machine that still uses the stage may write it late.
    if (state.isHalfWritten)
      return state.stage!.named.includes(machine.name) && state.stage!.file === file;
    if (!isRestoring(machine, state)) return fileFor(machine, state) === file;
    const { states } = this.#history;
    const earlier = states.slice(0, states.indexOf(state));
    return file === NO_FILES || earlier.some((it) => it.file === file);
  }

  /**
   * The rule has given the machine this file in the state `from` or later. The file must be in
   * force now, unless the store has moved on or was restored. Then it must have been.
   */
  #checkInForce(machine: Machine, file: string, from: number): void {
    const { states } = this.#history;
    const isDue = (state: State): boolean => this.#isDue(machine, state, file);
    const at = this.#indexOf(from, isDue);
    const isSettled = states.slice(at).every(isDue) && !states.some((it) => it.isRestored);
    const holds = at >= 0 && hasWorked(machine, file);
    assert.ok(
      holds && (!isSettled || machine.loads.at(-1) === file),
      `status 0, but "${file}" does not work on ${machine.name}, which had: ${machine.loads}`,
    );
  }

  #indexOf(from: number, matches: (state: State) => boolean): number {
    return this.#history.states.findIndex((state, at) => at >= from && matches(state));
  }
}

/** The rule of parts. */
function checkWhole({ versions, isHalfWritten, revision }: State): void {
  const mix = `the keys are a mix without a progress record at ${revision}: ${[...versions]}`;
  assert.ok(versions.size <= 1 || isHalfWritten, mix);
}

function checkFirstBatch(before: State, { stage, isRestored }: State): void {
  if (isRestored || stage === undefined || before.stage?.named.length) return;
  assert.ok(stage.named.length <= 1, `the first batch has several machines: ${stage.named}`);
}

function hasWorked({ name, loads }: Machine, file: string): boolean {
  return loads.includes(file) && !neverWorks(file, name);
}

function hasHeld(machine: Machine, file: string): boolean {
  return hasWorked(machine, file) && flawOf(file, machine.name) !== "flap";
}
