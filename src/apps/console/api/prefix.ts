/**
 * Operations on all keys of a prefix: delete, rename, export and import. A write passes the
 * revision of its preview as `seen`, and is refused if it would now do more than the preview has
 * shown. The handlers that take a `JobRequest` run in a thread.
 */
import {
  anyTextToBytes,
  bytesToAnyText,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  formatBytes,
  isFileRecord,
} from "../../../common/base/index.ts";
import {
  asStatusError,
  folderPrefix,
  kv,
  prefixRange,
  type Read,
} from "../../../client/core/index.ts";
import { type KeyChange, kindOf } from "../../../client/history/index.ts";
import { commitGuarded, commitSteps, TxnOverLimit } from "../../../client/recipes/index.ts";
import {
  commitImport,
  countsOf,
  entriesOf,
  findOverlaps,
  haveSameChanges,
  type ImportQuery,
  intoStoredKeys,
  list,
  type Plan,
  planQuery,
} from "../../../client/transfer/index.ts";
import {
  keyJson,
  Problem,
  pairJson,
  problemOf,
  type Query,
  shown,
} from "../../../server/http-api/index.ts";
import { KeyFileError, type Warn, writeKeyFile } from "../../../wire/key-files/index.ts";
import { PropertyError, refusalOfImport, writeProperties } from "../../../wire/properties/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import { entriesIn, optionsIn } from "./import-file.ts";
import { previewOf, senderOf } from "./preview.ts";
import type { ApiRequest, JobRequest } from "./request.ts";
import type {
  ExportAnswer,
  ImportChange,
  ImportPreview,
  PairJson,
  PrefixAnswer,
  Written,
} from "./value-types.ts";

const SAMPLE_KEYS = 8;
/** What an export, an import or a comparison may read. Larger ranges need quordctl. */
const READ_MAX = { keys: 200_000, bytes: 32_000_000, keysPerCall: 250 };
const PREVIEW_MAX = { changes: 200, bytes: 4_000_000 };
const IMPORT_ATTEMPTS_MAX = 5;

export async function countPrefix({ client, query, context }: ApiRequest): Promise<PrefixAnswer> {
  const asked = { ...prefixRange(prefixIn(query)), keysOnly: true, limit: SAMPLE_KEYS };
  const { header, count, kvs } = await client.call(kv.range, asked, context);
  return { seen: header.revision, count, keys: kvs.map(({ key }) => keyJson(key)) };
}

export async function deletePrefix(
  request: ApiRequest,
  send = senderOf(request),
): Promise<Written> {
  const { query } = request;
  const range = prefixRange(prefixIn(query));
  const bound = seenIn(query) + 1;
  const guard =
    query.choice("guard", ["values", "names"]) === "values"
      ? { target: api.COMPARE_TARGET.MOD, modRevision: bound }
      : { target: api.COMPARE_TARGET.CREATE, createRevision: bound };
  const compare = [{ ...range, ...guard, result: api.COMPARE_RESULT.LESS }];
  const success = [{ requestDeleteRange: range }];
  const answer = await send({ compare, success });
  if (!answer.succeeded) throw conflict();
  return writtenBy(answer);
}

/**
 * Moves all keys to the prefix `to` in one revision. Answers 412 if `to` already has keys, or if a
 * key has a lease.
 *
 * With `undo`, `seen` is the revision of the opposite rename, at which the folder has exactly the
 * moved keys. Keys that were added to either folder since then stay where they are.
 */
export async function renamePrefix(
  request: JobRequest,
  send = senderOf(request),
): Promise<Written> {
  const { client, query, context } = request;
  const [from, to] = [prefixIn(query), query.bytes("to") ?? EMPTY_BYTES];
  if (overlap(from, to)) {
    throw new Problem(400, "the new name must lie outside the folder, and the folder outside it");
  }
  const [range, target] = [prefixRange(from), prefixRange(to)];
  const { revision, pairs } = await list(boundedReader(request, "export"), range, seenIn(query));
  if (pairs.length === 0) throw new Problem(404, `no key begins with ${shown(from)}`);
  const held = pairs.find(({ lease }) => lease !== 0n);
  if (held !== undefined) {
    const why = `the key ${shown(held.key)} has a lease, so it belongs to a running program`;
    throw new Problem(412, `${why}: stop that program, or delete this key`);
  }
  const newName = (key: Uint8Array): Uint8Array => concatBytes([to, key.subarray(from.length)]);
  const operations = pairs.flatMap(({ key, value }) => [
    { requestPut: { key: newName(key), value } },
    { requestDeleteRange: { key } },
  ]);
  const isEmpty = { ...target, target: api.COMPARE_TARGET.CREATE, createRevision: 0 };
  const written = await commitGuarded(
    (txn) => send({ ...txn, compare: [isEmpty, ...txn.compare!] }),
    { range, revision, present: pairs.map(({ key }) => key), operations },
  );
  if (written !== undefined) return { revision: written };
  if (query.is("undo", "true")) {
    // These conditions make the transaction larger than that of the rename, so they come second.
    const unchanged = pairs.flatMap(({ key, modRevision }) => [
      { key, target: api.COMPARE_TARGET.MOD, modRevision },
      { key: newName(key), target: api.COMPARE_TARGET.MOD, modRevision: 0 },
    ]);
    const undone = await commitSteps(send, [...unchanged, ...operations]);
    if (undone === undefined) throw new Problem(409, "the renamed keys have changed meanwhile");
    return { revision: undone };
  }
  const { count } = await client.call(kv.range, { ...target, countOnly: true }, context);
  throw count === 0 ? conflict() : new Problem(412, `the folder ${shown(to)} has keys already`);
}

