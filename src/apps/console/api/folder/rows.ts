/** Keys with the beginnings of their values: those of a folder, and those in which two differ. */
import { EMPTY_BYTES, keyAfter } from "../../../../common/base/index.ts";
import { Deadline, prefixRange } from "../../../../client/core/index.ts";
import { kindOf } from "../../../../client/history/index.ts";
import {
  compareFolders,
  type FolderDifference,
  readFolders,
} from "../../../../client/transfer/index.ts";
import { keyJson, Problem, pairJson } from "../../../../server/http-api/index.ts";
import type { api } from "../../../../wire/proto/index.ts";
import { sliceOf } from "../coordination/slice.ts";
import { kubernetesObjectOf } from "../kubernetes.ts";
import { boundedReader, folderIn, overlap } from "../prefix.ts";
import type { ApiRequest } from "../request.ts";
import { afterIn, readBounded } from "../search.ts";
import type { PairJson } from "../value-types.ts";
import type { Comparison, Difference, FolderPage, RowJson } from "./folder-types.ts";

const PAGE_ROWS = 50;
/** A whole page can be copied with the default `--max-txn-ops` of 128. */
const PAGE_DIFFERENCES = 100;
const ROW_BYTES_MAX = 1024;
/** Two of the largest folders take 1,600 calls, for which the usual deadline is too short. */
const COMPARE_MS = 50_000;

export async function listFolder(request: ApiRequest): Promise<FolderPage> {
  const { query } = request;
  const prefix = query.bytes("prefix") ?? EMPTY_BYTES;
  const after = afterIn(query, prefix);
  const read = { ...prefixRange(prefix), revision: query.number("rev") ?? 0, limit: PAGE_ROWS };
  if (after !== undefined) read.key = keyAfter(after);
  const { kvs, count } = await readBounded(request, read);
  return { rows: kvs.map(rowJson), count };
}

export async function getComparison(request: ApiRequest): Promise<Comparison> {
  const { query } = request;
  const [from, to] = [folderIn(query, "from"), folderIn(query, "to")];
  if (overlap(from, to))
    throw new Problem(400, "name two folders of which neither contains the other");
  const context = { ...request.context, deadline: Deadline.in(COMPARE_MS) };
  const folders = await readFolders(boundedReader({ ...request, context }, "diff"), { from, to });
  // A copy turns the target into the source, so the target is the state before.
  const { differences, equal } = await compareFolders(folders.to, folders.from);
  const counts = { added: 0, changed: 0, deleted: 0, equal };
  for (const difference of differences) counts[kindOf(difference)]++;
  const slice = sliceOf(differences, query, PAGE_DIFFERENCES);
  const items = slice.items.map(differenceJson);
  return { from: keyJson(from), to: keyJson(to), counts, differences: { ...slice, items } };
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
