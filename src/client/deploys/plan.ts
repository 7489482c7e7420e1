/** Decides which machines get the changes in which order, before anything is written. */
import { filesAmong, idOf, type Stage } from "../rollouts/index.ts";
import { batchesOf, type Candidate } from "./batches.ts";
import { type Reading, type Row, stagedRows, takesStages } from "./fleet.ts";
import type { Problem } from "./outcome.ts";
import { type Refusal, Refused, type Request } from "./request.ts";
import type { Subject } from "./subject.ts";
import { hasLivingTwins, namedBy, verdictOf } from "./verdicts.ts";

export interface Plan extends Subject {
  readonly request: Request;
  /** The keys have the files already, so the deployment only waits for the machines. */
  readonly isUnchanged: boolean;
  readonly isTrial: boolean;
  /** How many machines report, without the skipped ones. */
  readonly reporting: number;
  /** The machines that the open stage names already, without the skipped ones. */
  readonly named: readonly string[];
  readonly batches: readonly (readonly string[])[];
  /** What each machine of `named` and `batches` puts to the test. */
  readonly candidates: ReadonlyMap<string, Candidate>;
  /** These take no stages for at least one changed file, and get it when the keys change. */
  readonly unstaged: readonly string[];
  /** The changed files that no machine follows. */
  readonly unfollowed: readonly string[];
  /** The machines on which the present file has failed. They come first, as they are down anyway. */
  readonly failed: readonly Problem[];
  /** The named machines on which a staged file has failed. With any, the plan will be undone. */
  readonly stagedFailures: readonly Problem[];
}

const byName = new Intl.Collator("en", { numeric: true }).compare;

/** `silent` has the machines of the reading without a sign of life. Throws `Refused`. */
export function planOf(
  subject: Subject,
  request: Request,
  reading: Reading,
  silent: readonly string[],
): Plan {
  const { stage } = subject;
  const { machines: wanted } = request;
  const all = [...reading.machines.keys()].filter((it) => !stage.skipped.includes(it)).sort(byName);
  if (subject.written !== undefined) return planOfRest(subject, request, all.length);
  const named = namedBy(stage);
  const able = all.filter((machine) => stagedRows(reading, machine).length > 0);
  const left = able.filter((it) => !named.includes(it) && (wanted?.includes(it) ?? true));
  const used = [...named, ...left];
  const tried = filesIn(able.flatMap((it) => stagedRows(reading, it)));
  const refusal = refusalOf(stage, request, reading, { all, able, used, silent, tried });
  if (refusal !== undefined) throw new Refused(refusal);
  // A file that waits for its first keys also reports a failure.
  const existing = new Set(stage.changes.filter(({ base }) => base > 0).map(({ key }) => key));
  const hasFailed = ({ state, changed }: Row): boolean =>
    state === "failed" && changed.some((key) => existing.has(key));
  const failed = left.flatMap((machine) => {
    const row = stagedRows(reading, machine).find(hasFailed);
    return row === undefined ? [] : [{ machine, reason: row.reason }];
  });
  const order = [...new Set([...failed.map(({ machine }) => machine), ...left])];
  const candidates = new Map(used.map((machine) => [machine, candidateOf(reading, machine)]));
  const [waiting, done] = [order, named].map((some) => some.map((it) => candidates.get(it)!));
  const isUnstaged = (row: Row): boolean => !takesStages(row) && row.changed.length > 0;
  return {
    ...subject,
    request,
    isUnchanged: stage.changes.length === 0,
    isTrial: wanted !== undefined,
    reporting: all.length,
    named,
    batches: batchesOf(waiting!, stage.pace.batch, done!),
    candidates,
    unstaged: all.filter((machine) => reading.machines.get(machine)!.some(isUnstaged)),
    unfollowed: filesAmong(stage.changes.map(({ key }) => key)).filter((key) => !tried.has(key)),
    failed,
    stagedFailures: verdictOf(reading, named, stage, "staged").failed,
  };
}

