/**
 * `npm run suite -- readme`: runs both READMEs and the recipes for users of ZooKeeper and Consul
 * from top to bottom, in a network namespace.
 *
 * It types each `sh` block, runs each `ts` block as `main.mjs`, and expects the lines of each `text`
 * block in the output. Only `npm ci` and `npm test` do nothing here, because `.ci/run` runs them.
 */
import { cpSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { skip } from "../../lib/cluster/command.ts";
import { freshDir, run } from "../../lib/processes.ts";
import { runtimeProgram } from "../../lib/clients/runtimes.ts";
import { type Block, blocksOf, hasNamespaces, quoted, runBlocks } from "./readme.ts";

/**
 * With job control, each background command has a process group, which `ctrl_c` interrupts as a
 * terminal does. The long timeouts let a busy machine finish an election.
 */
const PRELUDE = `
set -m
export ETCDCTL_COMMAND_TIMEOUT=60s ETCDCTL_DIAL_TIMEOUT=60s npm_config_update_notifier=false
trap '[ $? = 0 ] || tail -n 20 server.log' EXIT
npm() { case $1 in ci | test) ;; *) command npm "$@" ;; esac; }
ctrl_c() {
  kill -INT -- -$1
  while kill -0 -- -$1 2> /dev/null; do sleep 0.1; done
}
await_health() {
  until curl -fs localhost:2379/health > /dev/null; do kill -0 $server; sleep 0.1; done
}`;

/** Runs the command that `quord dev` suggests, in the state in which the README leaves the shell. */
const SUGGESTED_COMMAND = `eval "$(grep -- '--endpoints .* put greeting hello' "$log")"`;

const hasCurl = (await run("curl", ["--version"]).catch(() => undefined))?.code === 0;
if (!hasCurl || !(await hasNamespaces())) skip("needs curl, ip and namespaces");
// The commands get the shell of a user, without the settings of this `npm run`.
for (const name of Object.keys(process.env)) if (name.startsWith("npm_")) delete process.env[name];
// The user's own Node.js is the oldest one that the README allows.
process.env["PATH"] = `${dirname(runtimeProgram("node20"))}:${process.env["PATH"]}`;

await typePage("README.md");
await typePage("README.zh-CN.md");
await typePage("docs/guides/zookeeper-and-consul.md", [
  sh("PATH=$PWD/bin:$PATH"),
  sh("npm start\n"),
]);

/** Types a page in a new clone, after the blocks that it takes for granted. */
async function typePage(page: string, before: readonly Block[] = []): Promise<void> {
  const steps = [...before, ...blocksOf(join(ROOT, page))].flatMap(stepsOf);
  const output = await runBlocks(builtClone(), [sh(PRELUDE), ...steps, sh("ctrl_c $server")]);
  console.log(`${output}readme: the commands of ${page} work`);
}

/** What a reader does with a block, including the waits and the Ctrl-C that the prose asks for. */
function stepsOf(block: Block): Block[] {
  const { language, code } = block;
  if (language === "ts") {
    const printed = /console\.log\(.*\/\/ (.*)/.exec(code)?.[1] ?? "";
    return [
      sh(`printf %s ${quoted(code)} > main.mjs`),
      sh(`node main.mjs > printed; cat printed; test "$(cat printed)" = ${quoted(printed)}`),
    ];
  }
  if (language !== "sh") return [block];
  if (code.includes("npm start")) return [sh(`${startServer(code)}; await_health`)];
  if (code.includes("quordctl console"))
    return [sh(inBackground(code)), text("http://127.0.0.1:"), sh("ctrl_c $!")];
  if (code.includes("quord dev"))
    return [
      sh(`ctrl_c $server; ${startServer(code)}`),
      text("console: http://"),
      sh(SUGGESTED_COMMAND),
      text("OK"),
    ];
  return [block];
}

/** The server's log goes to a file of its own, so that its lines cannot satisfy a `text` block. */
function startServer(code: string): string {
  return `${inBackground(`exec 2>> server.log\n${code}`)} server=$!`;
}

function inBackground(code: string): string {
  return `{ ${code} } < /dev/null &`;
}

function sh(code: string): Block {
  return { language: "sh", code };
}

function text(code: string): Block {
  return { language: "text", code };
}

/** A folder that looks like a clone after `npm ci`, so that the commands leave the checkout clean. */
function builtClone(): string {
  const folder = freshDir();
  for (const name of ["package.json", "bin", "dist"])
    cpSync(join(ROOT, name), join(folder, name), { recursive: true, verbatimSymlinks: true });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  return folder;
}
