/** The intended differences. A result's name is its template, whose keys name their kind of value. */
import type { Accepted } from "../part.ts";
import { KEYS } from "./inputs.ts";

const WRITTEN = /^(?!refused)/;
const WARNED = /^warned/;
const NOT_A_NUMBER = /^refused: the value is not a number/;
/** What a script prints whose password has arrived whole. */
const WHOLE = new RegExp(
  Object.values(KEYS)
    .map((password) => `^${JSON.stringify({ password }).replace(/\W/g, "\\$&")}$`)
    .join("|"),
);

const FROM_FIRST: readonly Omit<Accepted, "until">[] = [
  {
    name: /(?:keys\.(?:number|switch)\d|weight|port|is_ip)(?: [=!]=|",) (?:"?\d|true|false)|case keys\.(?:number|switch)|keys\.(?:number|switch)\d \| default: (?:"\w*"|nil) %\}\{% if x [=!]= (?:0|false)|default: 0 %\}\{% if x [=!]= false|default: false %\}\{% if x [=!]= 0/,
    after: WRITTEN,
    reason: "text equals the number or the boolean that it spells",
  },
  {
    name: /default: (?:0|false) %\}\{% if x [=!]= (?:0|false)|keys\.folder0 \| default: nil/,
    after: WARNED,
    reason: "what stood for a missing key may now equal a stored value, or give way to a folder",
  },
  {
    name: /keys\.number\d [<>]=? (?:keys\.number|"\d)|weight" \| sort |sort: "metadata.weight"/,
    after: WRITTEN,
    reason: "numbers are ordered by value, so 10 comes after 9",
  },
  {
    name: /keys\.unit\d [<>]=? (?:0|"5s"|keys\.number0)|keys\.number0 [<>]=? keys\.unit/,
    after: WRITTEN,
    reason: "a quantity is ordered by value against 0, and against one with the same unit",
  },
  {
    name: /keys\.(?:unit|digits|list|map)\d [<>]=? (?:\d+ |"\d|keys\.(?:number|unit))(?!or)|keys\.number\d [<>]=? (?:"5s"|keys\.unit)/,
    after: NOT_A_NUMBER,
    reason: "30s has no order against 5 or 10m, and the old answer was a guess",
  },
  {
    name: /keys\.(?!number)\w+ \| (?:plus: 1|minus|times|divided_by|modulo|abs|ceil|floor|round|at_|to_integer|sum)/,
    after: NOT_A_NUMBER,
    reason: "text that is no number was written as if it were 0",
  },
  {
    name: /keys\.number4 \| (?:times|modulo|minus|plus)/,
    before: /0{9}|9{9}/,
    after: WRITTEN,
    reason: "arithmetic no longer shows the rounding errors of binary fractions",
  },
  {
    name: /keys\.number4 \| to_integer/,
    before: /1\.1/,
    after: WRITTEN,
    reason: "to_integer kept the fraction",
  },
  {
    name: /in keys\.(?:list|map)|keys\.(?:list|map)\d \| (?:first|last|reverse|sort|uniq|compact|join|push|sum)/,
    reason:
      "a loop or a filter of lists gets the items of stored JSON, and not its text as one item",
  },
  {
    name: /keys\.(?:list|map)\d(?:\.size| \| size| \| slice.*(?:json|yaml|shell))|keys\.list1 contains (?:"10.0.0.1"|1)|keys\.list3 contains 1|keys\.list2.*(?:empty|blank)/,
    after: WARNED,
    reason:
      "stored JSON makes sense here both as text and as items; the items count, with a warning",
  },
  {
    name: /keys\.map0\.size/,
    after: /^refused: .* a map has \| size/,
    reason: "the length of the text must not stand in for a missing field with the name size",
  },
  {
    name: /keys\.(?:folder|map)0\.port|keys\.folder0 contains|keys\.folder0.*keys\.folder0/,
    reason: "a dotted name finds a key in a folder, and a field of JSON",
  },
  {
    name: /\.port \| default/,
    after: /^refused: .* is text, and not a list or a map/,
    reason: "a field of text that is no JSON cannot exist",
  },
  {
    name: /^(?!\.sh).*keys\.signs.*(?:json|yaml)/,
    before: /\\u00(?:24|27|3c|60)/,
    after: /^(?!refused).*[$'<`]/,
    reason: "JSON escapes these signs only where a shell reads them; both spellings are one value",
  },
  {
    name: /^\.sh p=\{\{ keys\.signs1 \| json/,
    before: /\\u003c/,
    after: /^warned: it's <b>$/,
    reason: "a variable of the shell got the escape of < in place of the sign",
  },
  {
    name: /map: "tags" \| join|is_ip \| default/,
    after: WARNED,
    reason: "join flattens inner lists, and default keeps false; both warn",
  },
];

const FROM_SECOND: readonly Omit<Accepted, "until">[] = [
  {
    name: /services\.api if |\.meta\./,
    after: /^refused: .*(?:has no effect|an instance has)/,
    reason: "a word that was dropped, or a field that cannot exist, gave a wrong file",
  },
  {
    name: /keys\.(?:list|map)\d(?: contains (?:"https:|"9200|",|"\[)|\[0\] == "\["| \| slice.*(?:"\["|upcase))/,
    before: /^(?:no)?$/,
    after: /^(?:warned: )?(?:yes|HTTPS)$/,
    reason: "stored JSON is text again for what cannot be meant as an item",
  },
  {
    name: /\| json \| size/,
    before: / 6$/,
    after: WRITTEN,
    reason: "the result of json is text again",
  },
  {
    name: /\{% case /,
    before: /^ab$/,
    after: /^[ab]$/,
    reason: 'the text 1 no longer takes both when 1 and when "1"',
  },
  {
    name: /keys\.(?:unit|digits)\d [<>]=? (?:""|keys\.word4)|keys\.word4 [<>]=? (?:"5s"|keys\.(?:unit|digits))/,
    before: /^no$/,
    after: /^yes$/,
    reason: "empty text comes before all other text again",
  },
  {
    name: /keys\.folder0 [<>]|[<>]=? keys\.folder0|keys\.(?:folder|missing)0 [=!]= keys\.(?:folder|missing)0/,
    after: WRITTEN,
    reason: "a folder that is not read as a map compares as a missing key again",
  },
  { name: /^\.sh/, after: WHOLE, reason: "the shell changed a password within JSON" },
  {
    name: /^\.sh p=\{\{ keys\.signs[03] \| json/,
    after: /^refused: the shell would change/,
    reason:
      "the shell changed a password within double quotes, which have no escape in common with JSON",
  },
];

export const ACCEPTED: readonly Accepted[] = [
  ...FROM_FIRST.map((row): Accepted => Object.assign({ until: "41e0e260" } as const, row)),
  ...FROM_SECOND.map((row): Accepted => Object.assign({ until: "645cba7c" } as const, row)),
];
