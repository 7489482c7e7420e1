/** The states of an entry, and what its report says in each of them. All of this is pure. */
import { isDeepStrictEqual } from "node:util";
import type { Assignment, Demand, Evidence, FileReport } from "../../client/rollouts/index.ts";
import type { FileState } from "../programs/index.ts";
import type { Reading, ReadKeys } from "./inputs.ts";

/**
 * The states of an entry, in the order in which a staged file passes them. From `unknown` to
 * `starting`, the report names no keys, so the machine is "behind".
 *
 * The states from `awaitingTurn` to `starting` need `healthy`. Without it, a staged file is
 * `written` until its reload has ended, and any other file stays `current` with its earlier keys.
 */
export type EntryState =
  /** The program has the file of these keys, and passes its check. */
  | { readonly kind: "current"; readonly version: Version }
  /** The agent has started, and does not know yet which keys the program has. */
  | { readonly kind: "unknown" }
  /** The report is withdrawn. `check` tests the new file, and the checked file is put in place. */
  | { readonly kind: "withdrawn" }
  /** The new file is on the disk, and the program has not got it yet. */
  | { readonly kind: "written" }
  /** The reload waits until this machine may drain its instances. */
  | { readonly kind: "awaitingTurn" }
  /** The instances are out of discovery, and clients get the time to notice that. */
  | { readonly kind: "draining" }
  /** The command `reload` is running. */
  | { readonly kind: "reloading" }
  /** `reload` was killed at its timeout. The check will show whether the program restarts. */
  | { readonly kind: "timedOut" }
  /** The reload has ended, and the check has not passed yet. */
  | { readonly kind: "starting" }
  /** The staged file is in effect, but not yet for the stage's `hold` without a failed run. */
  | { readonly kind: "holding"; readonly demand: Demand }
  /** The staged file has been in effect for the whole `hold`. */
  | { readonly kind: "held"; readonly demand: Demand; readonly evidence: Evidence }
  /** The file and the check were good even after `deploy` had asked, so it may commit the keys. */
  | { readonly kind: "answered"; readonly demand: Demand; readonly evidence: Evidence }
  /** One of the steps has failed. `version` is what the program had at its last reload. */
  | ({ readonly kind: "failed"; readonly version: Version | undefined } & Failure);

/** The keys of a file, and the demand of the stage for which they were chosen. */
type Version = ReadKeys & Pick<FileReport, "isFirst"> & { readonly demand: Demand | undefined };

/** A failure goes only with the assignment of its own attempt. */
interface Failure {
  readonly reason: string;
  readonly assignment: Assignment | undefined;
}

/** How far the keys of one entry have come on the disk. */
export interface Progress {
  /** What the file on the disk was made from. */
  readonly written?: Version | undefined;
  /** What the file was made from at the last reload. */
  readonly inForce?: Version | undefined;
  /** Of the last attempt to write. */
  readonly failure?: Failure | undefined;
  /** Whether the file was replaced after the last attempt to reload. */
  readonly isRewritten?: boolean;
  /** True during a change to or from a staged file, until its write fails or its reload is tried. */
  readonly isWithdrawn?: boolean;
}

/** What is known about an entry apart from its writes. */
export interface Condition {
  /** Undefined for a file without a check. */
  readonly inProgram: FileState | undefined;
  /** A failure that holds whichever keys the file has: of the reload, or by another writer. */
  readonly failure: string | undefined;
  /** About the stage that is in force. */
  readonly evidence: Evidence | undefined;
}

