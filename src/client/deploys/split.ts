/** Divides changes into parts that a server takes. No call reports its limits, only a refusal. */
import { StatusError } from "../core/index.ts";
import { TxnOverLimit } from "../recipes/index.ts";
import { deletesTooMany } from "../transfer/index.ts";
import { Refused } from "./request.ts";

/**
 * A part ends at one of these bounds. The default limits of etcd are 128 operations and 1.5 MiB,
 * and each key may need a progress record of its own.
 */
const PART_KEYS = 60;
const PART_BYTES = 512 * 1024;

interface Item {
  readonly key: string;
  readonly staged?: Uint8Array | undefined;
}

export const sizeOf = ({ key, staged }: Item): number => key.length + (staged?.length ?? 0);

/** Whether a transaction was refused for a limit that smaller transactions may keep. */
export function isOverLimit(error: unknown): error is StatusError {
  if (!(error instanceof StatusError)) return false;
  return error instanceof TxnOverLimit || error.is("tooManyOps") || deletesTooMany(error);
}

/**
 * Sends the items in their order, and the halves of a part that is over a limit. Rejects with
 * `Refused` if one item is too large, and otherwise as `send` does.
 */
export async function eachPart<T extends Item>(
  items: readonly T[],
  send: (part: readonly T[]) => Promise<unknown>,
): Promise<void> {
  const sendOrSplit = async (part: readonly T[]): Promise<void> => {
    try {
      await send(part);
    } catch (error) {
      if (!isOverLimit(error)) throw error;
      if (part.length === 1) throw tooLarge(error, part[0]!.key);
      const middle = part.length >> 1;
      await sendOrSplit(part.slice(0, middle));
      await sendOrSplit(part.slice(middle));
    }
  };
  for (const part of partsOf(items)) await sendOrSplit(part);
}

/** The error for a key, or else a stage's record, that no part can take. */
export function tooLarge(error: unknown, key?: string): unknown {
  const isForBytes = error instanceof TxnOverLimit && error.limit === "bytes";
  return isForBytes ? new Refused({ kind: "tooLarge", key }) : error;
}

function* partsOf<T extends Item>(items: readonly T[]): Generator<T[], void> {
  let part: T[] = [];
  let bytes = 0;
  for (const item of items) {
    if (part.length === PART_KEYS || (part.length > 0 && bytes + sizeOf(item) > PART_BYTES)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(item);
    bytes += sizeOf(item);
  }
  if (part.length > 0) yield part;
}
