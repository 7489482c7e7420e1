import { observeDisk } from "../claims/disk-claims.ts";
import type { Check } from "../claims/rule.ts";
import { startsFromSyncedFiles } from "../claims/write-rules.ts";
import type { Disk } from "../disk.ts";

/**
 * Holds the next process on a disk to the rules for writes. The result must be called when its
 * member is open. A broken rule throws.
 */
export function enforceRules(disk: Disk): () => void {
  const stored = observeDisk(disk, check);
  return () => check([startsFromSyncedFiles], stored, () => "starts");
}

const check: Check = (rules, event, what) => {
  const broken = rules.find((rule) => !rule.holds(event));
  if (broken !== undefined) throw new Error(`the member ${what()}, but ${broken.says}`);
};