export async function exportPrefix(request: JobRequest): Promise<ExportAnswer> {
  const { query } = request;
  const folder = folderIn(query);
  const format = query.choice("format", ["json", "yaml", "env", "properties"]);
  const read = boundedReader(request, "export");
  const isSetting = ({ key }: api.KeyValue): boolean => !isFileRecord(key);
  const { revision, pairs } = await list(read, prefixRange(folder), query.number("rev"), isSetting);
  const lasting = pairs.filter(({ lease }) => lease === 0n);
  const entries = entriesOf(folder, lasting);
  const lines = orInvalid(() =>
    format === "properties" ? writeProperties(entries) : writeKeyFile(entries, format),
  );
  return {
    folder: keyJson(folder),
    revision,
    count: entries.length,
    leased: pairs.length - entries.length,
    text: lines.map((line) => `${line}\n`).join(""),
  };
}

export async function previewImport(request: JobRequest): Promise<ImportPreview> {
  const warnings: string[] = [];
  const query = await importIn(request, { warn: (warning) => warnings.push(warning) });
  const plan = await planAt(request, query);
  await refuseOverlaps(request, query);
  let bytesLeft = PREVIEW_MAX.bytes;
  const changeJson = (change: KeyChange): ImportChange => {
    const { before, after } = change;
    const named = { type: kindOf(change), ...keyJson((after ?? before)!.key) };
    const bytes = (before?.value.length ?? 0) + (after?.value.length ?? 0);
    if (bytes > bytesLeft) return named;
    bytesLeft -= bytes;
    const [from, to] = [before, after].map((pair) => pair && (pairJson(pair) as PairJson));
    return { ...named, before: from, after: to };
  };
  const preview = previewOf((_, send) => commitImport(send, plan).catch(adviseParts));
  return {
    ...(plan.changes.length > 0 && (await preview(request))),
    folder: keyJson(query.folder),
    seen: plan.revision,
    counts: countsOf(plan),
    leased: plan.leased,
    warnings,
    changes: plan.changes.slice(0, PREVIEW_MAX.changes).map(changeJson),
  };
}

/**
 * Commits the previewed import. Any put in the range since the preview makes the commit fail. The
 * import is then planned again, and retried if the new plan makes exactly the same changes.
 */
export async function importFile(request: JobRequest): Promise<Written> {
  const seen = seenIn(request.query);
  const query = await importIn(request, { seen });
  const previewed = await planAt(request, query, seen);
  await refuseOverlaps(request, query);
  let written = await commit(request, previewed);
  for (let attempts = 1; written === undefined && attempts < IMPORT_ATTEMPTS_MAX; attempts++) {
    const plan = await planAt(request, query);
    if (plan.changes.length === 0) return {};
    if (!haveSameChanges(plan, previewed)) break;
    written = await commit(request, plan);
  }
  if (written === undefined) throw conflict();
  return written;
}

/**
 * Commits the plan of an import. Returns undefined, and writes nothing, if another client has
 * changed the range since the plan was made.
 */
async function commit({ client, context }: JobRequest, plan: Plan): Promise<Written | undefined> {
  let answer: api.TxnResponse | undefined;
  const send = async (txn: Init<api.TxnRequest>) =>
    (answer = await client.call(kv.txn, txn, context));
  const revision = await commitImport(send, plan).catch(adviseParts);
  return revision === undefined ? undefined : writtenBy(answer!);
}

/** The console writes only what one Undo takes back, so it leaves imports in parts to quordctl. */
function adviseParts(error: unknown): never {
  if (!(error instanceof TxnOverLimit)) throw error;
  throw new TxnOverLimit(error.limit, `${error.message}, or use quordctl import --in-parts`);
}

