/** Turns the blocks of quord's README into what its reader types and waits for. */
import { type Block, quoted } from "./readme.ts";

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

/** The steps for `runBlocks`. One of the blocks must start a server, which the last step ends. */
export function typed(blocks: readonly Block[]): Block[] {
  return [sh(PRELUDE), ...blocks.flatMap(stepsOf), sh("ctrl_c $server")];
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

export function sh(code: string): Block {
  return { language: "sh", code };
}

export function text(code: string): Block {
  return { language: "text", code };
}
