/**
 * `node tools/tidy.ts`: the house rules that neither the compiler nor the linter knows. Part of
 * `npm run check` and of the tests.
 */
import { join } from "node:path";
import { checkEntryPoint } from "./tidy/entry-points.ts";
import { checkImports } from "./tidy/imports.ts";
import { checkLines } from "./tidy/lines.ts";
import { SIZE_EXCEPTIONS, type SizeExceptions } from "./tidy/size-exceptions.ts";
import { checkSizes } from "./tidy/sizes.ts";
import { readSources } from "./tidy/sources.ts";
import { unusedFiles, unusedNames } from "./tidy/unused.ts";
import { checkPlatform, checkWords } from "./tidy/words.ts";

/** All problems of a checkout, each as "file:line: problem". */
export function tidy(root: string, exceptions: SizeExceptions = SIZE_EXCEPTIONS): string[] {
  const sources = readSources(root);
  return [
    ...sources.flatMap((source) => [
      ...checkImports(source),
      ...checkEntryPoint(source),
      ...checkWords(source),
      ...checkPlatform(source),
      ...checkLines(source),
    ]),
    ...checkSizes(sources, exceptions),
    ...unusedFiles(sources),
    ...unusedNames(sources),
  ];
}

if (import.meta.main) {
  const problems = tidy(join(import.meta.dirname, ".."));
  for (const problem of problems) process.stderr.write(`${problem}\n`);
  process.exit(problems.length === 0 ? 0 : 1);
}
