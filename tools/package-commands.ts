/**
 * Generates the files that `bin` in package.json names. Each is the launcher bin/quord with another
 * first line, which lets it start on every system without an install script. That line has four
 * readers, and tools/package.md says why the usual lines do not do:
 *
 * - Linux reads only the first 256 bytes, and macOS stops at a `#`. Both see `#!/bin/sh`.
 * - The shell takes the whole line for a comment.
 * - Node.js, on which Yarn starts every command, ends the line at the carriage return. It runs the
 *   statement after it, and takes the launcher for a comment.
 * - On Windows, npm finds no interpreter in a line with a carriage return. Its shim then calls the
 *   file by name, and Windows chooses the `.cmd` file of that name.
 */
import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LAUNCHER } from "./launcher.ts";

/** `BINPRM_BUF_SIZE` of Linux. macOS needs the end of the line within 512 bytes. */
const SHEBANG_BYTES_MAX = 256;
/** cmd.exe would prefer a `node` in the working folder. from-node.cjs removes the variable again. */
const ONLY_THE_PATH =
  "@setlocal\r\n@if not defined NoDefaultCurrentDirectoryInExePath " +
  "set NoDefaultCurrentDirectoryInExePath=quord\r\n";

export function writePackageCommands(dist: string): void {
  assert(!LAUNCHER.includes("*/"), "bin/quord must fit into a comment of JavaScript");
  const shebang = "#!/bin/sh".padEnd(SHEBANG_BYTES_MAX);
  for (const name of ["quord", "quordctl", "quordutl"]) {
    const forNode = `require("./from-node.cjs")("${name}");`;
    writeFileSync(join(dist, name), `${shebang}#\r${forNode} /*\n${LAUNCHER}# */\n`, {
      mode: 0o755,
    });
    writeFileSync(join(dist, `${name}.cmd`), `${ONLY_THE_PATH}@node "%~dp0${name}" %*\r\n`);
  }
  copyFileSync(join(import.meta.dirname, "from-node.cjs"), join(dist, "from-node.cjs"));
  // Node.js would take a file without an extension for an ES module.
  writeFileSync(join(dist, "package.json"), '{ "type": "commonjs" }\n');
}
