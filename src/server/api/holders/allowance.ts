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

export type StoreResource = keyof typeof SMALL_PARTS;

/** The bytes that a holder may have while `used` of `limit` are taken; infinite if the limit is. */
export function allowance(
  resource: StoreResource,
  { used, limit }: { readonly used: number; readonly limit: number },
  purpose: keyof typeof FACTORS,
): number {
  return Math.max(SMALL_PARTS[resource] * limit, FACTORS[purpose] * (limit - used));
}
