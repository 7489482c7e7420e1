/**
 * How much one holder may have: a multiple of what stays free (Choudhury and Hahne's dynamic
 * threshold). The allowance is the same for all and falls as the resource fills, so the largest
 * holder meets it first, and leaves room for the others.
 */

/** A holder that has all that is used stops at 80 % of the limit, and its rollbacks at 89 %. */
const FACTORS = { write: 4, rollback: 8 } as const;

/**
 * A holder with at most this part of the limit is not the cause of a shortage. The part is larger
 * for memory, whose use is an estimate, and may lie above its limit in a member that works well.
 */
const SMALL_PARTS = { space: 1 / 100, memory: 1 / 10 } as const;

const MIB = 1024 * 1024;

export type StoreResource = keyof typeof SMALL_PARTS;

/** The bytes that a holder may have while `used` of `limit` are taken; infinite if the limit is. */
export function allowance(
  resource: StoreResource,
  { used, limit }: { readonly used: number; readonly limit: number },
  purpose: keyof typeof FACTORS,
): number {
  return Math.max(SMALL_PARTS[resource] * limit, FACTORS[purpose] * (limit - used));
}

/**
 * The memory for keys and leases in a member with this limit. At three quarters of the limit a
 * member begins to refuse everybody's heavy requests, and under load it needs 192 MiB for its work.
 * A small member makes do with less.
 */
export function storeMemory(limitBytes: number): number {
  return Math.max(limitBytes / 4, 0.75 * limitBytes - 192 * MIB);
}
