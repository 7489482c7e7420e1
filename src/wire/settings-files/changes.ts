/** Finds what a Java program would get otherwise from the keys than from their file. */
import { asJson, isYamlNull, type Source, type Tree } from "../key-files/index.ts";
import {
  isMicroProfileName,
  isOfQuarkus,
  isStructured,
  KEEP_WHOLE,
  propertyName,
} from "../properties/index.ts";
import type { Findings, Tell } from "./findings.ts";

// The examples in these texts are fixed, because a value from the file may be a secret.
const SLASH_IN_NAME =
  "in a property name, this slash will become a dot, so a/b is read as a.b: " +
  'put the name in brackets, as in "[a/b]"';
export const TEXT_AS_JSON =
  'as a property, this string will be read as JSON, so "[1]" becomes a list and "null" is empty: ' +
  "begin the string with a space";
const JSON_AS_TEXT =
  "the program will get the string null or {}, not an empty value, because the name has dots: " +
  "nest the name, as in db: {password: null}";
const INTEGER_AS_TEXT =
  "Spring reads numbers such as 022 and 1_000 as 18 and 1000, " +
  "but the key stores this number as typed: add --profile, put the number in quotes";
const DECIMAL_AS_NAME =
  "Spring reads a number such as 1.5 as one name, but the key's name will be split at its dot, " +
  'into 1 and 5: write the name with quotes and brackets, as in "[1.5]"';

/** Spring puts a name in brackets if YAML reads the name as a number. */
const DECIMAL = /^[+-]?(?:\d[\d_]*\.[\d_]*|\.\d[\d_]*)(?:[Ee][+-]?\d+)?$/;
/** Spring makes 18 of `022`, and 1000 of `1_000`. */
const OLD_INTEGER = /^[+-]?(?:0[0-7]{2,}|\d+_[\d_]*)$/;

/**
 * Who reads a file. `profile` is Spring too, with a reader that has already converted the values.
 * `unknown` may be any program, so only what surprises all of them counts.
 */
export type Audience = "profile" | "spring" | "quarkus" | "unknown";

/** Who reads a YAML file, as far as its name and its first level show. */
export function audienceOf(fileName: string, tree: Tree): Audience {
  const names = tree.kind === "map" ? tree.members.map(({ name }) => name) : [];
  if (names.some(isOfQuarkus)) return "quarkus";
  const hasSpring = names.some((name) => /^spring(?:$|\.)/.test(name));
  return hasSpring || /^(?:application|bootstrap)\b/.test(fileName) ? "spring" : "unknown";
}

/** Like `source.warner`, for differences. The first one also names the way out. */
export function changeTeller(source: Source, { difference }: Findings): Tell {
  const say = source.warner(difference);
  let count = 0;
  return (at, text) => say(at, count++ === 0 ? `${text}, ${KEEP_WHOLE}` : text);
}

/**
 * Tells of a slash in a name. A name of MicroProfile reaches Quarkus through `run --for quarkus`,
 * and the other ways keep its slashes or refuse it.
 */
export function checkSlashes({ name, at }: { name: string; at: number }, say: Tell): void {
  if (propertyName(name) !== name && !isMicroProfileName(name)) say(at, SLASH_IN_NAME);
}

/** Checks the members of a tree. A list is one value in JSON, which holds any name and text. */
export function findChanges(source: Source, root: Tree, audience: Audience, say: Tell): void {
  const isJava = audience !== "unknown";
  const visit = (tree: Tree, folder: string): void => {
    if (tree.kind !== "map") return;
    for (const { name, at, value } of tree.members) {
      const key = folder + name;
      if (isJava) checkSlashes({ name, at }, say);
      if (value.kind === "text") {
        if (isStructured(key, value.text) && (isJava || !isAsExported(source, value)))
          say(at, TEXT_AS_JSON);
      } else if (isJava && audience !== "profile" && isEmpty(value) && !isStructured(key, "null")) {
        say(at, JSON_AS_TEXT);
      } else if (audience === "spring" && hasOldInteger(value)) {
        say(at, INTEGER_AS_TEXT);
      }
      visit(value, `${key}/`);
    }
  };
  visit(root, "");
  if (audience === "spring" || audience === "profile") findDecimalNames(source, root, say);
}

/** A name in quotes is a string, which Spring splits at its dots in the file too. */
function findDecimalNames(source: Source, tree: Tree, say: Tell): void {
  if (tree.kind === "list") for (const item of tree.items) findDecimalNames(source, item, say);
  if (tree.kind !== "map") return;
  for (const { name, at, value } of tree.members) {
    if (DECIMAL.test(name) && source.text.startsWith(name, at)) say(at, DECIMAL_AS_NAME);
    findDecimalNames(source, value, say);
  }
}

/** `export` writes a list in double quotes or as a block unless `asJson` can spell it. */
function isAsExported(source: Source, { at, text }: { at: number; text: string }): boolean {
  return /["|]/.test(source.text[at]!) && asJson(text) === undefined;
}

function isEmpty(tree: Tree): boolean {
  return tree.kind === "map" ? tree.members.length === 0 : "text" in tree && isYamlNull(tree.text);
}

function hasOldInteger(tree: Tree): boolean {
  if (tree.kind === "list") return tree.items.some(hasOldInteger);
  return tree.kind !== "map" && tree.kind !== "text" && OLD_INTEGER.test(tree.text);
}
