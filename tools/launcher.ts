/** Settings that bin/quord defines. Snapshots and the executables of a release must use the same. */
import { readFileSync } from "node:fs";

/** The text of bin/quord. */
export const LAUNCHER: string = readFileSync(new URL("../bin/quord", import.meta.url), "utf8");

function words(variable: string): readonly string[] {
  const value = new RegExp(`^${variable}='([^']+)'`, "m").exec(LAUNCHER)?.[1];
  if (value === undefined) throw new Error(`bin/quord does not set ${variable}`);
  return value.split(/\s+/);
}

/** Node's flags for the server. */
export const SERVER_FLAGS: readonly string[] = words("_server_flags");

/** The flag that lifts V8's limit of the server's heap. A user's own must be able to override it. */
export const HEAP_FLAG: string = words("_heap_flag")[0]!;

/** Node's flags for building the snapshot of the tools, and for starting from it. */
export const SNAPSHOT_FLAGS: readonly string[] = words("_snapshot_flags");

/** Node's flags that keep its debugger closed where `--disable-sigusr1` cannot be used. */
export const NO_DEBUGGER_FLAGS: readonly string[] = words("_no_debugger");

/** Environment variables that Node must not see. */
export const HIDDEN_VARIABLES: readonly string[] = words("_hidden");
