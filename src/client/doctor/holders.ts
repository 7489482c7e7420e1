import { amountText, type HolderRow } from "../../wire/policy/index.ts";
import type { api } from "../../wire/proto/index.ts";

/** Joins the members' answers. Refused holders come first; then, by resource, the largest. */
export function holderRows(
  members: readonly { readonly resources?: readonly api.ResourceUse[] | undefined }[],
): HolderRow[] {
  const all = members
    .flatMap(({ resources = [] }) => resources)
    .flatMap(({ name: resource, used, limit, holdings }) =>
      holdings.map(({ holder, amount, refusals }) => ({
        resource,
        holder,
        amount,
        used,
        limit,
        refusals,
      })),
    );
  return [...Map.groupBy(all, ({ resource }) => resource).values()]
    .map((rows) => rows.sort((a, b) => b.amount - a.amount))
    .flatMap((rows) => Array.from(Map.groupBy(rows, ({ holder }) => holder).values()))
    .map((same) =>
      Object.assign(same[0]!, { refusals: same.reduce((sum, row) => sum + row.refusals, 0) }),
    )
    .sort((a, b) => Math.sign(b.refusals) - Math.sign(a.refusals));
}

/** `6 MiB of 8 MiB`, or only the amount if there is no limit. */
export function heldText({ resource, amount, limit }: HolderRow): string {
  return amountText(resource, amount) + (limit > 0 ? ` of ${amountText(resource, limit)}` : "");
}
