/**
 * The tests of `long-files.ts`.
 *
 *   npm run suite -- long-tests [--name PATTERN]
 */
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { LONG_FILES } from "./long-files.ts";

process.argv.push(...Array.from(LONG_FILES, (file) => join(ROOT, file)));
await import("./main.ts");
