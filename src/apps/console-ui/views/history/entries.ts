/** Turns pages of `/v1/history` into entries of a timeline, each a whole transaction. */
import type { KeyJson, PairJson, ValueJson } from "../../shell/bytes.ts";

export interface ChangeJson extends KeyJson, ValueJson, Partial<PairJson> {
  readonly revision: number;
  readonly type: "put" | "delete";
  readonly time?: string;
  readonly author?: string;
  readonly cause?: "request" | "lease-revoked" | "lease-expired" | "rollback";
  /** Missing if the key is new, or if a compaction has taken its earlier value. */
  readonly previous?: PairJson;
}

export interface HistoryJson {
  readonly hasTimes: boolean;
  readonly compactRevision: number;
  readonly changes: readonly ChangeJson[];
  readonly next?: string;
}

export interface Entry extends Pick<ChangeJson, "revision" | "time" | "author" | "cause"> {
  /** In the order in which the transaction made them. */
  readonly changes: ChangeJson[];
  /** The transaction may have more changes than these. */
  isCut: boolean;
}

export interface Part extends Omit<HistoryJson, "changes"> {
  /** Newest first. */
  readonly entries: readonly Entry[];
}

export const PART_CHANGES = 50;
/**
 * A part ends at the first of these limits, or of `PART_CHANGES`, that it reaches. Its `next` URL
 * continues from there.
 */
const PART = { requests: 20, characters: 4_000_000 };

/**
 * Reads a part of the timeline from `url` on. A transaction that may be incomplete is left to the
 * next part, or is marked `isCut` if it is the only one. Only a transaction at or below the
 * compacted revision can be spread over two parts.
 */
export async function readPart(
  url: string,
  get: (url: string) => Promise<HistoryJson>,
): Promise<Part> {
  const { changes, next, ...facts } = await gather(url, get);
  const entries = entriesOf(changes);
  const last = entries.at(-1);
  if (next === undefined) return { ...facts, entries };
  // Changes at or below the compacted revision can be reached only by the cursor, so keep `next`.
  if (last === undefined || last.revision <= facts.compactRevision)
    return { ...facts, entries, next };
  if (entries.length > 1)
    return { ...facts, entries: entries.slice(0, -1), next: upTo(next, last.revision) };
  last.isCut = true;
  return { ...facts, entries, next: upTo(next, last.revision - 1) };
}

/** Reads pages until the part is full, since a page may be short or empty although more follow. */
async function gather(
  url: string,
  get: (url: string) => Promise<HistoryJson>,
): Promise<HistoryJson> {
  let all = await get(url);
  for (let requests = 1; requests < PART.requests && all.next && !isFull(all); requests++) {
    const page = await get(all.next);
    const compactRevision = Math.max(all.compactRevision, page.compactRevision);
    all = { ...page, compactRevision, changes: [...all.changes, ...page.changes] };
  }
  return all;
}

function isFull({ changes }: HistoryJson): boolean {
  const sizeOf = (pair: ValueJson = {}) => (pair.value ?? pair.valueBase64 ?? "").length;
  const size = changes.reduce((sum, one) => sum + sizeOf(one) + sizeOf(one.previous), 0);
  return changes.length >= PART_CHANGES || size >= PART.characters;
}

function entriesOf(changes: readonly ChangeJson[]): Entry[] {
  const entries: Entry[] = [];
  for (const change of changes) {
    const last = entries.at(-1);
    if (last?.revision === change.revision) last.changes.unshift(change);
    else entries.push({ ...change, changes: [change], isCut: false });
  }
  return entries;
}

/**
 * Rewrites the URL `next`, so that it continues downwards from `revision` instead of at its cursor.
 */
function upTo(next: string, revision: number): string {
  const [path, query = ""] = next.split("?");
  const kept = query.split("&").filter((pair) => !/^(cursor|until)=/.test(pair));
  return `${path}?${[...kept, `until=${revision}`].join("&")}`;
}

export function kindOf({ type, version }: ChangeJson): "added" | "changed" | "deleted" {
  if (type === "delete") return "deleted";
  return version === 1 ? "added" : "changed";
}
