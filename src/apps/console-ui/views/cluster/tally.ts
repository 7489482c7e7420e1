/** Adds up the steps of a count of space, in bounded memory. */
import type { FolderSpace, SpaceStep } from "../../../console/api/cluster-types.ts";

/** Only this many of the largest folders are kept. The others count only in the totals. */
const FOLDERS_MAX = 50;

export interface Tally {
  /** The largest first. */
  readonly folders: readonly FolderSpace[];
  /** Folders that the next step may add to. They are kept, however small. */
  readonly open: readonly FolderSpace[];
  readonly keys: number;
  readonly bytes: number;
  readonly next: SpaceStep["next"];
}

export const idOf = ({ key, keyBase64 }: FolderSpace): string => JSON.stringify([key, keyBase64]);

export const sumOf = (folders: readonly FolderSpace[], field: "keys" | "bytes"): number =>
  folders.reduce((sum, folder) => sum + folder[field], 0);

/**
 * Adds a step to the tally. `isLoose` identifies the row for keys outside any folder, to which
 * every step may add.
 */
export function withStep(
  tally: Tally | undefined,
  step: SpaceStep,
  isLoose: (folder: FolderSpace) => boolean,
): Tally {
  const all = new Map(
    [...(tally?.folders ?? []), ...(tally?.open ?? [])].map((each) => [idOf(each), each]),
  );
  for (const folder of step.folders) {
    const { keys = 0, bytes = 0 } = all.get(idOf(folder)) ?? {};
    all.set(idOf(folder), { ...folder, keys: keys + folder.keys, bytes: bytes + folder.bytes });
  }
  const last = step.folders.findLast((folder) => !isLoose(folder));
  const rows = [...all.values()].sort((a, b) => b.bytes - a.bytes);
  return {
    folders: rows.slice(0, FOLDERS_MAX),
    open: [...rows.filter(isLoose), ...(last ? [all.get(idOf(last))!] : [])],
    keys: (tally?.keys ?? 0) + sumOf(step.folders, "keys"),
    bytes: (tally?.bytes ?? 0) + sumOf(step.folders, "bytes"),
    next: step.next,
  };
}
