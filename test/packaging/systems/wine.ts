/** Wine, and a Node.js for Windows. Only two long checks need them, so they come at the first use. */
import { runtimeProgram } from "../../lib/clients/runtimes.ts";
import { skip } from "../../lib/cluster/command.ts";
import { findProgram, installPackages } from "../../lib/system-programs.ts";

/** Installs what is missing, and returns the path of node.exe. Skips the check if it cannot. */
export function needWindowsNode(): string {
  if (process.arch !== "x64") skip("Wine needs an x64 processor");
  if (findProgram("wine") === undefined) installPackages(["wine", "wine64"]);
  return runtimeProgram("windows-node");
}
