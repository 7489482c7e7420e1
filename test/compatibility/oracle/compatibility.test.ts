/**
 * Checks that docs/reference/compatibility.md lists everything that exists, with its true state.
 * Three of its tables are in the README.md of this directory.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import { main as ctl } from "../../../src/commands/quordctl/main.ts";
import { METHODS } from "../../../src/server/api/index.ts";
import { main as utl } from "../../../src/commands/quordutl/main.ts";
import { ROOT } from "../../lib/binaries.ts";

type Main = typeof ctl;

const STATES = new Set(["done", "different"]);

interface Row {
  readonly section: string;
  /** What stands in backticks in the first cell. */
  readonly names: readonly string[];
  readonly state: string;
  /** The evidence for the state, or the reason for it. */
  readonly reason: string;
  readonly line: string;
}

const README_SECTIONS = new Set(["gRPC conventions", "Feature gates", "Log"]);

const ROWS: readonly Row[] = [
  ...readRows("docs/reference/compatibility.md"),
  ...readRows("test/compatibility/oracle/README.md").filter(({ section }) =>
    README_SECTIONS.has(section),
  ),
];

function readRows(page: string): Row[] {
  const rows: Row[] = [];
  let section = "";
  for (const line of readFileSync(join(ROOT, page), "utf8").split("\n")) {
    if (line.startsWith("## ")) section = line.slice(3);
    if (!line.startsWith("| ") || line.startsWith("| --")) continue;
    const cells = line.split("|").map((cell) => cell.trim());
    if (cells[2] === "state" || section === "Versions and programs") continue;
    const names = [...cells[1]!.matchAll(/`([^`]+)`/g)].map(([, name]) => name!);
    rows.push({ section, names, state: cells[2]!, reason: cells[3] ?? "", line });
  }
  return rows;
}

function stateOf(name: string, section: string): string | undefined {
  return ROWS.find((row) => row.section === section && row.names.includes(name))?.state;
}

test("each row says what it is, and why or what shows it", () => {
  for (const { state, reason, line } of ROWS) {
    assert(STATES.has(state), line);
    assert.notEqual(reason, "", line);
  }
});

test("every method of the API is there", () => {
  for (const path of METHODS.keys()) {
    const state = stateOf(path.slice(1), "gRPC");
    assert(state !== undefined, path);
  }
});

/** What the shell would be offered as the next word. */
async function offered(main: Main, ...words: readonly string[]): Promise<string[]> {
  let text = "";
  const stdout = { isTTY: false, write: (chunk: unknown) => ((text += String(chunk)), true) };
  const io = { stdin: Readable.from([]), stdout, stderr: { ...stdout, write: () => true } };
  await main(["__complete", ...words, ""], {}, io as unknown as Parameters<Main>[2]);
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith(":"));
  return lines.map((line) => line.split("\t")[0]!);
}

for (const [program, main] of [
  ["quordctl", ctl],
  ["quordutl", utl],
] as const) {
  test(`every command of ${program} is there`, async () => {
    for (const name of await offered(main)) {
      if (name === "help") continue;
      const words = name === "completion" ? [] : await offered(main, name);
      const inner = words.filter((word) => !word.startsWith("-"));
      const commands = inner.length === 0 ? [name] : inner.map((sub) => `${name} ${sub}`);
      for (const command of commands) {
        assert(stateOf(command, program) === "done", `${program} ${command} is missing`);
      }
    }
  });
}

const escaped = (text: string) => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&");

/** All string literals in the sources, and a pattern for each template literal. */
function textsOf(folder: string): { literals: Set<string>; templates: RegExp[] } {
  const literals = new Set<string>();
  const templates: RegExp[] = [];
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".ts") || /\.test\.ts$|^proto\/gen/.test(name)) continue;
    const source = readFileSync(join(folder, name), "utf8").replaceAll(/" \+\s+"/g, "");
    for (const [, literal, template] of source.matchAll(/"((?:[^"\\\n]|\\.)*)"|`([^`]*)`/g)) {
      if (literal !== undefined) literals.add(literal);
      const fixed = template?.split(/\$\{[^}]*\}/) ?? [];
      if (fixed.join("").length < 12 || fixed.length === 1) continue;
      templates.push(new RegExp(`^${fixed.map(escaped).join(".+")}$`));
    }
  }
  return { literals, templates };
}

test("lines of the log that are said to be written are, and others are not", () => {
  const { literals, templates } = textsOf(join(ROOT, "src"));
  const isWritten = (text: string) =>
    literals.has(text) || templates.some((template) => template.test(text));
  const rows = ROWS.filter(({ section }) => section === "Log");
  assert(rows.length > 20);
  for (const { names, state } of rows) {
    for (const name of names) assert.equal(isWritten(name), state === "done", name);
  }
});
