import { isDeepStrictEqual } from "node:util";
import type { Assignment, Reporter } from "../../client/rollouts/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import type { Program, ProgramFile, Write } from "../programs/index.ts";
import { Claim } from "../targets/index.ts";
import type { Outcome } from "./batch.ts";
import type { Group, TargetError } from "./group.ts";
import type { Inputs, Reading } from "./inputs.ts";
import { type LoadedTemplate, selectionsOf } from "./options.ts";
import {
  afterFailure,
  afterWrite,
  type EntryState,
  isUrgent,
  type Progress,
  statementOf,
  stateOf,
} from "./reports.ts";

const SHARED = "another agent writes the same file: stop one, or change its target";

/** An entry's part in each of the steps from the keys to the report. */
interface Parts {
  readonly inputs: Inputs;
  readonly group: Group;
  readonly program: Program;
  readonly file: ProgramFile;
  /** Undefined for an entry without `report`. */
  readonly reporter: Reporter | undefined;
  readonly logger: Logger;
}

/** All that a runner knows about one entry of `templates`. */
export class Entry {
  readonly loaded: LoadedTemplate;
  readonly parts: Parts;
  /** How often the file was replaced. */
  writes = 0;
  progress: Progress = {};
  /** Why the last write of the entry's group has failed, for the log. */
  writeFailure: string | undefined;
  readonly #claim: Claim;
  /** The services with too few instances. They block no other file. */
  #shortage: string | undefined;
  /** What a stage asked of the entry when its file was last made. */
  #assignment: Assignment | undefined;
  /** Whether the file did not exist at the last look, and was not written since. */
  #isMissing = false;
  #isEditLogged = false;

  constructor(loaded: LoadedTemplate, parts: Parts) {
    this.loaded = loaded;
    this.parts = parts;
    const isStrict = loaded.options.stages === true || loaded.healthy !== undefined;
    this.#claim = new Claim(loaded.target, { isStrict });
  }

  /** What is wrong with the file, or with the program that reads it. */
  get problem(): string | undefined {
    const { inputs, program, file } = this.parts;
    const verdict = file.seen?.verdict;
    return (
      this.writeFailure ??
      program.failure?.message ??
      file.drain?.refusal ??
      (this.#claim.isShared ? SHARED : this.#edit) ??
      (verdict?.kind === "failed" ? verdict.summary : undefined) ??
      inputs.stageRefusal ??
      this.#shortage
    );
  }

  /** Looks at the disk, and renews the claim. Resolves with whether the file needs a write. */
  async look(): Promise<boolean> {
    const { group, logger } = this.parts;
    const { target } = this.loaded.options;
    const wasShared = this.#claim.isShared;
    const wasMissing = this.#isMissing;
    // These calls reject only after the runner has closed.
    await group.inspect(this.loaded).catch(() => {});
    await group.renew(this.#claim).catch(() => {});
    this.#isMissing = group.driftOf(this.loaded)?.kind === "missing";
    if (this.#claim.isShared && !wasShared) logger.warn(SHARED, { target });
    if (this.#claim.isShared || !wasShared) return this.#isMissing && !wasMissing;
    logger.info("no other agent writes the file any longer", { target });
    // The other agent may have left its own version.
    group.dropEdits();
    return true;
  }

  /** Reads the inputs for the next write. */
  read(): Reading {
    const { inputs, logger } = this.parts;
    const reading = inputs.read({ mayHold: true, hasFile: !this.#isMissing });
    const { kind, cause: error } = reading;
    if (kind !== "ready" && kind !== "short") return reading;
    const news = kind === "ready" ? "a service is held back" : "the old file stays";
    if (error !== undefined && error !== this.#shortage)
      logger.warn(news, { target: this.loaded.options.target, error });
    this.#shortage = error;
    return reading;
  }

  /** Takes the outcome of its group's write. Returns the news for the program, if there is any. */
  takeOutcome(outcome: Exclude<Outcome, { kind: "waiting" }>, reading: Reading): Write | undefined {
    const change = outcome.changes.find(({ loaded }) => loaded === this.loaded);
    if (outcome.kind === "failed") this.fail(outcome.error, reading);
    else {
      const isFirst = outcome.onlyStaged.includes(this.loaded);
      this.progress = afterWrite(this.progress, reading, { isChanged: !!change, isFirst });
      this.writeFailure = undefined;
    }
    // A put during a long trial brings no new assignment, and so is not paced.
    const assignment = reading.demand?.assignment;
    const isPaced = assignment !== undefined && !isDeepStrictEqual(assignment, this.#assignment);
    if (outcome.kind === "done" || outcome.changes.length > 0) this.#assignment = assignment;
    if (change === undefined) return undefined;
    this.writes++;
    this.#isMissing = false;
    const news = change.isRestored ? "took a staged file back" : "wrote a file";
    this.parts.logger.info(news, { target: this.loaded.options.target });
    return { file: this.parts.file, isPaced };
  }

  /** An outage has no reason, and changes no report, or each would cost every machine two writes. */
  fail({ message, reason, target }: TargetError, reading?: Reading): void {
    this.writeFailure = message;
    if (reason === undefined) return;
    const where = target === this.loaded.options.target ? "" : `${target} of its group: `;
    this.progress = afterFailure(this.progress, where + reason, reading);
  }

  /** Logs an edit by somebody else once. */
  logEdit(): void {
    const error = this.#edit;
    const { target } = this.loaded.options;
    if (error !== undefined && !this.#isEditLogged)
      this.parts.logger.warn("the file is not current", { target, error });
    this.#isEditLogged = error !== undefined;
  }

  /** Brings the report and the hold up to date. While a reload is due, most news waits for it. */
  report({ isReloadDue }: { readonly isReloadDue: boolean }): void {
    const { inputs, file, reporter } = this.parts;
    if (reporter === undefined) return;
    const state = this.#state;
    file.hold.follow("demand" in state ? state.demand : undefined);
    if (isReloadDue && !isUrgent(state, this.progress)) return;
    const { options } = this.loaded;
    const { version, failure, assignment, evidence } = statementOf(state);
    const keys = version?.states ?? selectionsOf(options);
    const takesStages = options.stages ? inputs.stageRefusal === undefined : undefined;
    const isFirst = assignment?.kind === "staged" ? this.progress.written?.isFirst : undefined;
    reporter.set(
      { name: options.target, keys, failure, takesStages, assignment, evidence, isFirst },
      version?.sameHistory,
    );
  }

  get #state(): EntryState {
    const { program, file } = this.parts;
    const isShared = this.#claim.isStrict && this.#claim.isShared;
    return stateOf(this.progress, {
      inProgram: program.stateOf(file),
      failure: program.failure?.reason ?? file.drain?.refusal ?? (isShared ? SHARED : this.#edit),
      evidence: file.hold.evidenceFor(this.progress.inForce?.demand),
    });
  }

  get #edit(): string | undefined {
    const drift = this.parts.group.driftOf(this.loaded);
    if (drift?.kind !== "edited") return undefined;
    return `${drift.path} was edited by somebody else: delete it to have it written again`;
  }
}
