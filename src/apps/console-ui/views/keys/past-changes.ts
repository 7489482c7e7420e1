/** Reads the changes that the tab's stream has not reported. */
import { getJson } from "../../shell/api.ts";
import { href, keyOf, type PairJson, type Params } from "../../shell/bytes.ts";
import type { Change } from "../../shell/live.ts";

/** A page may be short or empty, although more follow. After so many, the search ends. */
const PAGES_MAX = 10;

export type PastChange = Omit<Change, "lease"> & {
  readonly time: number | string | undefined;
  readonly author?: string | undefined;
};

interface HistoryJson {
  readonly changes: readonly (PairJson & Omit<PastChange, "key">)[];
  readonly next?: string;
}

/**
 * The latest changes of a `key` or a `prefix`, newest first: at most `limit`, and with `since`, only
 * those after that revision. Rejects with `Problem`.
 */
export async function latestChanges(
  params: Params & { readonly limit: number; readonly since?: number | undefined },
  { signal, pagesMax = PAGES_MAX }: { signal?: AbortSignal; pagesMax?: number } = {},
): Promise<PastChange[]> {
  const found: PastChange[] = [];
  let path: string | undefined = href("/v1/history", { ...params, values: false });
  for (let pages = 0; path !== undefined && pages < pagesMax; pages++) {
    const page: HistoryJson = await getJson<HistoryJson>(path, {}, signal);
    found.push(...page.changes.map(changeOf));
    path = found.length < params.limit ? page.next : undefined;
  }
  return found.slice(0, params.limit);
}

function changeOf(json: HistoryJson["changes"][number]): PastChange {
  const { type, revision, version, time, author } = json;
  return { type, key: keyOf(json), revision, version, time, author };
}
