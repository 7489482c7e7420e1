/**
 * Finds keys that would set the same thing twice after an import. `db/port` from YAML and `db.port`
 * from `.properties` are two keys, but one property and one variable.
 */
import { bytesToAnyText, concatBytes, keyAfter, quoteBytes } from "../../common/base/index.ts";
import type { Entry } from "../../wire/key-files/index.ts";
import {
  ALL_NAMES_CHARACTERS_MAX,
  ClashError,
  KEEP_WHOLE,
  PropertyError,
  propertiesOf,
  propertyName,
  relaxedName,
  someOf,
} from "../../wire/properties/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { pagesOf, prefixRange, type Read } from "../core/index.ts";
import type { ImportQuery } from "./import-query.ts";
import { entriesOf, list } from "./listing.ts";

/** These pages hold no values. */
const PAGE_KEYS = 20_000;

/**
 * What an import would do to the programs that read its folder, with the ways out. The stored keys
 * count only if the user may read the whole folder. Rejects with any other error of `read`.
 *
 * The search ends at `ALL_NAMES_CHARACTERS_MAX`. A folder with more is data: whatever reads it as
 * properties or as variables fails anyway.
 */
export async function findOverlaps(read: Read, query: ImportQuery): Promise<string[]> {
  const { folder, entries, prunes } = query;
  if (isBeyondProperties(entries)) return [];
  const stale = prunes ? [] : await readOverlapped(read, query);
  const clash = clashOf([...stale, ...entries]);
  const refusal = clash && `${clash}, so no program could read the prefix as properties`;
  if (stale.length === 0) return refusal ? [`${refusal}: remove one of them, ${KEEP_WHOLE}`] : [];
  const keys = someOf(stale.map(({ name }) => quoteBytes(concatBytes([folder, name]))));
  const leftovers =
    `as properties or variables, the file's settings are also in other keys, which would stay: ${keys}; ` +
    `delete these keys, as --prune does, ${KEEP_WHOLE}`;
  return refusal ? [refusal, leftovers] : [leftovers];
}

/** Whether a file has more names than a program can get as properties. */
export function isBeyondProperties(entries: readonly Entry[]): boolean {
  return charactersIn(entries.map(({ name }) => name)) > ALL_NAMES_CHARACTERS_MAX;
}

function charactersIn(names: readonly Uint8Array[]): number {
  return names.reduce((sum, name) => sum + bytesToAnyText(name).length, 0);
}

function noneIfDenied(error: Error): Entry[] {
  if (error.message !== fail("permissionDenied").message) throw error;
  return [];
}

/** The stored keys that the file does not have, but whose meaning it sets. */
function readOverlapped(read: Read, { folder, entries }: ImportQuery): Promise<Entry[]> {
  const own = new Set(entries.map(({ name }) => bytesToAnyText(name)));
  const claimed = new Set([...own].flatMap((key) => marksOf(key).claims));
  const isOverlapped = (name: string): boolean =>
    !own.has(name) && marksOf(name).yieldsTo.some((mark) => claimed.has(mark));
  return readStored(read, folder, isOverlapped);
}

/** Chooses keys by their names below the folder. */
type NameFilter = (name: string) => boolean;

/** The chosen keys of a folder; none if the user may not read the whole folder. */
export function readStored(read: Read, folder: Uint8Array, keeps: NameFilter): Promise<Entry[]> {
  return readChosen(read, folder, keeps).catch(noneIfDenied);
}

async function readChosen(read: Read, folder: Uint8Array, keeps: NameFilter): Promise<Entry[]> {
  const isChosen = ({ key }: { key: Uint8Array }): boolean =>
    keeps(bytesToAnyText(key.subarray(folder.length)));
  const readKeys: Read = (rest) => read({ ...rest, keysOnly: true });
  const found: Uint8Array[] = [];
  let characters = 0;
  const pages = pagesOf(prefixRange(folder), { pageSize: PAGE_KEYS, at: "latest" }, readKeys);
  for await (const page of pages) {
    found.push(...page.filter(isChosen).map(({ key }) => key));
    characters += charactersIn(page.map(({ key }) => key.subarray(folder.length)));
    if (characters > ALL_NAMES_CHARACTERS_MAX) break;
  }
  if (found.length === 0) return [];
  const span = { key: found[0]!, rangeEnd: keyAfter(found.at(-1)!) };
  return entriesOf(folder, (await list(read, span, 0, isChosen)).pairs);
}

/**
 * A key of the file overlaps a stored key if it claims a mark to which that one yields. The item 0
 * of a list begins the list anew, and a key without an index may hold a whole list.
 */
function marksOf(key: string): { claims: string[]; yieldsTo: string[] } {
  // Such a key only marks a folder.
  if (key.endsWith("/")) return { claims: [], yieldsTo: [] };
  const name = propertyName(key);
  const relaxed = relaxedName(name);
  const names = [`property ${relaxed}`, `variable ${name.replaceAll(/[./-]/g, "_").toUpperCase()}`];
  const [listName, index] = relaxed.split(/\[(\d*)\]/, 2);
  if (index === undefined) return { claims: [...names, `items ${listName}`], yieldsTo: names };
  const claims = [
    ...names,
    `property ${listName}`,
    ...(Number(index) === 0 ? [`items ${listName}`] : []),
  ];
  return { claims, yieldsTo: [...names, `items ${listName}`] };
}

function clashOf(entries: readonly Entry[]): string | undefined {
  try {
    propertiesOf(entries);
  } catch (error) {
    if (error instanceof ClashError) return error.message;
    // Such keys, as those with binary values, were never meant to be properties.
    if (!(error instanceof PropertyError)) throw error;
  }
  return undefined;
}