export function stateOf(progress: Progress, condition: Condition): EntryState {
  const { written, inForce: version } = progress;
  const { inProgram, evidence } = condition;
  const isJudged = inProgram?.kind === "passing" || inProgram?.kind === "failed";
  const step = inProgram === undefined || isJudged ? undefined : { kind: inProgram.kind };
  if (progress.failure !== undefined) return { kind: "failed", version, ...progress.failure };
  if (progress.isWithdrawn)
    return progress.isRewritten ? (step ?? { kind: "written" }) : { kind: "withdrawn" };
  const reason =
    condition.failure ?? (inProgram?.kind === "failed" ? inProgram.summary : undefined);
  if (reason !== undefined)
    return { kind: "failed", version, reason, assignment: written?.demand?.assignment };
  if (written === undefined) return { kind: "unknown" };
  if (step !== undefined) return step;
  if (version === undefined) return { kind: "written" };
  if (!isStaged(version)) return { kind: "current", version };
  const demand = version.demand!;
  if (evidence === undefined) return { kind: "holding", demand };
  return { kind: evidence.answer === undefined ? "held" : "answered", demand, evidence };
}

/** The part of a report that depends on the state. Without `version`, it names no keys. */
type Statement = Pick<FileReport, "failure" | "assignment" | "evidence"> & {
  readonly version?: Version | undefined;
};

export function statementOf(state: EntryState): Statement {
  switch (state.kind) {
    case "current":
      return { version: state.version, assignment: state.version.demand?.assignment };
    case "unknown":
    case "withdrawn":
    case "written":
    case "awaitingTurn":
    case "draining":
    case "reloading":
    case "timedOut":
    case "starting":
      return {};
    case "holding":
      return { assignment: state.demand.assignment };
    case "held":
    case "answered":
      return { assignment: state.demand.assignment, evidence: state.evidence };
    case "failed": {
      const { version, reason: failure, assignment } = state;
      return { version: assignment?.kind === "staged" ? undefined : version, failure, assignment };
    }
  }
}

/**
 * Whether a report may not wait for a reload that is due: a failure, the change to or from a staged
 * file, and everything about a staged file in effect, since `deploy` relies on its evidence.
 */
export function isUrgent(state: EntryState, { isWithdrawn, inForce }: Progress): boolean {
  return state.kind === "failed" || isWithdrawn === true || isStaged(inForce);
}

/**
 * A staged file does not change the key's revision, so the old report would go on saying that the
 * machine is current. It is withdrawn before the file changes. A retry keeps its failure.
 */
export function beforeReplacing(progress: Progress, { demand }: Reading): Progress {
  const { failure, written } = progress;
  const isRetry = failure && isDeepStrictEqual(failure.assignment, demand?.assignment);
  if (isRetry || (demand === undefined && !isStaged(written))) return progress;
  return { ...progress, isWithdrawn: true, failure: undefined };
}

/** The disk has what the reading asks for. `isFirst` is that of `FileReport`. */
export function afterWrite(
  progress: Progress,
  { keys, demand, cause }: Reading,
  { isChanged, isFirst }: { readonly isChanged: boolean; readonly isFirst: boolean },
): Progress {
  const reason = keys === undefined ? cause : undefined;
  const isRewritten = progress.isRewritten || isChanged;
  return {
    ...progress,
    written: keys ? { ...keys, demand, isFirst: isFirst || undefined } : progress.written,
    failure: reason === undefined ? undefined : { reason, assignment: demand?.assignment },
    isRewritten,
    isWithdrawn: progress.isWithdrawn || (isRewritten && demand !== undefined),
  };
}

/** Without a reading, the failure is about the file on the disk. */
export function afterFailure(progress: Progress, reason: string, reading?: Reading): Progress {
  const attempt = reading ? reading.demand : (progress.failure ?? progress.written?.demand);
  return { ...progress, failure: { reason, assignment: attempt?.assignment }, isWithdrawn: false };
}

/** After each attempt to reload, also if no reload was pending. */
export function afterReload(progress: Progress, { hasFailed }: { hasFailed: boolean }): Progress {
  const inForce = hasFailed ? progress.inForce : progress.written;
  return { ...progress, inForce, isRewritten: false, isWithdrawn: false };
}

const isStaged = (version: Version | undefined): boolean =>
  version?.demand?.assignment.kind === "staged";
