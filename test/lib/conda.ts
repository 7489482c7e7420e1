/** Programs from conda-forge, which micromamba installs into the interop cache at the first use. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { interopBin } from "./binaries.ts";
import { skip } from "./cluster/command.ts";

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
    // The standard output of the caller may be a result that a script reads.
    stdio: ["ignore", process.stderr, process.stderr],
  });
  return existsSync(path) ? path : undefined;
}

const KUBERNETES = { spec: "kubernetes-server=1.34.3", folder: "kubernetes" };

/** The path of kube-apiserver. Without it the command prints "skipped" and ends. */
export function needKubeApiServer(): string {
  return (
    process.env["KUBE_APISERVER"] ??
    condaProgram({ ...KUBERNETES, program: "kube-apiserver" }) ??
    skip("needs micromamba, or KUBE_APISERVER=PATH")
  );
}

/** The path of kube-controller-manager. Without it the command prints "skipped" and ends. */
export function needKubeControllerManager(): string {
  return (
    condaProgram({ ...KUBERNETES, program: "kube-controller-manager" }) ?? skip("needs micromamba")
  );
}

/** The path of a program such as kubelet. Without it the command prints "skipped" and ends. */
export function needKubeProgram(program: string): string {
  return condaProgram({ ...KUBERNETES, program }) ?? skip("needs micromamba");
}

/** The path of Traefik. Without it the command prints "skipped" and ends. */
export function needTraefik(): string {
  const traefik = { spec: "traefik=3.7.1", folder: "traefik", program: "traefik" };
  return condaProgram(traefik) ?? skip("needs micromamba");
}
