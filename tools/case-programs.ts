/**
 * `node tools/case-programs.ts`: installs the programs that the cases of CI need, if they are
 * missing, and prints their folders as a PATH. If one cannot be had, it prints "skipped" and fails.
 */
import { delimiter, dirname } from "node:path";
import { runtimeProgram } from "../test/lib/clients/runtimes.ts";
import { needKubeApiServer, needKubeControllerManager } from "../test/lib/conda.ts";
import { needHelm } from "../test/packaging/deploy/helm.ts";

const programs = [
  runtimeProgram("deno"),
  needHelm(),
  needKubeApiServer(),
  needKubeControllerManager(),
];
console.log([...new Set(programs.map(dirname))].join(delimiter));
