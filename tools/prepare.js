/**
 * Makes `dist/` when npm has installed a checkout, or when npm installs quord from git. This file
 * is JavaScript, because the Node.js that runs it may be too old for TypeScript.
 */
import { execFileSync, execSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";

const { env } = process;

// npm 10 runs this script for `npm pack --ignore-scripts`, too. Tests pack while others run dist/.
if (env.npm_command === "pack" && env.npm_config_ignore_scripts === "true") process.exit(0);

// To build a package from git, npm first installs a clone of the repository. `npm install -g`
// treats this clone as a global package, too: npm leaves out the development dependencies, and puts
// a link to the clone where the package belongs, although npm soon deletes the clone.
if (env._PACOTE_NO_PREPARE_ && env.npm_config_global === "true") {
  const lib = process.platform === "win32" ? "" : "lib";
  const place = join(env.npm_config_global_prefix, lib, "node_modules/quord");
  rmSync(place, { force: true });
  mkdirSync(place);
}
if (!existsSync("node_modules/esbuild")) {
  const flags = ["--global=false", "--include=dev", "--ignore-scripts", "--prefer-offline"];
  execFileSync(process.execPath, [env.npm_execpath, "ci", ...flags], { stdio: "inherit" });
}
execSync("node tools/build.ts", { stdio: "inherit" });
