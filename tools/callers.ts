/**
 * Adds the source file and line to each call of the log: a stack trace would show only the bundle.
 * `logger.info(` becomes `at(logger, "serve/serve.ts:96").info(`.
 */
import { readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import type { Plugin } from "esbuild";
import { withSlashes } from "./paths.ts";

const SOURCES = withSlashes(join(import.meta.dirname, "../src"));

const CALL =
  /(?<![\w$.#?!)\]])((?:[\w$#]+[?!]?\.)*#?(?:logger|lines))(\.(?:debug|info|warn|error|fatal)|\[level\])\(/g;

/** Returns the source with its calls of the log marked. Its line numbers stay the same. */
export function markCallers(source: string, path: string, observe: string): string {
  const file = `${basename(dirname(path))}/${basename(path)}`;
  const marked = source
    .split("\n")
    .map((line, i) => line.replace(CALL, `logPlace($1, "${file}:${i + 1}")$2(`))
    .join("\n");
  return marked === source ? source : `import { at as logPlace } from "${observe}"; ${marked}`;
}

export const callers: Plugin = {
  name: "callers",
  setup(build) {
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const file = withSlashes(relative(SOURCES, path));
      if (file.startsWith("../")) return undefined;
      // observe/ implements the logger, so its calls only pass on the messages of other modules.
      if (file.startsWith("common/observe/")) return undefined;
      const source = readFileSync(path, "utf8");
      return {
        contents: markCallers(source, path, `${SOURCES}/common/observe/index.ts`),
        loader: "ts",
      };
    });
  },
};
