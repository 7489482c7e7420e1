/**
 * `npm run suite -- windows [--native] [--name PATTERN]`: packs the package, has npm for Windows
 * install it outside the checkout, and runs `scenario.ts` there under Wine. With `--native`, all of
 * it runs on this system: that is how the workflows check real Windows and macOS.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { ROOT } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { needWindowsNode } from "./wine.ts";

const TIMEOUT_MS = 30 * 60_000;
/** The names of users, and so their folders, have spaces and letters outside ASCII. */
const PROJECT = "Zoë's project";

interface Machine {
  /** The project's folder, as this process names it. */
  readonly project: string;
  /** Runs a script in that folder, and prints its output. Throws if it fails. */
  node(script: string, args: readonly string[], flags?: readonly string[]): void;
}

function native(): Machine {
  const project = join(freshDir(), PROJECT);
  const options = { cwd: project, stdio: "inherit", timeout: TIMEOUT_MS } as const;
  return {
    project,
    node: (script, args, flags = []) =>
      execFileSync(process.execPath, [...flags, script, ...args], options),
  };
}

function wine(): Machine {
  const [node, prefix] = [needWindowsNode(), freshDir()];
  const inWine = (path: string): string => `Z:${path.replaceAll("/", "\\")}`;
  const env = {
    PATH: process.env["PATH"],
    HOME: prefix,
    LANG: "C.UTF-8",
    WINEPREFIX: prefix,
    WINEPATH: inWine(dirname(node)),
    WINEDEBUG: "-all",
    // Otherwise Wine offers to download .NET and a browser.
    WINEDLLOVERRIDES: "mscoree,mshtml=",
  };
  // This ends the processes of this prefix only.
  process.prependListener("exit", () => spawnSync("wineserver", ["-k"], { env }));
  execFileSync("winecfg", ["-v", "win10"], { env, stdio: "ignore", timeout: TIMEOUT_MS });
  const project = join(prefix, "drive_c", PROJECT);
  return {
    project,
    node: (script, args, flags = []) => {
      // Node's streams cannot use a pipe of Linux under Wine.
      const log = join(prefix, "output");
      const fd = openSync(log, "w");
      const { status } = spawnSync("wine", [node, ...flags, inWine(script), ...args], {
        cwd: project,
        env,
        stdio: ["ignore", fd, fd],
        timeout: TIMEOUT_MS,
      });
      console.log(readFileSync(log, "utf8"));
      assert.equal(status, 0, `${script} has failed`);
    },
  };
}

const { values } = parseArgs({
  options: { native: { type: "boolean" }, name: { type: "string", default: "." } },
});
const npm = process.env["npm_execpath"] ?? assert.fail("start this with npm run suite");
const { project, node } = values.native ? native() : wine();
mkdirSync(project);
writeFileSync(join(project, "package.json"), "{}");
const pack = [npm, "pack", "--silent", "--ignore-scripts", "--pack-destination", project];
const tarball = execFileSync(process.execPath, pack, { cwd: ROOT, encoding: "utf8" }).trim();
node(npm, ["install", "--offline", "--no-audit", "--no-update-notifier", `./${tarball}`]);
await cp(join(ROOT, "node_modules/zod"), join(project, "node_modules/zod"), { recursive: true });
const scenario = fileURLToPath(new URL("./scenario.ts", import.meta.url));
node(scenario, [], ["--test-reporter=spec", `--test-name-pattern=${values.name}`]);
