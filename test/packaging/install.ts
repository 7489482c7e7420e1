/**
 * `npm run suite -- install-check`: installs quord as users do, into empty prefixes: the last
 * commit from git, and a package of this checkout. Each must bring three commands that work
 * on the oldest accepted Node.js, and stay small. The machine's npm installs both, and so does
 * npm 12, which allows less by default. The command for git is that of the guide. On an older
 * Node.js, the commands and the libraries must name the version that they need.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../lib/binaries.ts";
import { runtimeProgram } from "../lib/clients/runtimes.ts";
import { freshDir, startMember } from "../lib/processes.ts";
import { needNpmProgram } from "./publish/programs.ts";

const TIMEOUT_MS = 900_000;
const INSTALLED_BYTES_MAX = 17_000_000;
const COMMANDS = { quord: "--version", quordctl: "version", quordutl: "version" };

const node = runtimeProgram("oldest-node");
const refusedNode = runtimeProgram("refused-node");

/** The environment of a user's shell, without the settings of this `npm run`. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !name.startsWith("npm_")),
);

function run(program: string, args: readonly string[]): string {
  return execFileSync(program, args, {
    cwd: ROOT,
    env,
    encoding: "utf8",
    timeout: TIMEOUT_MS,
    stdio: ["ignore", "pipe", "pipe"],
  });
}

/** A key survives `kill -9`, a snapshot and a restore. */
async function checkStore(bin: string): Promise<void> {
  const program = join(bin, "quord");
  const [snapshot, restored] = [join(freshDir(), "snapshot.db"), freshDir()];
  const first = await startMember("quord", { program });
  const { dir, ports, endpoint } = first;
  const ctl = (...args: string[]): string =>
    run(join(bin, "quordctl"), [`--endpoints=${endpoint}`, ...args]);
  ctl("put", "colour", "blue");
  await first.kill();

  const second = await startMember("quord", { program, ports, dir });
  ctl("snapshot", "save", snapshot);
  await second.stop();

  run(join(bin, "quordutl"), ["snapshot", "restore", snapshot, `--data-dir=${restored}`]);
  const third = await startMember("quord", { program, ports, dir: restored });
  assert.equal(ctl("get", "colour"), "colour\nblue\n");
  await third.stop();
}

function checkRefusals(prefix: string): void {
  const options = { cwd: join(prefix, "lib"), env: { ...env, QUORD_NODE: refusedNode } };
  const refuses = (name: string, program: string, ...args: string[]): void => {
    const { status, stderr } = spawnSync(program, args, { ...options, timeout: TIMEOUT_MS });
    const text = `${name} needs Node.js 26 or newer, but ${refusedNode} is v20.16.0\n`;
    assert.ok(status === 1 && stderr.includes(text), `${name} ends with ${status}: ${stderr}`);
  };
  for (const name of Object.keys(COMMANDS)) refuses(name, join(prefix, "bin", name), "--version");
  for (const name of ["quord/client", "quord/testing"])
    for (const load of ["require", "import"])
      refuses(name, refusedNode, "-e", `${load}("${name}")`);
}

async function check(from: string, install: string): Promise<void> {
  const prefix = freshDir();
  run("sh", ["-c", `exec ${install} --loglevel=error --prefix "$0"`, prefix]);
  // A prefix has its Node.js beside the commands, where they find it whatever the PATH is.
  symlinkSync(node, join(prefix, "bin/node"));
  assert.match(run(join(prefix, "bin/quord"), ["--version"]), /26\.0\.0/);
  for (const [command, flag] of Object.entries(COMMANDS)) {
    const [first = ""] = run(join(prefix, "bin", command), [flag]).split("\n");
    if (!/version: \d/i.test(first)) throw new Error(`${command} says ${JSON.stringify(first)}`);
    const build = run(join(prefix, "bin", command), ["--version"]);
    if (!/^Git SHA: [\da-f]{12}/m.test(build)) throw new Error(`${command} names no commit`);
  }
  await checkStore(join(prefix, "bin"));
  checkRefusals(prefix);
  const bytes = 1024 * Number.parseInt(run("du", ["-sk", prefix]), 10);
  assert.ok(bytes <= INSTALLED_BYTES_MAX, `after its first use, the package takes ${bytes} bytes`);
  console.log(`ok  from ${from}, ${(bytes / 1e6).toFixed(1)} MB`);
}

const packed = freshDir();
run("npm", ["pack", "--ignore-scripts", "--pack-destination", packed]);
const guide = readFileSync(join(ROOT, "docs/guides/install.md"), "utf8");
const fromGit = /`(npm install -g [^`]*git\+file[^`]*)`/.exec(guide)![1]!;
// As on Windows, git would give the launcher carriage returns.
env["GIT_CONFIG_PARAMETERS"] = "'core.autocrlf=true'";
for (const path of [env["PATH"], `${dirname(needNpmProgram("npm"))}:${env["PATH"]}`]) {
  env["PATH"] = path;
  const npm = `npm ${run("npm", ["--version"]).trim()}`;
  await check(`a package, with ${npm}`, `npm install -g '${packed}'/quord-*.tgz`);
  await check(`git, with ${npm}`, fromGit);
}