/** The machines of a half-written stage have confirmed it, and none has a say any longer. */
function planOfRest(subject: Subject, request: Request, reporting: number): Plan {
  return {
    ...subject,
    request,
    isUnchanged: false,
    isTrial: false,
    reporting,
    named: namedBy(subject.stage),
    batches: [],
    candidates: new Map(),
    unstaged: [],
    unfollowed: [],
    failed: [],
    stagedFailures: [],
  };
}

/** The changed files that these rows follow. Rows with the same selections share their list. */
function filesIn(rows: readonly Row[]): Set<string> {
  return new Set(filesAmong([...new Set(rows.map(({ changed }) => changed))].flat()));
}

/** A key may be good for a machine that copies it, and bad for one that renders its whole folder. */
function candidateOf(reading: Reading, machine: string): Candidate {
  const rows = stagedRows(reading, machine);
  const keys = filesIn(rows);
  const ways = rows.flatMap((row) => row.keys.filter(({ isExact }) => !isExact));
  const tries = [...Array.from(keys, (prefix) => ({ prefix, isExact: true })), ...ways].map(idOf);
  return { machine, keys: [...keys], tries };
}

interface Census {
  /** The machines that report, without the skipped ones. */
  readonly all: readonly string[];
  /** Those of them that take stages of a changed key, and the files of which one does. */
  readonly able: readonly string[];
  readonly tried: ReadonlySet<string>;
  /** The machines that the stage names, or will name. */
  readonly used: readonly string[];
  readonly silent: readonly string[];
}

function refusalOf(
  stage: Stage,
  { machines: wanted, min = 1 }: Request,
  reading: Reading,
  { all, able, tried, used, silent }: Census,
): Refusal | undefined {
  if (reading.machines.size === 0) return { kind: "noMachines" };
  const isUnchanged = stage.changes.length === 0;
  const usedWith = (isSo: (row: Row) => boolean | undefined): string[] =>
    used.filter((machine) => stagedRows(reading, machine).some(isSo));
  const missing = used.filter((machine) => !all.includes(machine));
  const unfit = [
    ["unknown", wanted?.filter((machine) => !all.includes(machine))],
    ["takeNoStages", wanted?.filter((machine) => !isUnchanged && !able.includes(machine))],
    ["silent", [...missing, ...(wanted ? used : all).filter((it) => silent.includes(it))]],
    ["sameName", used.filter((machine) => hasLivingTwins(reading, machine))],
    ["knowNoParts", stage.parts && all.filter((it) => cannotTakeParts(reading, it))],
    ["mayNotReadStage", usedWith((row) => !row.takesStages)],
  ] as const;
  for (const [kind, machines = []] of unfit)
    if (machines.length > 0) return { kind, machines: machines.toSorted(byName) };
  const rowsOf = (machine: string): readonly Row[] => reading.machines.get(machine)!;
  const untriedOf = (machine: string): string[] =>
    [...filesIn(rowsOf(machine))].filter((key) => !tried.has(key));
  // Skipped machines count too, as they get the files with the keys.
  const machines = wanted ? [] : [...reading.machines.keys()].filter((it) => untriedOf(it).length);
  const keys = [...new Set(machines.flatMap(untriedOf))];
  if (keys.length > 0) return { kind: "untried", keys, machines };
  const count = all.filter((machine) => isUnchanged || rowsOf(machine).some(takesStages)).length;
  return count < min ? { kind: "tooFew", count, min } : undefined;
}

/** One changed key cannot be a mix, so a machine that takes no stage of it needs to know nothing. */
function cannotTakeParts({ machines }: Reading, machine: string): boolean {
  const rows = machines.get(machine)!.filter((row) => !row.knowsParts && row.changed.length > 0);
  return rows.some(takesStages) || filesIn(rows).size > 1;
}
