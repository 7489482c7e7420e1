import type { ComponentChildren } from "preact";
import { Loaded } from "../../parts/states.tsx";
import { getJson, useLoad } from "../../shell/api.ts";
import { href, type KeyJson, type PairJson } from "../../shell/bytes.ts";
import { More } from "./key-change.tsx";
import type { Scope } from "./scope.ts";

export interface DifferenceJson extends KeyJson {
  readonly type: "added" | "changed" | "deleted";
  readonly before?: PairJson;
  readonly after?: PairJson;
}

export interface DiffJson {
  readonly from: number;
  readonly to: number;
  readonly changes: readonly DifferenceJson[];
  readonly next?: string;
}

const PART_KEYS = 50;
/**
 * The most requests that `readDifferences` makes. Each compares up to 25,000 keys, and gives an
 * empty page if none of them differs.
 */
const PART_REQUESTS = 8;

export function diffUrl(
  scope: Scope,
  points: { from: string | number; to: string | number | undefined },
): string {
  return href("/v1/diff", { ...scope, ...points, limit: PART_KEYS });
}

/**
 * Reads pages from `url` on, and returns the first that has a difference. If there is none within
 * `PART_REQUESTS` pages, it returns the last page that it has read.
 */
export async function readDifferences(url: string, signal: AbortSignal): Promise<DiffJson> {
  let page = await getJson<DiffJson>(url, {}, signal);
  for (let count = 1; count < PART_REQUESTS && page.next && page.changes.length === 0; count++) {
    page = await getJson<DiffJson>(page.next, {}, signal);
  }
  return page;
}

interface Props {
  readonly page: DiffJson;
  readonly row: (difference: DifferenceJson) => ComponentChildren;
}

/** Shows a page of differences, and the following pages on demand. */
export function Differences({ page: { changes, next }, row }: Props) {
  return (
    <>
      {changes.map(row)}
      {next && (
        <More
          title={changes.length > 0 ? "Show more keys" : "No difference so far: compare more keys"}
        >
          <Rest url={next} row={row} />
        </More>
      )}
    </>
  );
}

function Rest({ url, row }: { url: string; row: Props["row"] }) {
  const load = useLoad((signal) => readDifferences(url, signal), [url]);
  return <Loaded load={load}>{(page) => <Differences page={page} row={row} />}</Loaded>;
}
