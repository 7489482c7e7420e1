/**
 * The course of one `quordctl deploy`; `client/deploys` does the work. `task.ts` reads the command
 * line, and `files.ts` the wanted values, with `folder/` and `file.ts`. `syntax.ts` parses the changed
 * files. `plan-view.ts` shows the plan, and `display.ts` the progress. `refusals.ts`,
 * `permissions.ts` and `endings.ts` word the last message, with the parts in `messages.ts`.
 * `rollout-view.ts` and `stage-view.ts` also serve `quordctl rollout`, and `stage-notes.ts` serves
 * `history` and `rollback`.
 */
import { anyTextToBytes, counted } from "../../../common/base/index.ts";
import { type Advice, EXIT, Exit } from "../../../common/command-line/index.ts";
import {
  type Client,
  Deadline,
  describeError,
  isForbidden,
  kv,
  type Read,
  type Source,
  StatusError,
} from "../../../client/core/index.ts";
import {
  type DeployEvent,
  Deployment,
  type Difference,
  type Outcome,
  type Plan,
  Refused,
  type Request,
  StageEnded,
} from "../../../client/deploys/index.ts";
import { openStages, type Stage, type StagedFile } from "../../../client/rollouts/index.ts";
import type { Ctl } from "../ctl.ts";
import { aborted, interrupts } from "../interrupts.ts";
import { isYes } from "../line-reader.ts";
import { reasonOf } from "../rollback/failures.ts";
import { Display } from "./display.ts";
import {
  deletedAdvice,
  endedAdvice,
  endingOf,
  type Phase,
  phaseAfter,
  stateLines,
} from "./endings.ts";
import { earlierFiles, readFiles, type Wanted } from "./files.ts";
import { keptAdvice, leftOutLines } from "./folder/notes.ts";
import { fail, oneLine, say } from "./messages.ts";
import { partsHint } from "./parts-hint.ts";
import { NEEDS_USER, permissionAdvice } from "./permissions.ts";
import {
  failedTrialAdvice,
  filesJson,
  filesView,
  planJson,
  planView,
  questionOf,
} from "./plan-view.ts";
import { refusalAdvice, skipWarning } from "./refusals.ts";
import { rolloutView } from "./rollout-view.ts";
import { stageJson, stageLines, waysOutOf } from "./stage-view.ts";
import { syntaxAdvice } from "./syntax.ts";
import { EXIT_DRIFT, type Task } from "./task.ts";

/** Throws `Exit`. */
export async function runTask(ctl: Ctl, task: Task): Promise<void> {
  const { name, path, to } = task;
  const read = path === undefined ? undefined : await readFiles(ctl, task, path);
  const client = await ctl.connect(undefined, { isQuiet: true });
  const wanted = to ? await earlierFiles(ctl, client, name, to.point) : read;
  await new Session(ctl, client, task).run(wanted);
}

class Session {
  readonly #ctl: Ctl;
  readonly #task: Task;
  readonly #signal = interrupts();
  readonly #source: Pick<Source, "call">;
  readonly #read: Read = (request) => this.#source.call(kv.range, request);
  readonly #deployment: Deployment;
  readonly #display: Display;
  #phase: Phase = { kind: "planning" };
  /** The stage that was open before this command. */
  #foundStage: Stage | undefined;

