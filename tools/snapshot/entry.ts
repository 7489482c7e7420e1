/**
 * The script from which Node builds the start-up snapshot of quordctl and quordutl. It runs the
 * most frequent commands once, against the member at QUORD_WARM_UP, so that the snapshot has their
 * modules loaded and their functions compiled.
 *
 * Every later run inherits the module-level state of these commands. Their modules must therefore
 * not keep the environment, the time or random numbers, and must load node:tls and node:http only
 * on use: Node cannot put those two into a snapshot.
 */
import { basename } from "node:path";
// `settle` would load this module in every run.
import "node:sea";
// Each look-up of a name would load this one.
import "node:dns";
import { startupSnapshot } from "node:v8";
import { rawArgs } from "../../src/common/command-line/index.ts";
import { processIo, runMain } from "../../src/common/command-line/io.ts";
import { settle } from "../../src/common/command-line/launched.ts";
import { main as ctl } from "../../src/commands/quordctl/main.ts";
import { after } from "../../src/common/timers/index.ts";
import { main as utl } from "../../src/commands/quordutl/main.ts";
import { warmUpCertificates } from "./certificates.ts";

const WARM_UP: readonly string[] = [
  "version",
  "put key value",
  "get key",
  "get key --prefix --write-out json",
  "del key",
  "endpoint health",
  "endpoint status",
  "member list",
  "user add name --no-password",
  "user delete name",
];

async function warmUp(endpoint: string): Promise<void> {
  // This comes first, because V8 keeps the text that a regular expression has matched last.
  warmUpCertificates();
  for (const line of WARM_UP) {
    const argv = ["--endpoints", endpoint, "--dial-timeout=1m", "--command-timeout=1m"];
    const status = await ctl([...argv, ...line.split(" ")], {}, processIo());
    if (status !== 0) throw new Error(`quordctl ${line} ended with status ${status}`);
  }
  resetTimers();
}

/**
 * Node remembers the time for which it has set libuv's timer, and does not set it for later times.
 * A snapshot keeps that memory but not libuv's timer, so timeouts would never fire. A timer that
 * fires while no other is left clears the memory.
 */
function resetTimers(): void {
  after(0, () => {});
}

function start(): void {
  settle(process.env, { isTool: true });
  // The launcher passes the command's name. In a single executable, this argument is the path by
  // which it was called.
  const [, command = "", ...argv] = process.argv;
  void runMain(basename(command).includes("utl") ? utl : ctl, rawArgs(argv));
}

if (startupSnapshot.isBuildingSnapshot()) {
  startupSnapshot.setDeserializeMainFunction(start);
  void warmUp(process.env["QUORD_WARM_UP"]!);
} else {
  // The release for macOS runs this script without a snapshot.
  start();
}
