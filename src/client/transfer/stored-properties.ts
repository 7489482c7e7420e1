/**
 * A `.properties` file names properties, and not keys: `db.port` is the key `db/port` in a folder
 * that has this key. So a folder can be exported, edited and imported again, and keeps its keys.
 */
import { bytesToAnyText, compareBytes } from "../../common/base/index.ts";
import type { Entry } from "../../wire/key-files/index.ts";
import {
  orderProblem,
  type Property,
  PropertyError,
  propertiesOf,
  propertyName,
} from "../../wire/properties/index.ts";
import type { Read } from "../core/index.ts";
import type { ImportQuery } from "./import-query.ts";
import { isBeyondProperties, readStored } from "./overlaps.ts";

/**
 * The import of a `.properties` file, with each property in the stored key that already sets it.
 * Any other property gets the key of its own name, and so does one for which both keys exist.
 * Rejects as `findOverlaps` does.
 */
export async function intoStoredKeys(read: Read, query: ImportQuery): Promise<ImportQuery> {
  const { folder, entries } = query;
  if (isBeyondProperties(entries)) return query;
  const settings = new Set(entries.map(({ name }) => settingOf(bytesToAnyText(name))));
  // A key of the property's own name matters only for an empty value, which may be `null` or `[]`.
  const filled = entries.filter(({ value }) => value.length > 0);
  const own = new Set(filled.map(({ name }) => bytesToAnyText(name)));
  const isRelated = (key: string): boolean => !own.has(key) && settings.has(settingOf(key));
  const related = (await readStored(read, folder, isRelated)).filter((one) => !isMarker(one));
  const stored = await withoutDoubles(read, query, related);
  return stored.length === 0 ? query : { ...query, entries: placeProperties(entries, stored) };
}

/** An empty key such as `db/` only marks a folder, and sets no property. */
function isMarker({ name, value }: Entry): boolean {
  return value.length === 0 && `/${bytesToAnyText(name)}`.endsWith("/");
}

/** Leaves out `db/port` if the folder has `db.port` too, which is the key that the file names. */
async function withoutDoubles(
  read: Read,
  { folder, entries }: ImportQuery,
  stored: readonly Entry[],
): Promise<readonly Entry[]> {
  const inFile = new Set(entries.map(({ name }) => bytesToAnyText(name)));
  const otherNamesOf = (entry: Entry): string[] =>
    (propertiesIn([entry]) ?? [])
      .map(({ name }) => name)
      .filter((name) => inFile.has(name) && name !== bytesToAnyText(entry.name));
  const otherNames = new Set(stored.flatMap(otherNamesOf));
  if (otherNames.size === 0) return stored;
  const doubles = await readStored(read, folder, (key) => otherNames.has(key));
  const doubled = new Set(doubles.map(({ name }) => bytesToAnyText(name)));
  return stored.filter((entry) => !otherNamesOf(entry).some((name) => doubled.has(name)));
}

/**
 * The entries of `file` in byte order, under the names of the `stored` keys. It returns `file`
 * itself if those names would change the order of rules.
 */
function placeProperties(file: readonly Entry[], stored: readonly Entry[]): readonly Entry[] {
  const storedBySetting = bySetting(stored);
  const placed = [...bySetting(file)]
    .flatMap(([setting, entries]) => placeSetting(entries, storedBySetting.get(setting) ?? []))
    .sort((a, b) => compareBytes(a.name, b.name));
  const after = propertiesIn(placed) ?? [];
  const byName = new Map(after.map((property) => [property.name, property]));
  const before = (propertiesIn(file) ?? []).flatMap(({ name }) => byName.get(name) ?? []);
  return orderProblem(before, after) === undefined ? placed : file;
}

/**
 * Keys that give the file's properties stay as they are. A list in one key is otherwise not
 * rewritten, because properties do not tell the number 1 from the text "1".
 */
function placeSetting(file: readonly Entry[], stored: readonly Entry[]): readonly Entry[] {
  if (stored.length === 0) return file;
  if (meanTheSame(file, stored)) return stored;
  const keys = new Map(stored.map(({ name }) => [propertyName(bytesToAnyText(name)), name]));
  return file.map((entry) => {
    const moved = { name: keys.get(bytesToAnyText(entry.name)) ?? entry.name, value: entry.value };
    return meanTheSame([entry], [moved]) ? moved : entry;
  });
}

function meanTheSame(a: readonly Entry[], b: readonly Entry[]): boolean {
  const ours = propertiesIn(a);
  const theirs = propertiesIn(b);
  if (ours === undefined || ours.length !== theirs?.length) return false;
  const values = new Map(ours.map(({ name, value }) => [name, value]));
  return theirs.every(({ name, value }) => values.get(name) === value);
}

/** Undefined for keys that cannot be properties, such as those with binary values. */
function propertiesIn(entries: readonly Entry[]): Property[] | undefined {
  try {
    return propertiesOf(entries);
  } catch (error) {
    if (error instanceof PropertyError) return undefined;
    throw error;
  }
}

function bySetting(entries: readonly Entry[]): Map<string, Entry[]> {
  return Map.groupBy(entries, ({ name }) => settingOf(bytesToAnyText(name)));
}

/** The property or the list that a key belongs to: `db.hosts` for `db/hosts` and `db.hosts[0]`. */
function settingOf(key: string): string {
  return propertyName(key).split(/\[\d*\]/, 1)[0]!;
}
