/**
 * `node tools/system-programs.ts`: installs the programs of `test/lib/system-programs.ts` that are
 * missing. It needs root and apt, and changes the machine, so only CI calls it.
 */
import { findProgram, installPackages, SYSTEM_PROGRAMS } from "../test/lib/system-programs.ts";

const missing = Object.entries(SYSTEM_PROGRAMS)
  .filter(([program]) => findProgram(program) === undefined)
  .map(([, debianPackage]) => debianPackage);
if (missing.length > 0) installPackages(missing);
