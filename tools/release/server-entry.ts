/**
 * The main script of the server's executable: runs the server's bundle with its code cache.
 *
 * The build first runs this script on a plain Node, beside the bundle. SIGTERM then writes the
 * cache, with the functions that the start and the first requests have called. A cache of all
 * functions would cost every server time and memory.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { getRawAsset, isSea } from "node:sea";
import { Script } from "node:vm";
import { settle } from "../../src/common/command-line/launched.ts";

function asset(name: string): Buffer {
  if (isSea()) return Buffer.from(getRawAsset(name) as ArrayBuffer);
  return readFileSync(join(__dirname, name));
}

settle(process.env);

const script = new Script(asset("quord.cjs").toString(), {
  filename: "quord.main.cjs",
  // The first line only opens a function. Without it, positions fit the bundle's source map.
  lineOffset: -1,
  cachedData: asset("quord.cache"),
});
if (!isSea()) {
  process.on("SIGTERM", () => {
    // The server's own handler of "exit" runs first, and restores the flags of V8.
    process.on("exit", () =>
      writeFileSync(join(__dirname, "quord.cache"), script.createCachedData()),
    );
    process.exit();
  });
}
script.runInThisContext()(require, __filename, __dirname);