/**
 * Parses the file, and refuses an import that looks like an accident. Properties go into the keys
 * that set them at the revision `seen`, by default the latest.
 */
async function importIn(
  request: JobRequest,
  { warn = () => {}, seen }: { warn?: Warn; seen?: number },
): Promise<ImportQuery> {
  const { query } = request;
  const folder = folderIn(query);
  const { entries, hasProperties, dump } = orInvalid(() => entriesIn(request, folder, warn));
  if (entries.length === 0) throw new Problem(400, "the file has no keys");
  if (folder.length + entries[0]!.name.length === 0)
    throw new Problem(400, 'the name "" needs a prefix');
  const prunes = query.choice("prune", ["false", "true"]) === "true";
  if (prunes && folder.every((byte) => byte === "/".charCodeAt(0)))
    throw new Problem(400, "this would delete other keys in the whole store: name a prefix");
  if (!hasProperties) return { folder, entries, prunes, isDump: dump !== undefined };
  const read: Read = (asked) => readFolder(request, seen ? { ...asked, revision: seen } : asked);
  return await intoStoredKeys(read, { folder, entries, prunes });
}

/** A read of the search for related keys. Unlike `boundedReader`, it takes any number of keys. */
function readFolder({ client, context }: JobRequest, asked: Parameters<Read>[0]): ReturnType<Read> {
  return client.call(kv.range, asked, { ...context, receiveBytesMax: READ_MAX.bytes });
}

/** Throws `Problem` if the import would leave two keys for one setting, unless it is forced. */
async function refuseOverlaps(request: JobRequest, query: ImportQuery): Promise<void> {
  if (optionsIn(request.query).isForced) return;
  const overlaps = await findOverlaps((asked) => readFolder(request, asked), query);
  if (overlaps.length > 0) throw new Problem(400, refusalOfImport(overlaps));
}

/** Plans an import at a revision, by default the latest. */
function planAt(request: JobRequest, query: ImportQuery, revision?: number): Promise<Plan> {
  return planQuery(boundedReader(request, "import"), query, revision);
}

/** Whether one of two prefixes contains the other. */
export function overlap(a: Uint8Array, b: Uint8Array): boolean {
  return equalBytes(a.subarray(0, b.length), b.subarray(0, a.length));
}

export function folderIn(query: Query, parameter = "prefix"): Uint8Array {
  return anyTextToBytes(folderPrefix(bytesToAnyText(query.bytes(parameter) ?? EMPTY_BYTES)));
}

function prefixIn(query: Query): Uint8Array {
  const prefix = query.bytes("prefix");
  if (!prefix?.length) throw new Problem(400, "name a prefix that is not empty");
  return prefix;
}

function seenIn(query: Query): number {
  const seen = query.number("seen");
  if (!seen) throw new Problem(400, "seen must be the revision of the preview");
  return seen;
}

/**
 * The revision of a write. It is left out if the transaction has changed nothing, because the
 * header then has the revision of somebody else's write.
 */
function writtenBy(answer: api.TxnResponse): Written {
  return hasWritten(answer) ? { revision: answer.header.revision } : {};
}

function hasWritten({ responses }: api.Nested<api.TxnResponse>): boolean {
  return responses.some(({ responsePut, responseDeleteRange, responseTxn }) =>
    responseTxn ? hasWritten(responseTxn) : Boolean(responsePut ?? responseDeleteRange?.deleted),
  );
}

const conflict = (): Problem =>
  new Problem(409, "keys below the prefix have changed since the preview");

/**
 * A reader that enforces `READ_MAX`. The API can limit a read only by its number of keys, so the
 * connection is told to refuse a response that exceeds the remaining bytes.
 */
export function boundedReader({ client, context }: JobRequest, command: string): Read {
  const bound = `${READ_MAX.keys.toLocaleString("en")} keys or ${formatBytes(READ_MAX.bytes)}`;
  const refusal = new Problem(413, `the range has more than ${bound}: use quordctl ${command}`);
  let bytesLeft = READ_MAX.bytes;
  return async (asked) => {
    const request = { ...asked, limit: Math.min(asked.limit || Infinity, READ_MAX.keysPerCall) };
    const page = await client
      .call(kv.range, request, { ...context, receiveBytesMax: bytesLeft })
      .catch((error: unknown) => {
        throw problemOf(asStatusError(error)).status === 413 ? refusal : error;
      });
    if (page.count > READ_MAX.keys) throw refusal;
    for (const { key, value } of page.kvs) bytesLeft -= key.length + value.length;
    return page;
  };
}

function orInvalid<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    const isInvalid = error instanceof KeyFileError || error instanceof PropertyError;
    throw isInvalid ? new Problem(400, error.message) : error;
  }
}
