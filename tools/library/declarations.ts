/**
 * The public types of `quord/client` and `quord/testing`. The compiler writes a declaration file for
 * each source; this file picks the statements that an entry point exports, and the types that these
 * name.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

export const ROOT = join(import.meta.dirname, "../..");

/** The module that implements each export of the package. */
export const LIBRARIES = { client: "client/sdk", testing: "server/embedded" } as const;

export interface Declaration {
  readonly name: string;
  /** The docstring with its delimiters and a line break, or an empty text. */
  readonly comment: string;
  /** The statement without `export` and `declare`. */
  readonly code: string;
  /** False for a type that only other declarations name. */
  readonly isExported: boolean;
}

/** The compiler begins each statement in the first column, and indents its further lines. */
const STATEMENT =
  /^(\/\*\*(?:(?!\*\/)[^])*\*\/\n)?(?:export )?(?:declare )?((?:abstract class|class|const|function|interface|type) (\w+).*(?:\n[ })\]].*)*)/gm;
const IMPORT = /^(?:import|export) (?:type )?\{(.*)\} from "(.*)\.ts";/gm;
const EXPORT = /^export (?:(?:type )?\{(.*)\}|(?:declare )?(?:abstract )?\w+ (\w+))/gm;

/** The declarations of each library, by its name. */
export async function publicDeclarations(): Promise<Map<string, Declaration[]>> {
  const out = mkdtempSync(join(tmpdir(), "quord-types-"));
  try {
    const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
    await promisify(execFile)(process.execPath, [tsc, "-p", import.meta.dirname, "--outDir", out]);
    const read = (module: string): string => readFileSync(join(out, `${module}.d.ts`), "utf8");
    return new Map(
      Object.entries(LIBRARIES).map(([name, module]) => [name, collect(`${module}/index`, read)]),
    );
  } finally {
    rmSync(out, { recursive: true });
  }
}

/**
 * The exports of the file `entryPoint` in their order, and then the types that they name. `read`
 * returns the declaration file of a module. Throws if the declarations cannot stand in one file.
 */
export function collect(entryPoint: string, read: (module: string) => string): Declaration[] {
  const exported = [...read(entryPoint).matchAll(EXPORT)].flatMap(([, list, one]) =>
    namesIn(list ?? one!),
  );
  const wanted = exported.map((name) => ({ name, user: entryPoint }));
  const homes = new Map<string, string>();
  const found: Declaration[] = [];
  for (const { name, user } of wanted) {
    const home = homeOf(name, user, read);
    if (home === undefined || homes.get(name) === home) continue;
    if (homes.has(name)) throw new Error(`${homes.get(name)} and ${home} both publish ${name}`);
    homes.set(name, home);
    for (const [, comment = "", code = ""] of statementsOf(name, read(home))) {
      if (code.includes("import(")) throw new Error(`${name} in ${home} needs a type annotation`);
      found.push({ name, comment, code, isExported: exported.includes(name) });
      const types = code.replace(/\/\*[^]*?\*\//g, "").match(/\b[A-Z]\w*/g) ?? [];
      wanted.push(...types.map((type) => ({ name: type, user: home })));
    }
  }
  const missing = exported.find((name) => !homes.has(name));
  if (missing !== undefined) throw new Error(`${entryPoint}: found no declaration of "${missing}"`);
  return found;
}

/** The module that declares a name which `module` uses; undefined for a global name. */
function homeOf(
  name: string,
  module: string,
  read: (module: string) => string,
): string | undefined {
  const text = read(module);
  if (statementsOf(name, text).length > 0) return module;
  const from = [...text.matchAll(IMPORT)].find(([, list]) => namesIn(list!).includes(name))?.[2];
  return from && homeOf(name, join(dirname(module), from), read);
}

/** An overloaded function has several statements. */
function statementsOf(name: string, text: string): RegExpExecArray[] {
  return [...text.matchAll(STATEMENT)].filter((match) => match[3] === name);
}

function namesIn(list: string): string[] {
  return list
    .split(",")
    .map((name) => name.trim().replace(/^type /, ""))
    .filter(Boolean);
}
