import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { withSlashes } from "../paths.ts";
import { TEST_FILE } from "../test-files.ts";
import { type Module, moduleOf } from "./modules.ts";

export interface Import {
  /** Path of the imported file from the root of the checkout. */
  readonly target: string;
  readonly isTypeOnly: boolean;
  readonly line: number;
}

/** A TypeScript file of the checkout. */
export interface Source {
  /** From the root of the checkout. */
  readonly path: string;
  readonly text: string;
  readonly lines: readonly string[];
  /** The module that the file belongs to; nothing for files outside `src/`. */
  readonly module: Module | undefined;
  /** Whether only tests use this file. */
  readonly isTest: boolean;
  readonly imports: readonly Import[];
}

/** A problem, and where it is. */
export function at({ path }: Source, line: number, problem: string): string {
  return `${path}:${line}: ${problem}`;
}

/** Imports, exports from another file, `import()`, and files that are started as a thread. */
const IMPORTS: readonly RegExp[] = [
  /^(?:import|export)(?<type> type)?\b[^;"]*?"(?<file>\.[^"]+\.tsx?)"/gm,
  /(?<type>\btypeof )?\bimport\("(?<file>\.[^"]+)"\)/g,
  /\bnew URL\("(?<file>\.[^"]+\.ts)"/g,
];

/** All sources of the checkout but the generated ones. */
export function readSources(root: string): Source[] {
  return globSync("{src,test,tools,bench}/**/*.{ts,tsx}", { cwd: root })
    .map(withSlashes)
    .filter((path) => !path.includes("/gen/"))
    .sort()
    .map((path) => parseSource(path, readFileSync(join(root, path), "utf8")));
}

function parseSource(path: string, text: string): Source {
  const module = moduleOf(path);
  const isTest = !path.startsWith("src/") || TEST_FILE.test(path);
  return { path, text, lines: text.split("\n"), module, isTest, imports: importsOf(path, text) };
}

function importsOf(path: string, text: string): Import[] {
  return IMPORTS.flatMap((form) =>
    [...text.matchAll(form)].map(({ index, groups }) => ({
      target: withSlashes(join(dirname(path), groups!["file"]!)),
      isTypeOnly: groups!["type"] !== undefined,
      line: text.slice(0, index).split("\n").length,
    })),
  );
}
