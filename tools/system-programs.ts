/**
 * `node tools/system-programs.ts`: installs the programs of `test/lib/system-programs.ts` that are
 * missing. It needs root and apt, and changes the machine, so only CI calls it.
 */
import { execFileSync } from "node:child_process";
import { EXIT_SKIPPED } from "../test/lib/binaries.ts";
import { findProgram, SYSTEM_PROGRAMS } from "../test/lib/system-programs.ts";

/** The checks start their own servers. These variables keep the packages from starting theirs. */
const QUIET = { DEBIAN_FRONTEND: "noninteractive", RUNLEVEL: "1", SYSTEMD_OFFLINE: "1" };

function apt(...words: string[]): void {
  const env = { ...process.env, ...QUIET };
  execFileSync("apt-get", ["-qq", ...words], { env, stdio: ["ignore", "ignore", "inherit"] });
}

const missing = Object.entries(SYSTEM_PROGRAMS)
  .filter(([program]) => findProgram(program) === undefined)
  .map(([, debianPackage]) => debianPackage);
if (missing.length > 0) {
  if (process.getuid?.() !== 0 || findProgram("apt-get") === undefined) {
    console.log(`skipped: installing ${missing.join(", ")} needs root and apt`);
    process.exit(EXIT_SKIPPED);
  }
  console.log(`installing ${missing.join(", ")}`);
  apt("update");
  apt("install", "--yes", "--no-install-recommends", ...missing);
}
