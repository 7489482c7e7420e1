/** Decides which machines get a file in which order, before anything is written. */
import { equalBytes } from "../../common/base/index.ts";
import type { api } from "../../wire/proto/index.ts";
import { decodeStage, type Pace, sha256Of, type Stage } from "../rollouts/index.ts";
import { batchesOf, batchProblem } from "./batches.ts";
import { type Reading, takesPart } from "./fleet.ts";
import { namedBy } from "./hold.ts";
import type { Problem } from "./outcome.ts";
import { type Found, openStageOf } from "./stage-keys.ts";
import { verdictOf } from "./verdicts.ts";

/** The wait covers the defaults of an agent: 30 s each for `check` and `reload`, 60 s for `healthy`. */
export const DEFAULT_PACE: Pace = { batch: "25%", holdMs: 10_000, waitMs: 180_000 };

export interface Request {
  /** Without a file, the open stage goes on. */
  readonly file?: Uint8Array | undefined;
  /** What is left out comes from the open stage, or else from `DEFAULT_PACE`. */
  readonly pace?: { readonly [Name in keyof Pace]?: Pace[Name] | undefined } | undefined;
  /** These machines may be silent, and get the file with the key. */
  readonly skip?: readonly string[] | undefined;
  /** A trial: only these machines get the file, and the key does not change. */
  readonly machines?: readonly string[] | undefined;
}

export type Refusal =
  | { readonly kind: "keyMissing" | "noMachines" | "noStage" | "unknownRecord" | "fileChanged" }
  | { readonly kind: "stageOpen" | "stageFailed"; readonly stage: Stage }
  /** `unknown` and `takeNoStages` are about names in the request. */
  | {
      readonly kind: "silent" | "mayNotReadStage" | "unknown" | "takeNoStages";
      readonly machines: readonly string[];
    };

/** Nothing was written. */
export class Refused extends Error {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    super(`the deployment is refused: ${refusal.kind}`);
    this.refusal = refusal;
  }
}

/** A file, and the stage that has it or will have it. */
export interface Subject {
  readonly present: api.KeyValue;
  readonly file: Uint8Array;
  readonly stage: Stage;
  readonly isOpen: boolean;
}

export interface Plan extends Subject {
  /** The key has this file already, so the deployment only waits for the machines. */
  readonly isUnchanged: boolean;
  readonly isTrial: boolean;
  /** How many machines report, without the skipped ones. */
  readonly reporting: number;
  /** The machines that the open stage names already, without the skipped ones. */
  readonly named: readonly string[];
  readonly batches: readonly (readonly string[])[];
  /** These take no stages for at least one file, and get it together when the key changes. */
  readonly unstaged: readonly string[];
  /** The machines on which the present file has failed. They come first, as they are down anyway. */
  readonly failed: readonly Problem[];
  /** The named machines on which the staged file has failed. With any, the plan will be undone. */
  readonly stagedFailures: readonly Problem[];
}

/** What is new about a command, which a pure step cannot draw. */
export type Fresh = Pick<Stage, "id" | "owner" | "openedAt">;

/** Throws `Refused`. */
export function subjectOf(found: Found, request: Request, fresh: Fresh): Subject {
  const { key: present, record } = found;
  const open = openStageOf(found);
  if (present === undefined) throw new Refused({ kind: "keyMissing" });
  if (record && !decodeStage(record.value)) throw new Refused({ kind: "unknownRecord" });
  const pace = paceOf(request, open?.pace ?? DEFAULT_PACE);
  const skipped = [...new Set([...(open?.skipped ?? []), ...(request.skip ?? [])])].filter(
    (machine) => !request.machines?.includes(machine),
  );
  if (request.file !== undefined) {
    if (open !== undefined) throw new Refused({ kind: "stageOpen", stage: open });
    const [base, sha256] = [present.modRevision, sha256Of(request.file)];
    const stage = { ...fresh, base, sha256, batches: [], returned: [], skipped, pace };
    return { present, file: request.file, stage, isOpen: false };
  }
  if (open === undefined) throw new Refused({ kind: "noStage" });
  if (open.failure !== undefined) throw new Refused({ kind: "stageFailed", stage: open });
  if (batchProblem(pace.batch) !== undefined) throw new Refused({ kind: "unknownRecord" });
  const file = found.file?.value;
  if (!file || sha256Of(file) !== open.sha256) throw new Refused({ kind: "fileChanged" });
  return { present, file, stage: { ...open, owner: fresh.owner, skipped, pace }, isOpen: true };
}

function paceOf({ pace = {} }: Request, defaults: Pace): Pace {
  const { batch = defaults.batch, holdMs = defaults.holdMs, waitMs = defaults.waitMs } = pace;
  return { batch, holdMs, waitMs };
}

const byName = new Intl.Collator("en", { numeric: true }).compare;

/** `silent` has the machines of the reading without a sign of life. Throws `Refused`. */
export function planOf(
  subject: Subject,
  { machines: wanted }: Request,
  reading: Reading,
  silent: readonly string[],
): Plan {
  const { machines, unstaged } = reading;
  const { skipped, pace } = subject.stage;
  const counts = (machine: string): boolean => !skipped.includes(machine);
  const named = new Set(namedBy(subject.stage));
  const able = [...machines.keys()].filter((it) => counts(it) && machines.get(it)!.some(takesPart));
  if (machines.size === 0) throw new Refused({ kind: "noMachines" });
  refuseIfAny(
    "unknown",
    wanted?.filter((machine) => !machines.has(machine)),
  );
  refuseIfAny(
    "takeNoStages",
    wanted?.filter((machine) => !able.includes(machine)),
  );
  const matters = (it: string): boolean => named.has(it) || (wanted?.includes(it) ?? counts(it));
  const missing = [...named].filter((machine) => !machines.has(machine));
  refuseIfAny("silent", [...silent.filter(matters), ...missing]);
  const isBlind = (it: string): boolean => machines.get(it)!.some((row) => !row.takesStages);
  refuseIfAny("mayNotReadStage", able.filter(matters).filter(isBlind));

  const left = able.filter((machine) => matters(machine) && !named.has(machine)).sort(byName);
  const failed = left.flatMap((machine) => {
    const row = machines.get(machine)!.find(({ state }) => state === "failed");
    return row === undefined ? [] : [{ machine, reason: row.reason }];
  });
  const order = [...new Set([...failed.map(({ machine }) => machine), ...left])];
  const isUnchanged = equalBytes(subject.present.value, subject.file) && !subject.isOpen;
  const shape = { total: able.length, beginsWithOne: named.size === 0 };
  const batches = isUnchanged ? [] : batchesOf(order, pace.batch, shape);
  const [isTrial, reporting] = [wanted !== undefined, [...machines.keys()].filter(counts).length];
  const who = { reporting, named: [...named], batches, unstaged, failed };
  const assignment = { stage: subject.stage.id, kind: "staged" } as const;
  const stagedFailures = verdictOf(reading, who.named, assignment).failed;
  return { ...subject, isUnchanged, isTrial, ...who, stagedFailures };
}

function refuseIfAny(
  kind: Extract<Refusal, { machines: unknown }>["kind"],
  machines: readonly string[] = [],
): void {
  if (machines.length > 0) throw new Refused({ kind, machines: machines.toSorted(byName) });
}
