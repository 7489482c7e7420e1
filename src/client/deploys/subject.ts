/** Decides which keys a command changes, and whether that opens a stage or continues one. */
import { equalBytes, isProgressRecord } from "../../common/base/index.ts";
import type { Pace, Stage, GuardedFile } from "../rollouts/index.ts";
import { batchProblem } from "./batches.ts";
import type { Difference } from "./difference.ts";
import { DEFAULT_PACE, Refused, type Request } from "./request.ts";
import type { Found } from "./stage-keys.ts";

/** Some changes, and the stage that has them or will have them. */
export interface Subject {
  readonly stage: Stage;
  readonly isOpen: boolean;
  /** Each that is no delete has its `staged` value. There are none if the keys are as wanted. */
  readonly files: readonly GuardedFile[];
  /** Only for a half-written stage: the changes that the keys have, which `files` then lacks. */
  readonly written?: readonly GuardedFile[] | undefined;
}

/** What is new about a command, which a pure step cannot draw. */
export type Fresh = Pick<Stage, "name" | "id" | "owner" | "openedAt">;

interface Changes {
  /** Undefined for a request without files. */
  readonly wanted: Difference["files"] | undefined;
  /** The files of the open stage. */
  readonly staged: readonly GuardedFile[];
}

/** Throws `Refused`. */
export function subjectOf(
  { open, isUnknown }: Found,
  { wanted, staged }: Changes,
  request: Request,
  fresh: Fresh,
): Subject {
  if (isUnknown) throw new Refused({ kind: "unknownRecord" });
  const pace = paceOf(request, open?.stage.pace ?? DEFAULT_PACE);
  const skipped = [...new Set([...(open?.stage.skipped ?? []), ...(request.skip ?? [])])].filter(
    (machine) => !request.machines?.includes(machine),
  );
  const chosen = { pace, skipped, note: request.note ?? open?.stage.note, owner: fresh.owner };
  // A half-stored stage has reached no machine, so a new one takes its place.
  if (open === undefined || open.stage.parts?.kind === "storing") {
    if (wanted === undefined) throw new Refused({ kind: open ? "halfStored" : "noStage" });
    const changes = wanted.map(({ key, base, isDelete }) => ({ key, base, isDelete }));
    const stage = { ...fresh, ...chosen, changes, valuesRevision: 0, batches: [], returned: [] };
    return { stage, isOpen: false, files: wanted };
  }
  if (open.overtaken.length > 0) throw new Refused({ kind: "overtaken", keys: open.overtaken });
  if (batchProblem(pace.batch) !== undefined) throw new Refused({ kind: "unknownRecord" });
  if (staged.some((it) => !it.isDelete && !it.staged)) throw new Refused({ kind: "fileChanged" });
  const stage = { ...open.stage, ...chosen, ask: undefined, failure: undefined };
  if (open.isHalfWritten) return restOf(stage, { wanted, staged }, request);
  if (wanted && !areSame(wanted, staged))
    throw new Refused({ kind: "stageOpen", stage: open.stage });
  return { stage, isOpen: true, files: staged };
}

/** What is left to write of a half-written stage. That includes keys that others have written. */
function restOf(stage: Stage, { wanted, staged }: Changes, { machines }: Request): Subject {
  const isSetting = ({ key }: GuardedFile): boolean => !isProgressRecord(key);
  const isWritten = (file: GuardedFile): boolean =>
    isSameValue(file.present, file.staged) && !file.hasLease;
  const files = staged.filter(isSetting).filter((file) => !isWritten(file));
  if (machines !== undefined || (wanted && !areSame(wanted.filter(isSetting), files)))
    throw new Refused({ kind: "halfWritten" });
  return { stage, isOpen: true, files, written: staged.filter(isSetting).filter(isWritten) };
}

/** Undefined stands for a key that does not exist. */
export const isSameValue = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a === undefined || b === undefined ? a === b : equalBytes(a, b);

function areSame(a: readonly GuardedFile[], b: readonly GuardedFile[]): boolean {
  const isSame = (one: GuardedFile, other: GuardedFile): boolean =>
    one.key === other.key && isSameValue(one.staged, other.staged);
  return a.length === b.length && a.every((one, at) => isSame(one, b[at]!));
}

function paceOf({ pace = {} }: Request, defaults: Pace): Pace {
  const { batch = defaults.batch, holdMs = defaults.holdMs, waitMs = defaults.waitMs } = pace;
  return { batch, holdMs, waitMs };
}
