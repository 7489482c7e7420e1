/** Programs from conda-forge, which micromamba installs into the interop cache at the first use. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { interopBin } from "./binaries.ts";

export interface CondaProgram {
  /** The package and its version: `consul=1.7.3`. */
  readonly spec: string;
  readonly folder: string;
  readonly program: string;
}

/** The path of a program; undefined if it cannot be installed. */
export function condaProgram({ spec, folder, program }: CondaProgram): string | undefined {
  const prefix = join(interopBin(), "..", folder);
  const path = join(prefix, "bin", program);
  if (existsSync(path)) return path;
  spawnSync("micromamba", ["create", "-qy", "-p", prefix, "-c", "conda-forge", spec], {
    stdio: "inherit",
  });
  return existsSync(path) ? path : undefined;
}
