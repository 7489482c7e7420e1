/** The keys and values of reports. */
import { bytesToText, quoteText, textToBytes } from "../../common/base/index.ts";
import type { api } from "../../wire/proto/index.ts";
import { overlap, type Selection } from "../recipes/index.ts";
import type { Assignment } from "./stage.ts";

export const REPORTS: Selection = { prefix: "rollout-reports/" };
const VERSION = 1;

/**
 * A state of the keys of a selection, told without their values.
 *
 * Within one history, two numbers are enough. If the keys have the same highest revision as before,
 * none of them was written since, so they are among the earlier keys. If they are also as many,
 * none is missing. This needs no old revision, so a compaction does not matter.
 */
export interface KeysState extends Selection {
  /** The highest `modRevision` of the keys; 0 if there are none. */
  readonly revision: number;
  readonly count: number;
}

/**
 * A machine's claim that it has had exactly the staged bytes on its disk, and that each run of its
 * check has passed, for the time `heldMs` by its own clock, and until now.
 */
export interface Evidence {
  readonly heldMs: number;
  /** The stage's `ask`, if a look at the disk and a run of the check have passed since it came. */
  readonly answer?: string | undefined;
}

/** What a machine says about one file or program. */
export interface FileReport {
  readonly name: string;
  /** The state that is in force for each selection. It has no numbers while that is unknown. */
  readonly keys: readonly (Selection & Partial<KeysState>)[];
  /** Why the newest state is not in force. It must have no value, and no output of a command. */
  readonly failure?: string | undefined;
  /** True if the file takes stages, and false if it should, but the machine may not read them. */
  readonly takesStages?: boolean | undefined;
  /**
   * The assignment whose result this is: it has failed if there is a `failure`, and is otherwise in
   * effect. It is left out while the machine is still at work. With a staged file, `keys` has no
   * numbers, so that a reader that knows no stages does not list the machine as current.
   */
  readonly assignment?: Assignment | undefined;
  /** Only with a staged assignment that is in effect. */
  readonly evidence?: Evidence | undefined;
  /** Only with a staged assignment: the machine has no earlier files to go back to. */
  readonly isFirst?: boolean | undefined;
  /**
   * Only in a decoded report: the reporter keeps its files while it sees a progress record, and
   * reads stages of version 3. `encodeReport` says so for each reporter of this program.
   */
  readonly knowsParts?: boolean | undefined;
  /** When the rest last changed, in milliseconds since 1970 by the machine's clock. */
  readonly since?: number | undefined;
}

export function stateOf(
  { prefix, isExact }: Selection,
  pairs: readonly Pick<api.KeyValue, "modRevision">[],
): KeysState {
  const revision = pairs.reduce((most, { modRevision }) => Math.max(most, modRevision), 0);
  return { prefix, isExact, revision, count: pairs.length };
}

/** Why a machine cannot report under this name. */
export function machineProblem(name: string): string | undefined {
  return name === "" || name.includes("/") ? "a machine needs a name without a slash" : undefined;
}

/** Why a machine cannot report on these keys. */
export function selectionProblem(selection: Selection): string | undefined {
  if (!overlap(selection, REPORTS)) return undefined;
  return `${quoteText(selection.prefix)} includes reports, so each report would cause the next`;
}

/** The lease makes the key unique, so machines of one name cannot hide each other. */
export function keyOf(machine: string, lease: bigint): Uint8Array {
  return textToBytes(`${REPORTS.prefix}${machine}/${lease.toString(16)}`);
}

export function machineOf(key: Uint8Array): string {
  return bytesToText(key).slice(REPORTS.prefix.length).split("/")[0]!;
}

export function encodeReport(files: readonly FileReport[]): Uint8Array {
  const Files = files.map(
    ({ name, keys, failure, takesStages, assignment, evidence, ...more }) => ({
      Name: name,
      Keys: keys.map(({ prefix, isExact, revision, count }) => ({
        [isExact ? "Key" : "Prefix"]: prefix,
        Revision: revision,
        Count: count,
      })),
      Failure: failure,
      Stages: takesStages,
      // quordctl 2.0.0 deploys only to machines that say this.
      StageVersion: takesStages === undefined ? undefined : 2,
      Staged: assignment?.kind === "staged" ? assignment.stage : undefined,
      Returned: assignment?.kind === "returned" ? assignment.stage : undefined,
      HeldMs: evidence?.heldMs,
      Answer: evidence?.answer,
      First: more.isFirst,
      Since: more.since && new Date(more.since).toISOString(),
    }),
  );
  return textToBytes(JSON.stringify({ Version: VERSION, Files, Parts: true }));
}

/**
 * Returns undefined unless the value says which keys it is about. A report of another version may
 * mean something else by its other fields, so its files count as failed.
 */
export function decodeReport(value: Uint8Array): FileReport[] | undefined {
  try {
    const { Version, Files, Parts } = JSON.parse(bytesToText(value));
    const unknown = Version === VERSION ? undefined : `the report is not of version ${VERSION}`;
    return Files.map(({ Name, Keys, Failure, ...more }: Fields) =>
      Object.assign(decodeOptional(more), Parts === true && { knowsParts: true }, {
        name: text(Name),
        keys: (Keys as Fields[]).map(decodeKeys),
        failure: unknown ?? (Failure ? text(Failure) : undefined),
      }),
    );
  } catch {
    return undefined;
  }
}

type Fields = Readonly<Record<string, unknown>>;

/** Programs may have used these names before quord did, so a value of another type is ignored. */
function decodeOptional(fields: Fields): Partial<FileReport> {
  const { Stages, Staged, Returned, HeldMs, Answer, First, Since } = fields;
  const answer = typeof Answer === "string" && { answer: Answer };
  const since = typeof Since === "string" ? Date.parse(Since) : Number.NaN;
  return {
    ...(typeof Stages === "boolean" && { takesStages: Stages }),
    ...(typeof HeldMs === "number" && { evidence: { heldMs: HeldMs, ...answer } }),
    ...(typeof Returned === "string" && { assignment: { stage: Returned, kind: "returned" } }),
    ...(typeof Staged === "string" && { assignment: { stage: Staged, kind: "staged" } }),
    ...(First === true && { isFirst: true }),
    ...(since > 0 && { since }),
  };
}

function decodeKeys({ Key, Prefix, Revision, Count }: Fields): FileReport["keys"][number] {
  const selection = Key ? { prefix: text(Key), isExact: true } : { prefix: text(Prefix) };
  const isKnown = typeof Revision === "number" && typeof Count === "number";
  return isKnown ? { ...selection, revision: Revision, count: Count } : selection;
}

function text(field: unknown): string {
  if (typeof field !== "string" || field === "") throw new TypeError("expected a string");
  return field;
}
