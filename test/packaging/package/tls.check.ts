/**
 * `tls.check.ts FOLDER NODE [STEP FIRST]`: the package that FOLDER has installed, on the given
 * Node.js, with every STEPth kind of TLS from the index FIRST on.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { everyNth } from "../../lib/cluster/sample.ts";
import { testConsole } from "../shipped/console.ts";
import { KINDS } from "../shipped/kinds.ts";
import { testTls } from "../shipped/tls.ts";

const [folder = "", node = "", step = "1", first = "0"] = process.argv.slice(2);
const installation = {
  name: `the package on Node.js ${execFileSync(node, ["--version"], { encoding: "utf8" }).trim()}`,
  bin: join(folder, "node_modules/.bin"),
  library: { node, program: join(folder, "put.mjs") },
};
testTls(installation, everyNth(KINDS, Number(step), Number(first)));
testConsole(installation);
