/**
 * INI has no standard. This file reads lines as Python's configparser does, and removes the quotes
 * around a value as PHP, git and Windows do. Where readers differ in what belongs to a value, it
 * keeps the whole text and warns.
 */
import type { Member, Source, Tree, Warn } from "../key-files/index.ts";

/** Each key repeats its section, so a long one would make the work grow faster than the file. */
const SECTION_LENGTH_MAX = 1000;
const SECTION = /^\[([^\]]+)\][ \t]*(?:[;#].*)?$/s;
/** Does not match `"a\" ; b"`, which is one value for PHP and git. */
const QUOTED = /^(?!"[^"]*\\"[^"]*"|'[^']*\\'[^']*')(?:"([^"]*)"|'([^']*)')(?:[ \t]+[;#][^\n]*)?$/;
/** A colon needs a blank or a URL after it, because names have colons too: `Logging:Level=2`. */
const SEPARATOR = /=|:(?=[ \t]|$|[\w+]+:\/\/)/;
/** A switch without a value, such as MySQL's `skip-networking`. */
const SWITCH = /^[\w.-]+$/;

interface Line {
  /** Without the white space around it. */
  readonly text: string;
  readonly at: number;
  readonly indent: number;
}

type Say = ReturnType<Source["warner"]>;

/** Parses an INI file into a map whose names are `SECTION/NAME`. Throws `KeyFileError`. */
export function readIni(source: Source, warn?: Warn): Tree {
  const say = source.warner(warn);
  const lines = linesOf(source);
  const members: Member[] = [];
  let folder = "";
  for (let next = 0; next < lines.length; ) {
    const { text, at, indent } = lines[next++]!;
    const add = (name: string, value: string) =>
      members.push({ name: folder + name, at, value: { kind: "text", at, text: value } });
    if (text.startsWith("[")) {
      const section = SECTION.exec(text)?.[1]?.trim() || source.fail(at, "expected [SECTION]");
      if (section.length > SECTION_LENGTH_MAX)
        source.fail(at, `the name of a section may have ${SECTION_LENGTH_MAX} characters`);
      folder = `${section}/`;
    } else if (SWITCH.test(text)) add(text, "");
    else if (text !== "") {
      const cut = SEPARATOR.exec(text)?.index ?? text.indexOf(":");
      if (cut <= 0) source.fail(at, "expected NAME = VALUE, or a comment after ; or #");
      const name = text.slice(0, cut).trim();
      if (name.includes(":")) say(at, "a colon without a blank after it is part of the name");
      const start = next;
      while (lines[next] && (lines[next]!.text === "" || lines[next]!.indent > indent)) next++;
      const first = { text: text.slice(cut + 1), at };
      add(name, valueOf(first, lines.slice(start, next), say));
    }
  }
  return { kind: "map", at: 0, members: withLists(members) };
}

/** Gathers the values of `NAME[]` in a list, as PHP and npm do. */
function withLists(members: readonly Member[]): Member[] {
  const lists = new Map<string, Tree[]>();
  return members.flatMap((member): Member[] => {
    if (!member.name.endsWith("[]")) return [member];
    const { at, value } = member;
    const name = member.name.slice(0, -2).trimEnd();
    const items = lists.get(name) ?? [];
    lists.set(name, items);
    items.push(value);
    if (items.length > 1) return [];
    return [{ name, at, value: { kind: "list", at, items } }];
  });
}

/** All lines but the comments. */
function linesOf(source: Source): Line[] {
  const lines: Line[] = [];
  let start = 0;
  for (const line of source.text.split("\n")) {
    const indent = line.search(/[^ \t]|$/);
    const [text, at] = [line.trim(), start + indent];
    source.refusePastedSpace(at);
    if (!/^[;#]/.test(text)) lines.push({ text, at, indent });
    start += line.length + 1;
  }
  return lines;
}

/** Joins what follows the separator with the indented lines below it. */
function valueOf(first: Pick<Line, "text" | "at">, rest: readonly Line[], say: Say): string {
  const head = first.text.trim();
  const value = [head, ...rest.map(({ text }) => text)].join("\n").trimEnd();
  const setting = rest.find(({ text }) => SEPARATOR.test(text) || SECTION.test(text));
  if (setting) say(setting.at, "this line is indented, so it is stored as part of the value above");
  const quoted = QUOTED.exec(value);
  if (quoted) return quoted[1] ?? quoted[2]!;
  if (/^["']/.test(head))
    say(first.at, "the quotes are stored too, as they are not one pair around the whole value");
  const continued = [first, ...rest].find(({ text }) => text.endsWith("\\"));
  if (continued) say(continued.at, "the backslash at the end is stored, and does not join lines");
  const commented = [first, ...rest].find(({ text }) => /[ \t][;#]/.test(text));
  if (commented)
    say(commented.at, "; or # is stored as part of the value: a comment needs a line of its own");
  return value;
}
