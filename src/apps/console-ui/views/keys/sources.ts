/** Where the rows of the tree come from: a folder, or a search. */
import { bytesToKey, compareBytes } from "../../../../common/base/index.ts";
import type { Match, Matches } from "../../../console/api/search-types.ts";
import { getJson } from "../../shell/api.ts";
import { type KeyJson, keyOf, type PairJson, startsWith } from "../../shell/bytes.ts";
import { SLASH } from "./paths.ts";

/** Pages are small, because each large folder on a page costs a read of the store. */
const PAGE_ENTRIES = 50;
/** A search stops after this many requests, until the user asks it to continue. */
const SEARCH_REQUESTS_MAX = 10;

export interface Entry {
  /** A key, or the prefix of a folder. */
  readonly bytes: Uint8Array;
  /** The bytes as a string. */
  readonly id: string;
  readonly isFolder: boolean;
  readonly lease: string | undefined;
  /** What a search has found in the value. */
  readonly excerpt: Match["excerpt"];
}

export interface Page {
  readonly entries: readonly Entry[];
  /** The key or folder after which the next page begins; undefined on the last page. */
  readonly last: Uint8Array | undefined;
  /** How many keys a search has still to look at. */
  readonly keysLeft?: number;
}

export interface Source {
  readonly id: string;
  /** All of its keys begin with this. */
  readonly prefix: Uint8Array;
  /** The past revision at which the keys are read; undefined for the latest. */
  readonly rev: number | undefined;
  /** Whether changes of keys make the page load again. */
  readonly isLive: boolean;
  read(after: Uint8Array | undefined, signal: AbortSignal): Promise<Page>;
  /**
   * The entry of this source that shows `key`: `key` itself (the same array), the prefix of its
   * folder, or undefined.
   */
  entryOf(key: Uint8Array): Uint8Array | undefined;
}

interface ListJson {
  readonly keys: readonly PairJson[];
  readonly directories: readonly KeyJson[];
  readonly next?: string;
}

/** The keys and folders that begin with `prefix`; folders first. */
export function folderSource(prefix: Uint8Array, rev: number | undefined): Source {
  return {
    id: `folder ${rev} ${bytesToKey(prefix)}`,
    prefix,
    rev,
    isLive: rev === undefined,
    async read(after, signal) {
      const params = { prefix, rev, after, delimiter: "/", values: false, limit: PAGE_ENTRIES };
      const { keys, directories, next } = await getJson<ListJson>("/v1/keys", params, signal);
      const entries = [
        ...directories.map((one) => entryOf(one, true)),
        ...keys.map((one) => entryOf(one, false)),
      ];
      const sorted = entries.map(({ bytes }) => bytes).sort(compareBytes);
      return { entries, last: next === undefined ? undefined : sorted.at(-1) };
    },
    entryOf(key) {
      const at = key.indexOf(SLASH, prefix.length);
      return at < 0 ? key : key.subarray(0, at + 1);
    },
  };
}

export interface Search {
  readonly prefix: Uint8Array;
  readonly q: Uint8Array;
  readonly in: "names" | "values";
  /** Keys with this beginning are left out. */
  readonly except?: Uint8Array;
  readonly rev: number | undefined;
}

/** The keys that begin with `prefix`, and contain `q` in their names or in their values. */
export function searchSource(search: Search): Source {
  const { prefix, q, except, rev } = search;
  const wanted = bytesToKey(q).toLowerCase();
  return {
    id: `search ${search.in} ${rev} ${prefix.length} ${bytesToKey(prefix)}${bytesToKey(q)}`,
    prefix,
    rev,
    // Any put could change which values match, and reading them all again costs too much.
    isLive: rev === undefined && search.in === "names",
    async read(after, signal) {
      const entries: Entry[] = [];
      for (let requests = 1, last = after; ; requests++) {
        const params = { ...search, after: last, limit: PAGE_ENTRIES - entries.length };
        const { keys, next } = await getJson<Matches>("/api/search", params, signal);
        entries.push(...keys.map((one) => entryOf(one, false)));
        if (next === undefined) return { entries, last: undefined };
        last = keyOf(next.after);
        const isEnough = entries.length === PAGE_ENTRIES || requests === SEARCH_REQUESTS_MAX;
        if (isEnough) return { entries, last, keysLeft: next.keysLeft };
      }
    },
    entryOf: (key) =>
      !(except && startsWith(key, except)) && bytesToKey(key).toLowerCase().includes(wanted)
        ? key
        : undefined,
  };
}

function entryOf(json: Match, isFolder: boolean): Entry {
  const bytes = keyOf(json);
  return { bytes, id: bytesToKey(bytes), isFolder, lease: json.lease, excerpt: json.excerpt };
}
