/** `npm test` loads this file before each file of tests. */
import { enableCompileCache } from "node:module";
import fc from "fast-check";

// Each file of tests is a process, and would strip the types of the same sources again.
enableCompileCache();

// Properties are tried on the same cases each time, so that a test which fails fails again. Other
// cases: `QUORD_SEED=$RANDOM npm test`.
fc.configureGlobal({ seed: Number(process.env["QUORD_SEED"] ?? 1) });
