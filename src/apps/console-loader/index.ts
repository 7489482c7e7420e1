/**
 * Finds the console's bundle and its page at run time, so that the bundles of the commands contain
 * neither: in `dist/`, or among the assets of a release's executable.
 */
export type { RunningConsole } from "../console/index.ts";
export { startConsole } from "./start.ts";
