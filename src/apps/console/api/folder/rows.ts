/** Keys with the beginnings of their values: those of a folder, and those in which two differ. */
import {
  EMPTY_BYTES,
  equalBytes,
  fileOfRecord,
  isFileRecord,
  keyAfter,
} from "../../../../common/base/index.ts";
import { Deadline, kv, lastKeyOf, prefixRange, type Read } from "../../../../client/core/index.ts";
import { kindOf } from "../../../../client/history/index.ts";
import type { FolderDifference } from "../../../../client/transfer/index.ts";
import { keyJson, Problem, pairJson } from "../../../../server/http-api/index.ts";
import type { api } from "../../../../wire/proto/index.ts";
import { kubernetesObjectOf } from "../kubernetes.ts";
import { boundedReader, folderIn, overlap } from "../prefix.ts";
import type { ApiRequest } from "../request.ts";
import { afterIn } from "../search.ts";
import type { PairJson } from "../value-types.ts";
import type { Comparison, Difference, FolderPage, RowJson } from "./folder-types.ts";
import { type Folders, visitPairs } from "./visit-pairs.ts";

const PAGE_ROWS = 50;
/** A whole page can be copied with the default `--max-txn-ops` of 128. */
const PAGE_DIFFERENCES = 100;
const ROW_BYTES_MAX = 1024;
/** Two of the largest folders take 1,600 calls, for which the usual deadline is too short. */
const COMPARE_MS = 50_000;

export async function listFolder({ client, query, context }: ApiRequest): Promise<FolderPage> {
  const prefix = query.bytes("prefix") ?? EMPTY_BYTES;
  const after = afterIn(query, prefix);
  const read = { ...prefixRange(prefix), revision: query.number("rev") ?? 0, limit: PAGE_ROWS };
  if (after !== undefined) read.key = keyAfter(after);
  // File records get no row, and a page needs one row. The request's deadline bounds the loop.
  for (;;) {
    const { header, kvs, count } = await client.call(kv.range, read, context);
    const rows = kvs.filter(({ key }) => !isFileRecord(key)).map(rowJson);
    const unread = count - kvs.length;
    if (rows.length > 0 || unread === 0) return { rows, count: rows.length + unread };
    read.key = keyAfter(lastKeyOf(kvs));
    read.revision ||= header.revision;
  }
}

export async function getComparison(request: ApiRequest): Promise<Comparison> {
  const { query } = request;
  const [from, to] = [folderIn(query, "from"), folderIn(query, "to")];
  if (overlap(from, to))
    throw new Problem(400, "name two folders of which neither contains the other");
  const context = { ...request.context, deadline: Deadline.in(COMPARE_MS) };
  const compare = (offset: number) =>
    comparisonAt(boundedReader({ ...request, context }, "diff"), { from, to }, offset);
  const found = await compare(query.number("offset", { min: 0 }) ?? 0);
  const { offset, total } = found.differences;
  if (offset < total || offset === 0) return found;
  // There are fewer differences than before, so the last page is shown.
  return await compare(Math.max(0, Math.ceil(total / PAGE_DIFFERENCES) - 1) * PAGE_DIFFERENCES);
}

interface Visited {
  readonly name: Uint8Array;
  readonly isEqual: boolean;
  readonly records: Difference[];
}

async function comparisonAt(read: Read, folders: Folders, offset: number): Promise<Comparison> {
  const counts = { added: 0, changed: 0, deleted: 0, equal: 0 };
  const items: Difference[] = [];
  let total = 0;
  /** The visited keys with which the present one begins. The file of a record is among them. */
  let files: Visited[] = [];
  await visitPairs(read, folders, (pairs) => {
    const { name, before, after } = pairs;
    const isEqual = Boolean(before && after && equalBytes(before.value, after.value));
    files = files.filter((it) => equalBytes(name.subarray(0, it.name.length), it.name));
    const owner = fileOfRecord(name);
    const records: Difference[] = [];
    if (owner === undefined) files.push({ name, isEqual, records });
    else {
      const file = files.find((it) => it.name.length === owner.length);
      if (isEqual || file === undefined) return;
      if (!file.isEqual) return void file.records.push(differenceJson(pairs));
    }
    if (isEqual) return void counts.equal++;
    counts[kindOf(pairs)]++;
    if (total++ >= offset && items.length < PAGE_DIFFERENCES)
      items.push({ ...differenceJson(pairs), records });
  });
  const differences = { offset, pageSize: PAGE_DIFFERENCES, total, items };
  return { from: keyJson(folders.from), to: keyJson(folders.to), counts, differences };
}

function differenceJson(difference: FolderDifference): Difference {
  const [from, to] = [difference.after, difference.before].map((pair) => pair && rowJson(pair));
  return { name: keyJson(difference.name), kind: kindOf(difference), from, to };
}

function rowJson(pair: api.KeyValue): RowJson {
  const value = pair.value.subarray(0, ROW_BYTES_MAX);
  const cut = pairJson({ ...pair, value }) as PairJson;
  return { ...cut, size: pair.value.length, isKubernetes: kubernetesObjectOf(value) !== undefined };
}
