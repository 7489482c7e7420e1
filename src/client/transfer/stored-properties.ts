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
import type { ImportQuery } from "./import-parts.ts";
import { isBeyondProperties, readStored } from "./overlaps.ts";

/**
 * The import of a `.properties` file, with each property in the stored key that already sets it.
 * Any other property becomes a key of its own name. Rejects as `findOverlaps` does.
 */
export async function intoStoredKeys(read: Read, query: ImportQuery): Promise<ImportQuery> {
  const { folder, entries } = query;
  if (isBeyondProperties(entries)) return query;
  const settings = new Set(entries.map(({ name }) => settingOf(bytesToAnyText(name))));
  // A key of the property's own name matters only for an empty value, which may be `null` or `[]`.
  const filled = entries.filter(({ value }) => value.length > 0);
  const own = new Set(filled.map(({ name }) => bytesToAnyText(name)));
  const isRelated = (key: string): boolean => !own.has(key) && settings.has(settingOf(key));
  const stored = await readStored(read, folder, isRelated);
  return stored.length === 0 ? query : { ...query, entries: placeProperties(entries, stored) };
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
