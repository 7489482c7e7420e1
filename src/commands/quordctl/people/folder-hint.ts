/** Hints for a command that has got one key where a folder was probably meant. */
import { quoteText } from "../../../common/base/index.ts";
import { argBytes } from "../../../common/command-line/index.ts";
import type { api, Init, KeyRange } from "../../../wire/proto/index.ts";
import { type Client, kv, prefixEnd, StatusError } from "../../../client/core/index.ts";
import { folderHint, folderMeant, singleKey } from "../../keys/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline } from "../define.ts";

export interface Search {
  readonly range: Init<KeyRange>;
  /** Whether the command has found nothing. */
  readonly isEmpty: boolean;
  /** Whether the command changes the keys that it finds. */
  readonly isWrite?: boolean;
  /** Whether the command would have found something in another range. */
  readonly finds: (range: KeyRange) => Promise<boolean>;
}

/**
 * Names `--prefix` on standard error, also in a pipe, and returns whether it has. A key that ends
 * in a slash gets the hint even if it exists, because other tools mark folders with such keys.
 */
export async function hintAtFolder(ctl: Ctl, search: Search): Promise<boolean> {
  const key = singleKey(search.range);
  if (key === undefined || ctl.format !== "simple") return false;
  // These would stand for the whole store, or for all keys of Kubernetes.
  if (search.isWrite && ["*", "/", "/*"].includes(key)) return false;
  const folder = key.endsWith("/")
    ? key
    : search.isEmpty
      ? await folderWithKeys(key, search)
      : undefined;
  if (folder !== undefined) ctl.err(folderHint(key, folder));
  return folder !== undefined;
}

async function folderWithKeys(
  key: string,
  { finds, isWrite }: Search,
): Promise<string | undefined> {
  if (key.endsWith("*")) return folderMeant(key);
  // `del user1 --prefix` would delete `user10`, so a write needs a separator at the prefix's end.
  const mayBePrefix = !isWrite || /[.:_-]$/.test(key);
  for (const folder of mayBePrefix ? [folderMeant(key), key] : [folderMeant(key)]) {
    const below = { key: argBytes(`${folder}\0`), rangeEnd: prefixEnd(argBytes(folder)) };
    if (await finds(below).catch(noHint)) return folder;
  }
  return undefined;
}

/** The command has succeeded, and must not fail because its user may not read other keys. */
function noHint(error: unknown): false {
  if (error instanceof StatusError) return false;
  throw error;
}

/** Makes a `finds` that looks for keys at these revisions; 0 is the latest. */
export function keysAt(ctl: Ctl, client: Client, ...revisions: number[]): Search["finds"] {
  return async (range) => {
    const deadline = await commandDeadline(ctl);
    for (const revision of revisions) {
      const request = { ...range, revision, countOnly: true };
      if ((await client.call(kv.range, request, { deadline })).count > 0) return true;
    }
    return false;
  };
}

/** Says why `get` or `del` has found nothing, or only the key that marks a folder. */
export async function hintAtKeys(
  ctl: Ctl,
  client: Client,
  range: Init<api.RangeRequest>,
  { count, isWrite = false }: { readonly count: number; readonly isWrite?: boolean },
): Promise<void> {
  const finds = keysAt(ctl, client, range.revision ?? 0);
  if ((await hintAtFolder(ctl, { range, isEmpty: count === 0, isWrite, finds })) || count > 0)
    return;
  const key = singleKey(range);
  ctl.narrator?.say("Note", [
    key === undefined ? "No key matches." : `There is no key ${quoteText(key)}.`,
    "Names are exact: case and a leading slash count, and * is no wildcard. To list keys:",
    "$ quordctl tree --keys-only",
  ]);
}
