/**
 * Data-driven stories: a file of commands, each with the answer that it must get. README.md in this
 * folder explains them.
 *
 *   # a comment
 *   command argument key=value key=(several,values)
 *   more lines of input
 *   ----
 *   the expected answer, up to an empty line
 */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { moduleFolder } from "../../lib/binaries.ts";

/** Folders of etcd-io/raft that hold stories of the same kinds. */
const LIBRARY_FOLDERS = {
  raft: "testdata",
  changes: "confchange/testdata",
  quorum: "quorum/testdata",
} as const;

type Kind = keyof typeof LIBRARY_FOLDERS;

export interface Argument {
  readonly key: string;
  readonly values: readonly string[];
}

export interface Command {
  readonly name: string;
  readonly args: readonly Argument[];
  readonly input: string;
  readonly expected: string;
  /** Line of the command in its file. */
  readonly line: number;
}

/** What answers the commands of one story. */
export type Player = (command: Command) => string;

/**
 * Plays all stories of a kind, each as one test with a player of its own: those in this folder, and
 * those that came with etcd's raft library when `npm run interop` fetched it.
 */
export function playStories(kind: Kind, newPlayer: (story: readonly Command[]) => Player): void {
  playFolder(kind, join(import.meta.dirname, kind), newPlayer);
  const library = moduleFolder("raft");
  const name = `stories of etcd's raft library: ${kind}`;
  if (library !== undefined) playFolder(name, join(library, LIBRARY_FOLDERS[kind]), newPlayer);
  else test(name, { skip: "not found; run: npm run interop" }, () => {});
}

function playFolder(
  name: string,
  folder: string,
  newPlayer: (story: readonly Command[]) => Player,
): void {
  const files = globSync("*.txt", { cwd: folder }).toSorted();
  assert.ok(files.length > 0, `there are no stories in ${folder}`);
  for (const file of files) {
    test(`${name}: ${file.replace(".txt", "").replaceAll(/[-_]/g, " ")}`, () => {
      const story = parseStory(readFileSync(join(folder, file), "utf8"));
      const play = newPlayer(story);
      for (const command of story) {
        const at = `${file}:${command.line}: ${command.name}`;
        assert.equal(`${at}\n${play(command)}`, `${at}\n${command.expected}`);
      }
    });
  }
}

function parseStory(text: string): Command[] {
  const lines = text.split("\n");
  const commands: Command[] = [];
  for (let i = 0; i < lines.length; i++) {
    const head = lines[i]!.trim();
    if (head === "" || head.startsWith("#")) continue;
    const input = linesTo(lines, i + 1, "----");
    const output = linesTo(lines, i + input.length + 2, "");
    const [name, args] = parseHead(head);
    commands.push({
      name,
      args,
      input: input.join("\n"),
      expected: output.join("\n"),
      line: i + 1,
    });
    i += input.length + output.length + 2;
  }
  return commands;
}

function linesTo(lines: readonly string[], from: number, end: string): string[] {
  const to = lines.indexOf(end, from);
  return lines.slice(from, to < 0 ? lines.length : to);
}

function parseHead(head: string): [string, Argument[]] {
  const [name, ...rest] = head.match(/[^\s=]+=\([^)]*\)|\S+/g) ?? [];
  return [name ?? "", rest.map(parseArgument)];
}

function parseArgument(text: string): Argument {
  const [key, value] = text.split("=", 2);
  if (value === undefined) return { key: key!, values: [] };
  const values = value.replace(/^\(|\)$/g, "").split(",");
  return { key: key!, values: values.map((one) => one.trim()).filter((one) => one !== "") };
}

/** The single value of an argument, if it is given. */
export function valueOf({ args }: Command, key: string): string | undefined {
  return args.find((arg) => arg.key === key)?.values[0];
}
