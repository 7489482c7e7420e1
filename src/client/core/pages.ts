import { keyAfter } from "../../common/base/index.ts";
import type { api, KeyRange } from "../../wire/proto/index.ts";
import { lastKeyOf } from "./calls/reply.ts";

export type Page = Pick<api.RangeResponse, "kvs" | "more">;

interface Paging {
  readonly pageSize: number;
  /** The most keys of all pages together. */
  readonly limit?: number | undefined;
  /** Whether `read` answers with the highest keys first. */
  readonly descending?: boolean | undefined;
}

/**
 * Reads a range page by page. `read` gets what is left of the range. It has to read all pages at
 * one revision, or they do not fit together.
 */
export async function* pagesOf(
  range: KeyRange,
  { pageSize, limit = Infinity, descending }: Paging,
  read: (rest: KeyRange & { readonly limit: number }) => Promise<Page>,
): AsyncGenerator<Page["kvs"], void> {
  let rest = range;
  for (let left = limit; left > 0; left -= pageSize) {
    const { kvs, more } = await read({ ...rest, limit: Math.min(pageSize, left) });
    yield kvs;
    if (!more) return;
    const last = lastKeyOf(kvs);
    rest = descending ? { ...rest, rangeEnd: last } : { ...rest, key: keyAfter(last) };
  }
}
