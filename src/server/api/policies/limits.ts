/** Whether a request keeps the limits of a policy. */
import { quoteText } from "../../../common/base/index.ts";
import { formatSize, type Policy, type Rule } from "../../../wire/policy/index.ts";
import type { Demand } from "./demands.ts";
import type { Amount } from "./meter.ts";

/**
 * A member does not see what the others have proposed. So all members together may have only this
 * part of the free room under way, which bounds how far they can pass a limit.
 */
const SHARE_UNDER_WAY = 1 / 5;

/**
 * A rollback may fill a prefix to this multiple of `maxBytes`. Any state that has kept the limit
 * then fits beside a full prefix, and a program that rolls back in a loop is still stopped.
 */
const ROLLBACK_FACTOR = 2;

/** The caller may seldom change its own policy, and only root may compact. */
const RAISE = "ask an administrator to raise the limit";

export interface Violation {
  readonly rule: Rule;
  /** The figure, and the way out. */
  readonly detail: string;
}

/** The limit that the request breaks. `used` is undefined until the prefix has been counted. */
export function violationOf(
  { prefix, maxBytes = Infinity, maxKeys = Infinity, maxDelete = Infinity }: Policy,
  used: Amount | undefined,
  { growth, bytes, deleted, isRollback }: Demand,
): Violation | undefined {
  if (deleted > maxDelete) {
    const inParts = isRollback ? "use quordctl rollback with --in-parts" : "delete in parts";
    const wayOut = maxDelete === 0 ? RAISE : `${inParts}, or ${RAISE}`;
    const figure = `the request would delete ${keysText(deleted)} under ${quoteText(prefix)}`;
    return { rule: "maxDelete", detail: `${figure}, and may delete ${maxDelete}; ${wayOut}` };
  }
  if (used === undefined) return undefined;
  if (growth > 0 && used.keys + growth > maxKeys) {
    const figure = `${quoteText(prefix)} has ${used.keys} of ${keysText(maxKeys)}`;
    const makeRoom = isRollback ? "delete keys that it does not roll back" : "delete keys";
    const wayOut = maxDelete === 0 || growth > maxKeys ? RAISE : `${makeRoom}, or ${RAISE}`;
    const detail = `${figure}, and the request would add ${growth}; ${wayOut}`;
    return { rule: "maxKeys", detail };
  }
  const rollbackMax = ROLLBACK_FACTOR * maxBytes;
  if (bytes > 0 && used.bytes + bytes > (isRollback ? rollbackMax : maxBytes)) {
    const detail =
      `${quoteText(prefix)} takes ${formatSize(used.bytes)} of ${formatSize(maxBytes)} with its ` +
      `history, and the request would add ${formatSize(bytes)}; a rollback within that history ` +
      `may fill ${formatSize(rollbackMax)}; ` +
      (isRollback ? "" : "old values count until a compaction discards them for good; ") +
      RAISE;
    return { rule: "maxBytes", detail };
  }
  return undefined;
}

/**
 * Whether a request that keeps the limits must wait for the proposals that have `reserved`. Its
 * deletes do not count here, because those proposals may delete the same keys.
 */
export function mustWait(
  { maxBytes = Infinity, maxKeys = Infinity }: Policy,
  { used, reserved }: { readonly used: Amount | undefined; readonly reserved: Amount },
  demand: Demand,
  members: number,
): boolean {
  if (used === undefined) return false;
  // A proposal under way may replace the kept value with a larger one.
  if (demand.keepsValue && maxBytes !== Infinity && reserved.bytes > 0) return true;
  const share = members === 1 ? 1 : SHARE_UNDER_WAY / members;
  return (
    exceeds(demand.keys, reserved.keys, share * (maxKeys - used.keys)) ||
    exceeds(demand.bytes, reserved.bytes, share * (maxBytes - used.bytes))
  );
}

/** Whether the request takes room of a kind that the policy limits. */
export function needsRoom({ maxBytes, maxKeys }: Policy, { keys, bytes }: Demand): boolean {
  return (keys > 0 && maxKeys !== undefined) || (bytes > 0 && maxBytes !== undefined);
}

/** One request may always be under way, however large it is. */
function exceeds(asked: number, reserved: number, room: number): boolean {
  return asked > 0 && reserved > 0 && reserved + asked > room;
}

export function keysText(count: number): string {
  return count === 1 ? "1 key" : `${count} keys`;
}
