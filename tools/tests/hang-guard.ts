/**
 * Loaded in each process of tests, which it kills if a file hangs. Node's `--test-timeout` would
 * leave the loop of a test running.
 */
import { isMainThread } from "node:worker_threads";

const FILE_MINUTES_MAX = 10;

let file = process.argv[1];
let minutes = 0;

function check(): void {
  // `runFiles` puts the name of each file into this argument.
  minutes = process.argv[1] === file ? minutes + 1 : 0;
  file = process.argv[1];
  if (minutes < FILE_MINUTES_MAX) return;
  console.error(`${file} has not ended within ${FILE_MINUTES_MAX} minutes`);
  process.kill(process.pid, "SIGKILL");
}

// A thread inherits this import, and may outlive its file.
if (isMainThread) setInterval(check, 60_000).unref();
