/** `tls.check.ts FOLDER NODE`: the package that FOLDER has installed, on the given Node.js. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { testConsole } from "../shipped/console.ts";
import { testTls } from "../shipped/tls.ts";

const [folder = "", node = ""] = process.argv.slice(2);
const installation = {
  name: `the package on Node.js ${execFileSync(node, ["--version"], { encoding: "utf8" }).trim()}`,
  bin: join(folder, "node_modules/.bin"),
  library: { node, program: join(folder, "put.mjs") },
};
testTls(installation);
testConsole(installation);
