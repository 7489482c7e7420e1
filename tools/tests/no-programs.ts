/** Loaded in each process of unit tests, which then fails if it tries to start a program. */
import childProcess from "node:child_process";
import { syncBuiltinESMExports } from "node:module";

const STARTERS = [
  "exec",
  "execFile",
  "execFileSync",
  "execSync",
  "fork",
  "spawn",
  "spawnSync",
] as const;

function refuse(program: string): never {
  const message =
    `${process.argv[1]} is a unit test, and may not start ${program}. ` +
    'Do without the program, or add the line "// Integration test: REASON".';
  // The code under test may catch the error, so the process fails as well.
  console.error(message);
  process.exitCode = 1;
  throw new Error(message);
}

for (const name of STARTERS) Object.assign(childProcess, { [name]: refuse });
syncBuiltinESMExports();