  constructor(ctl: Ctl, client: Client, task: Task) {
    [this.#ctl, this.#task, this.#display] = [ctl, task, new Display(ctl, task.name)];
    const [timeoutMs, signal] = [ctl.flags["command-timeout"], this.#signal];
    this.#source = {
      call: (method, request) =>
        client.call(method, request, { deadline: Deadline.in(timeoutMs), signal }),
    };
    const onEvent = (event: DeployEvent): void => this.#note(event);
    this.#deployment = new Deployment(client, { name: task.name, timeoutMs, signal, onEvent });
  }

  async run(wanted: Wanted | undefined): Promise<void> {
    try {
      if (this.#task.isAbort) await this.#abort();
      else if (this.#task.tellsDrift) await this.#tellDrift(wanted!);
      else await this.#deploy(wanted);
    } catch (error) {
      this.#display.stop();
      if (error instanceof Exit) throw error;
      await this.#explain(error);
    } finally {
      this.#deployment.close();
    }
  }

  #requestOf(wanted: Wanted | undefined): Request {
    return { ...this.#task.request, files: wanted?.files, keeps: wanted?.keeps };
  }

  /** Throws `Exit` if a changed file does not parse. The state of an earlier revision always may go. */
  #checkSyntax(changes: readonly StagedFile[]): void {
    const { path } = this.#task;
    const advice = path === undefined ? undefined : syntaxAdvice(this.#task, path, changes);
    if (advice === undefined) return;
    fail(this.#ctl, [...advice, ...partsHint(this.#task, changes)], EXIT.invalidInput);
  }

  /** Checks the syntax, says which files are left out, and returns that as fields of a JSON event. */
  #inspect(wanted: Wanted | undefined, { files, kept }: Difference): object {
    this.#checkSyntax(files);
    if (wanted === undefined || !this.#task.name.endsWith("/")) return {};
    for (const line of leftOutLines(wanted.leftOut)) this.#display.line(line);
    this.#warn(keptAdvice(kept));
    return { leftOut: wanted.leftOut, kept };
  }

  /** Asks no machine, so that one which is down does not hide the answer. */
  async #tellDrift(wanted: Wanted): Promise<void> {
    const [ctl, task] = [this.#ctl, this.#task];
    const difference = await this.#deployment.compare(this.#requestOf(wanted));
    const { files } = difference;
    const leftOut = this.#inspect(wanted, difference);
    const { stages } = await openStages(this.#read, task.name);
    if (ctl.format === "simple") ctl.show(filesView(task, files, ctl.flags.hex));
    for (const line of stages.flatMap(stageLines)) this.#display.line(line);
    const drift = files.length + stages.length > 0;
    const changes = filesJson(task, files, ctl.flags.hex);
    this.#display.json("result", {
      result: "dry-run",
      drift,
      changes,
      stages: stages.map(stageJson),
      ...leftOut,
    });
    if (drift) throw new Exit(EXIT_DRIFT);
  }

  async #deploy(wanted: Wanted | undefined): Promise<void> {
    const [ctl, task] = [this.#ctl, this.#task];
    // A mistyped name in --skip may be why the plan is refused, so its warning comes first.
    this.#warn(await skipWarning(this.#read, task));
    let leftOut: object = {};
    // The plan waits for the machines, and a slip in a file should be told at once.
    const plan = await this.#deployment.plan(this.#requestOf(wanted), (difference) => {
      leftOut = this.#inspect(wanted, difference);
    });
    if (plan.isOpen) this.#foundStage = plan.stage;
    if (ctl.format === "json")
      this.#display.json("plan", { ...planJson(task, plan, ctl.flags.hex), ...leftOut });
    else ctl.show(planView(task, plan, ctl.flags.hex));
    const failedTrial = failedTrialAdvice(plan);
    if (failedTrial !== undefined && task.isDryRun) fail(ctl, failedTrial);
    this.#warn(failedTrial);
    if (!plan.isUnchanged) await this.#checkWrites(plan);
    if (task.isDryRun) return this.#endDryRun();
    if (!plan.isUnchanged) await this.#confirm(questionOf(plan));
    this.#phase = { kind: plan.isUnchanged ? "confirming" : "staging" };
    this.#display.begin(plan.isUnchanged ? "Rollout" : "Stage");
    this.#end(await this.#deployment.run(plan), plan);
  }

  async #abort(): Promise<void> {
    const { isDryRun, isForced, request } = this.#task;
    const stage = (this.#foundStage = await this.#deployment.findStage());
    this.#display.json("plan", { abort: true, ...stageJson({ stage }) });
    for (const line of stageLines({ stage })) this.#display.line(line);
    if (isDryRun) return this.#endDryRun();
    await this.#confirm(
      `Take ${counted(stage.batches.flat().length, "machine")} back to the keys?`,
    );
    this.#phase = { kind: "undoing" };
    this.#display.begin("Going back");
    const aborting = this.#deployment.abort(request.pace?.waitMs, stage.id, { isForced });
    const outcome = await aborting.catch((error) => {
      // The stage that was shown is gone, and another one may be open.
      const isGone = error instanceof Refused && error.refusal.kind !== "halfWritten";
      throw isGone ? new StageEnded("stage") : error;
    });
    this.#end(outcome);
  }

