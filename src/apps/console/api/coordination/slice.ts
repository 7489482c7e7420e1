import type { Query } from "../../../../server/http-api/index.ts";
import type { Slice } from "../services-types.ts";

/**
 * The page of `all` that starts at the parameter `offset`, or the last page if the list has become
 * shorter than that.
 */
export function sliceOf<T>(
  all: ArrayLike<T>,
  query: Query | undefined,
  pageSize: number,
): Slice<T> {
  const total = all.length;
  const asked = query?.number("offset", { min: 0 }) ?? 0;
  const offset = asked < total ? asked : Math.max(0, Math.ceil(total / pageSize) - 1) * pageSize;
  const length = Math.min(pageSize, total - offset);
  return { offset, pageSize, total, items: Array.from({ length }, (_, at) => all[offset + at]!) };
}
