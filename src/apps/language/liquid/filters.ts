/** The filters that compute: quord's own, and stricter versions of Liquid's that convert text. */
import { filters, type Token, toValue, TypeGuards } from "liquidjs";
import { RE2JS } from "re2js";
import { parseDurationMs } from "../../../common/command-line/index.ts";
import { isExactScalar } from "../../../wire/key-files/index.ts";
import { ARITHMETIC } from "./arithmetic.ts";
import { BYTE_FILTERS } from "./bytes.ts";
import { holds } from "./conditions.ts";
import type { Call, Handler } from "./handler.ts";
import type { Names } from "./names.ts";
import { exact, isNumeric, numberOf } from "./numbers.ts";
import { contains, equals } from "./operators.ts";
import { isPlain, raw } from "./quoting.ts";
import {
  allFolders,
  allMetadata,
  type Dictionary,
  dictionary,
  FolderOrEmpty,
  foldersOf,
  isDictionary,
  itemsOf,
  looksLikeJson,
  parseJson,
  relativeTo,
  structureOf,
} from "./values.ts";

/** RFC 3986, appendix B, with the parts of the authority. `URL` would drop a port such as 80. */
const URL_PARTS =
  /^(?:(?<scheme>[\w+.-]+):\/\/)?(?<authority>[^/?#]*)(?<path>\/[^?#]*)?(?:\?(?<query>[^#]*))?/;
const ADDRESS = /^(?:\[(?<ipv6>[^\]]+)\]|(?<name>[^:\s]*))(?::(?<port>\d+))?$/;

/** Matches at a filter whose input is text for certain, even if it holds JSON. */
const AFTER_TEXT = /(?<=\|\s{0,80}(?:raw|json|yaml)\s{0,80}\|\s{0,80})/y;

const PAIR_PART = /^(?:\[?\d|first$|last$)/;
const OF_FIELDS = "map sort sort_natural sum group_by where reject find find_index has";
const OF_CONDITIONS = "where_exp reject_exp find_exp find_index_exp has_exp";
const OF_LISTS = `${OF_FIELDS} ${OF_CONDITIONS} reverse uniq compact concat push pop shift unshift group_by_exp`;

/** All computing filters, by name. */
export const FILTERS: Record<string, Handler> = {
  ...(filters as Record<string, Handler>),
  ...ARITHMETIC,
  ...BYTE_FILTERS,
  default: orDefault,
  size(value) {
    if (isAfterText(this)) return textOf(value).length;
    const items = itemsOf(value);
    return (Array.isArray(items) ? items : textOf(items)).length;
  },
  slice(drop, ...counts) {
    const value: unknown = toValue(drop);
    const whole = isAfterText(this) ? value : itemsOf(value);
    return usual(this, "slice", whole, ...counts.map(numberOf));
  },
  first: endOf("first"),
  last: endOf("last"),
  array_to_sentence_string(list, word) {
    return usual(this, "array_to_sentence_string", toValue(list), word);
  },
  join(value, separator) {
    const list = [structureOf(toValue(value))].flat();
    const items = list.flat().map((item) => raw(toValue(item) ?? ""));
    return usual(this, "join", items, separator);
  },
  // For the separator " ", Liquid's own filter takes quadratic time on a long run of spaces.
  split(value, separator) {
    const text = separator === " " ? textOf(value).replace(/[ \t-\r]+/g, " ") : value;
    return usual(this, "split", text, separator);
  },
  *sum(list, field): Generator<unknown, number, unknown[]> {
    const items = field === undefined ? [list].flat() : yield usual(this, "map", list, field);
    return exact(items.reduce((sum: number, item) => sum + numberOf(item ?? 0), 0));
  },
  *sort(list, field): Generator<unknown, unknown, unknown[]> {
    // The order as text also decides between long numbers that JavaScript rounds to the same one.
    const items = yield usual(this, "sort", list, field);
    const values: unknown[] = field === undefined ? items : yield usual(this, "map", items, field);
    const filled = values.map((value) => value ?? Number.MAX_VALUE);
    if (!filled.every(isNumeric)) return items;
    const numbered = items.map((item, i) => ({ item, number: numberOf(filled[i]) }));
    return numbered.sort((a, b) => a.number - b.number).map(({ item }) => item);
  },
  *uniq(list): Generator<unknown, unknown[], unknown[]> {
    // A JSON number such as 1.0 is kept as an object, to preserve its digits. Liquid's `uniq` takes
    // two such objects for different, so the items are compared by value here.
    const groups = Map.groupBy(yield usual(this, "uniq", list), toValue);
    return Array.from(groups.values(), ([first]) => first);
  },
  seconds(value) {
    try {
      return isNumeric(value) ? numberOf(value) : exact(parseDurationMs(raw(value).trim()) / 1000);
    } catch {
      throw new Error("the value is not a duration such as 500ms, 30s or 1h30m");
    }
  },
  parse_json(text) {
    const value = typeof text === "string" ? parseJson(text) : text;
    if (value === undefined) throw new Error("the value is not JSON");
    return value;
  },
  parse_url: (value) => partsOfUrl(textOf(value)),
  regex_match(value, pattern) {
    return patternOf(this, pattern).test(textOf(value));
  },
  regex_replace(value, pattern, replacement) {
    const isStored = (this.context as Names).trusts.in(this.token.args[1] as Token) === "none";
    // Go's tools write `${1}` for the first group, and `$0` for the whole match.
    const given = raw(replacement);
    const own = given.replace(/\$0(?!\d)|\$\{0\}/g, "$$&").replace(/\$\{(\d)\}/g, "$$0$1");
    const to = isStored ? RE2JS.quoteReplacement(given) : own;
    const text = patternOf(this, pattern).matcher(textOf(value)).replaceAll(to);
    this.context.memoryLimit.use(text.length);
    return text;
  },
  names: (map) => Object.keys(mapOf(map)),
  values: (map) => Object.values(mapOf(map)),
  under(value, path) {
    const map = mapOf(value);
    const prefix = relativeTo(map, raw(path));
    const pairs = Object.entries(map).filter(([name]) => name.startsWith(prefix));
    return dictionary(pairs.map(([name, entry]) => [name.slice(prefix.length), entry]));
  },
  ls: (map) => dictionary(Object.entries(mapOf(map)).filter(([name]) => /^[^/]+$/.test(name))),
  lsdir: (map) => foldersOf(mapOf(map)),
  explode: (map) => exploded(mapOf(map)),
  typed,
  tagged: (from, tag) => tagged(from, raw(tag)),
  by_tag: byTag,
};

// Stored values are text. These wrappers parse them for the filters that take numbers or lists.
for (const [name, inner] of Object.entries(FILTERS)) {
  const isIn = (names: string): boolean => names.split(" ").includes(name);
  const [takesList, takesField] = [OF_LISTS, OF_FIELDS].map(isIn);
  const takesCount = isIn("truncate truncatewords");
  const takesWanted = isIn("where reject find find_index has");
  const takesCondition = isIn(OF_CONDITIONS);
  if (!takesCount && !takesList) continue;
  FILTERS[name] = function (value: unknown, ...args: unknown[]): unknown {
    if (takesCount && args.length > 0) args[0] = numberOf(args[0]);
    // No pair has a field, so one instance's metadata stands for a list with that one item.
    const isItem =
      takesField && allMetadata.has(value as object) && !PAIR_PART.test(`${args[0] ?? 0}`);
    const input = isItem ? [value] : takesList ? itemsOf(value) : value;
    if (takesField) checkField(input, args[0]);
    if (takesWanted) args[1] = matcherOf(args[1]);
    // Liquid's filters each have their own idea of what is true. `and` decides as `if` does.
    if (takesCondition) args[1] = `(${textOf(args[1])}) and true`;
    if (name === "concat") args[0] = itemsOf(args[0]);
    return inner.call(this, input, ...args);
  };
}

function usual(call: Call, name: string, value: unknown, ...args: unknown[]): unknown {
  return (filters[name] as Handler).call(call, value, ...args);
}

function isAfterText({ token }: Call): boolean {
  AFTER_TEXT.lastIndex = token.begin;
  return AFTER_TEXT.test(token.input);
}

function endOf(name: "first" | "last"): Handler {
  // Liquid's `first` and `last` would cut an emoji in half, which its `slice` does not.
  const take = (call: Call, whole: unknown): unknown =>
    typeof whole === "string" && whole !== ""
      ? usual(call, "slice", whole, name === "first" ? 0 : -1)
      : usual(call, name, whole);
  return function (value: unknown): unknown {
    return take(this, isAfterText(this) ? value : itemsOf(value));
  };
}

/**
 * The filter `default`: gives the fallback for nil, empty text or an empty list, but not for
 * `false`. A folder of keys counts as missing if the fallback is text, unless that text is a map of
 * JSON or empty. Empty text or nil gives a `FolderOrEmpty`. Throws for a folder with a list as the
 * fallback, since the template may then mean the folder or a key of its name.
 */
function orDefault(drop: unknown, fallback: unknown): unknown {
  const value: unknown = toValue(drop);
  if (!allFolders.has(value as object)) {
    return (Array.isArray(value) ? value.length === 0 : (value ?? "") === "") ? fallback : drop;
  }
  const empty: unknown = toValue(fallback);
  if (empty === "" || empty === null)
    return Object.assign(new FolderOrEmpty(), { folder: value, empty });
  const structure = structureOf(fallback);
  if (typeof structure !== "object") return fallback;
  if (isDictionary(structure)) return value;
  throw new Error(
    "no key has this name, but a folder has; " +
      'write keys | under: "x/" for the folder, or take the key from keys | ls',
  );
}

function textOf(value: unknown): string {
  return raw(toValue(value));
}

function partsOfUrl(text: string): Dictionary {
  const { scheme, authority = "", path, query } = URL_PARTS.exec(text.trim())!.groups!;
  const at = authority.lastIndexOf("@");
  const [user, ...password] = at < 0 ? [] : authority.slice(0, at).split(":");
  const address = authority.slice(at + 1);
  const { ipv6, name, port } = ADDRESS.exec(address)?.groups ?? {};
  if (!(ipv6 ?? name)) throw new Error("the value is not a URL with one host, nor host:port");
  const parts = { scheme, user, password: password.join(":"), address, host: ipv6 ?? name, port };
  return dictionary(Object.entries({ ...parts, path, query }).filter(([, part]) => part));
}

/**
 * Compiles a filter's pattern. A quoted pattern is taken from the template's source, because Liquid
 * would drop the backslash of `\d`. So `\d` and `\\d` both mean a digit.
 */
function patternOf(call: Call, pattern: unknown): RE2JS {
  const [token] = call.token.args;
  const source = TypeGuards.isQuotedToken(token)
    ? token.getText().slice(1, -1).replaceAll("\\\\", "\\")
    : raw(pattern);
  // JavaScript's own engine could take exponential time on a stored value.
  return RE2JS.compile(source);
}

function mapOf(value: unknown): Dictionary {
  const map = structureOf(value);
  if (isDictionary(map)) return map;
  throw new Error('the filter takes a map, such as keys, keys.db or keys | under: "db/"');
}

function exploded(map: Dictionary): Dictionary {
  const tree = dictionary(Object.entries(map).filter(([name]) => !name.includes("/")));
  // An empty key without a name only marks the map's own folder.
  if (tree[""] === "") delete tree[""];
  const folders = Object.entries(foldersOf(map));
  const clash = folders.find(([name]) => (tree[name] ?? "") !== "");
  if (clash !== undefined) throw new Error(`${clash[0]} is both a key and a folder`);
  const inner = folders.map(([name, folder]) => [name, exploded(folder as Dictionary)] as const);
  return dictionary([...Object.entries(tree), ...inner]);
}

/**
 * Gives each text in a value the type that it spells. A text that holds JSON has its types already,
 * so the strings in it stay strings.
 */
function typed(value: unknown): unknown {
  if (typeof value === "string")
    return isExactScalar(value) ? parseJson(value) : structureOf(value);
  const structure = structureOf(value);
  if (Array.isArray(structure)) return structure.map(typed);
  if (!isDictionary(structure)) return value;
  return dictionary(Object.entries(structure).map(([name, entry]) => [name, typed(entry)]));
}

/** The instances with a tag; of a map of services, those services that have such instances. */
function tagged(from: unknown, tag: string): unknown[] | Dictionary {
  if (!isDictionary(from)) return instancesOf(from).filter(({ tags }) => tags.includes(tag));
  const lists = Object.entries(from).map(([name, list]) => [name, tagged(list, tag)] as const);
  return dictionary(lists.filter(([, list]) => list.length !== 0));
}

/** Maps each tag to what `tagged` gives for it, in one pass over the instances. */
function byTag(from: unknown): Dictionary {
  const lists = isDictionary(from) ? Object.entries(from) : [["", from] as const];
  const groups: Record<string, Record<string, unknown[]>> = Object.create(null);
  for (const [name, list] of lists)
    for (const instance of instancesOf(list))
      for (const tag of new Set(instance.tags))
        ((groups[tag] ??= Object.create(null))[name] ??= []).push(instance);
  const tags = Object.keys(groups).sort();
  return dictionary(tags.map((tag) => [tag, isDictionary(from) ? groups[tag] : groups[tag]![""]]));
}

function instancesOf(value: unknown): { readonly tags: readonly string[] }[] {
  const list = toValue(value);
  if (Array.isArray(list) && list.every((item) => Array.isArray(item?.tags))) return list;
  throw new Error("the filter takes services, or instances such as services.api");
}

/**
 * Wraps `wanted` in Liquid's comparison protocol. A list matches if one of its items does. Without
 * `wanted`, as in `where: "is_ip"`, the field is a condition.
 */
function matcherOf(wanted: unknown): object {
  const isWanted = (value: unknown): boolean =>
    equals(value, wanted) || (Array.isArray(value) && contains(value, wanted));
  const matches = wanted === undefined ? holds : isWanted;
  const never = (): boolean => false;
  return { equals: matches, gt: never, geq: never, lt: never, leq: never };
}

/** Throws if no item has the field. A typo would otherwise give an empty or unsorted list. */
function checkField(list: unknown, field: unknown): void {
  if (looksLikeJson(list) && !isPlain(list)) throw new Error("the list is not valid JSON");
  const name = /^[\w-]+/.exec(typeof field === "string" ? field : "")?.[0];
  if (name === undefined || !Array.isArray(list) || list.length === 0) return;
  const has = (item: unknown): boolean =>
    name in Object(item) ||
    allMetadata.has(item as object) ||
    (!isDictionary(item) && /^(?:size|first|last)$/.test(name));
  if (!list.map(structureOf).some(has)) throw new Error(`no item has the field ${name}`);
}