  /** A dry run may be a review by a user who only reads, so a missing permission only warns. */
  async #checkWrites(plan: Plan): Promise<void> {
    const refusal = await this.#deployment.refusalOf(plan);
    this.#signal.throwIfAborted();
    if (refusal === undefined) return;
    if (!isForbidden(refusal)) {
      throw new Exit(EXIT.error, `nothing was deployed: ${oneLine(reasonOf(refusal))}`);
    }
    if (!this.#task.isDryRun) throw refusal;
    this.#warn(await permissionAdvice(this.#ctl, this.#source, this.#task.name));
  }

  async #confirm(question: string): Promise<void> {
    if (!this.#task.asks) return;
    this.#ctl.err(`${question} [y/N] `);
    const answer = await Promise.race([this.#ctl.lines.lastOrNext(), aborted(this.#signal)]);
    this.#signal.throwIfAborted();
    if (isYes(answer ?? "")) return;
    throw new Exit(EXIT.error, `nothing was ${this.#task.isAbort ? "aborted" : "deployed"}`);
  }

  #note(event: DeployEvent): void {
    this.#phase = phaseAfter(event) ?? this.#phase;
    this.#display.show(event);
  }

  #warn(advice: Advice | undefined): void {
    if (advice !== undefined) say(this.#ctl, "Warning", advice);
  }

  #endDryRun(): void {
    this.#display.json("result", { result: "dry-run" });
    this.#display.line("Dry run: nothing was written.");
  }

  #end(outcome: Outcome, plan?: Plan): void {
    const ctl = this.#ctl;
    this.#display.stop();
    const { json, isSuccess, advice } = endingOf(ctl, this.#task.name, outcome, plan);
    if (outcome.kind === "committed") {
      for (const warning of outcome.rollout.warnings) this.#warn([warning]);
      if (!isSuccess && ctl.format === "simple") ctl.show(rolloutView(outcome.rollout));
    }
    this.#display.json("result", json);
    if (!isSuccess) fail(ctl, advice);
    for (const line of advice) this.#display.line(line.replace(/^\$ /, "  "));
  }

  /** Throws `Exit`, or `error` if that is a bug. */
  async #explain(error: unknown): Promise<never> {
    const [ctl, task] = [this.#ctl, this.#task];
    const isUnsure = this.#phase.kind === "staging" && this.#deployment.mayHaveCommitted;
    const phase: Phase = isUnsure ? { kind: "committing" } : this.#phase;
    const state = stateLines(ctl, task.name, phase);
    const isPlanning = phase.kind === "planning";
    if (this.#signal.aborted) {
      // A terminal has echoed ^C, or the question is still on the line.
      if (ctl.io.stderr.isTTY) ctl.err("\n");
      const stage = isPlanning ? this.#foundStage : undefined;
      const ways = stage ? waysOutOf(ctl, { stage }) : [];
      fail(ctl, ["interrupted", ...state, ...ways], EXIT.interrupted);
    }
    if (error instanceof Refused) {
      if (error.refusal.kind === "noStage") await this.#afterEndedStage();
      fail(ctl, await refusalAdvice(ctl, this.#read, task, error.refusal));
    }
    if (error instanceof StageEnded) {
      if (error.changed === "key") await this.#afterEndedStage();
      fail(ctl, endedAdvice(ctl, task.name, error, phase));
    }
    if (isForbidden(error)) {
      const advice = await permissionAdvice(ctl, this.#source, task.name);
      fail(ctl, [...advice, ...(isPlanning ? [] : state)]);
    }
    if (!isPlanning) say(ctl, "Note", state);
    if (error instanceof StatusError && error.is("userEmpty")) {
      fail(ctl, [describeError(error), NEEDS_USER]);
    }
    throw error instanceof StatusError ? new Exit(EXIT.error, describeError(error)) : error;
  }

  /** Removes what is left of the stage. Throws `Exit` if the key is missing. */
  async #afterEndedStage(): Promise<void> {
    const { name: key, isDryRun } = this.#task;
    // An ended stage has no effect, so nothing is lost if it cannot be removed.
    if (!isDryRun) await this.#deployment.removeEnded().catch(() => {});
    if (key.endsWith("/")) return;
    const found = await this.#read({ key: anyTextToBytes(key), keysOnly: true }).catch(() => {});
    if (found?.kvs.length !== 0) return;
    // The name may be that of a folder without its slash, or of a key that a folder's stage adds.
    const others = await openStages(this.#read, key).catch(() => {});
    if (!others?.stages.length) fail(this.#ctl, deletedAdvice(this.#ctl, key));
  }
}
