/** The values of a template. Stored ones are text, which may hold JSON; keys form folders. */
import { Drop } from "liquidjs";

export type Dictionary = Record<string, unknown>;

/** A map in which no name is special, not even `__proto__`. */
export function dictionary(pairs: Iterable<readonly [string, unknown]> = []): Dictionary {
  const map: Dictionary = Object.create(null);
  for (const [name, value] of pairs) map[name] = value;
  return map;
}

export function isDictionary(value: unknown): value is Dictionary {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === null;
}

const foldersByMap = new WeakMap<Dictionary, Dictionary>();
/** The maps that stand for folders of keys, and not for JSON. */
export const allFolders = new WeakSet<object>();

/** The `metadata` of instances. Any name may exist there, although no instance has it now. */
export const allMetadata = new WeakSet<object>();
/** The lists that come from JSON. Another stored value could have a map in their place. */
export const allJsonLists = new WeakSet<object>();

/** The top-level folders of a map: the key `db/host` becomes `host` in the folder `db`. */
export function foldersOf(map: Dictionary): Dictionary {
  if (foldersByMap.has(map)) return foldersByMap.get(map)!;
  const folders = dictionary();
  for (const name of Object.keys(map)) {
    const at = name.indexOf("/");
    if (at < 0) continue;
    const [first, rest] = [name.slice(0, at), name.slice(at + 1)];
    const folder = (folders[first] ??= dictionary()) as Dictionary;
    allFolders.add(folder);
    // Some tools mark a folder with an empty key such as `db/`.
    if (rest !== "" || map[name] !== "") folder[rest] = map[name];
  }
  foldersByMap.set(map, folders);
  return folders;
}

/** Drops the leading slash of a confd-style path (`/db/host`), unless the map's names have one. */
export function relativeTo(map: Dictionary, path: string): string {
  return path.startsWith("/") && foldersOf(map)[""] === undefined ? path.slice(1) : path;
}

/** Keeps the digits of a JSON number that JavaScript would change, such as `1.10` or a long id. */
function jsonNumber(value: number, text: string): number | Drop {
  if (text === `${value}` && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  const toJSON = (): unknown => (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(text);
  return Object.assign(Object.create(Drop.prototype) as Drop, { valueOf: () => text, toJSON });
}

/** What `default: ""` or `nil` makes of a folder: that value, in which `structureOf` finds the folder. */
export class FolderOrEmpty extends Drop {
  folder: unknown;
  empty: "" | null = "";
  override valueOf = (): "" | null => this.empty;
  toJSON = this.valueOf;
}

/**
 * Parses JSON into a template's values; undefined if the text is not JSON. The parser's error is
 * dropped, as it could quote a secret.
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text.trim(), (_name, value: unknown, context?: { source?: string }) => {
      if (typeof value === "number") return jsonNumber(value, context!.source!);
      if (Array.isArray(value)) allJsonLists.add(value);
      const isMap = typeof value === "object" && value !== null && !Array.isArray(value);
      return isMap ? dictionary(Object.entries(value)) : value;
    });
  } catch {
    return undefined;
  }
}

/** Whether a value is text that begins as a list or a map of JSON does. */
export function looksLikeJson(value: unknown): value is string {
  return typeof value === "string" && /^\s*[[{]/.test(value);
}

/** Caches parsed JSON by its text, so loops do not parse it again. Cleared after each rendering. */
export const structures = new Map<string, unknown>();

/** The list or the map that a text holds as JSON. Any other value stays as it is. */
export function structureOf(value: unknown): unknown {
  if (!looksLikeJson(value)) return value instanceof FolderOrEmpty ? value.folder : value;
  if (!structures.has(value)) structures.set(value, parseJson(value));
  return structures.get(value) ?? value;
}

/** The items that a loop or a list filter gets: JSON text is parsed, and a map gives its pairs. */
export function itemsOf(value: unknown): unknown {
  const structure = structureOf(value);
  if (!isDictionary(structure)) return structure;
  // `Object.entries` is slower on a map with thousands of names.
  return Object.keys(structure).map((name) => [name, structure[name]]);
}
