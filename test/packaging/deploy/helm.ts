/** helm, and the chart as helm renders it. */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { ROOT } from "../../lib/binaries.ts";
import { skip } from "../../lib/cluster/command.ts";
import { condaProgram } from "../../lib/conda.ts";
import { extractCommit } from "../../lib/earlier-quord.ts";
import { freshDir } from "../../lib/processes.ts";

export const CHART = join(ROOT, "deploy/helm/quord");
const HOME = freshDir();

/** What all objects of Kubernetes have. A caller states the further fields that it reads. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
}

/** The path of helm, which is installed at the first use. Without it the command is skipped. */
export function needHelm(): string {
  const spec = "kubernetes-helm=4.2.0";
  return condaProgram({ spec, folder: "helm-4.2.0", program: "helm" }) ?? skip("needs micromamba");
}

/**
 * Runs helm and returns its output; `values` is its standard input. Throws with helm's message if
 * it fails. helm has an empty home, so the only cluster that it knows is that of `kubeconfig`.
 * `driver` is the kind of object in which helm keeps its records.
 */
export function helm(
  words: readonly string[],
  values?: object,
  kubeconfig = "/dev/null",
  driver = "secret",
): string {
  return execFileSync(needHelm(), values ? [...words, "--values=-"] : words, {
    input: JSON.stringify(values),
    env: { HOME, KUBECONFIG: kubeconfig, HELM_DRIVER: driver, GOGC: process.env["GOGC"] },
    encoding: "utf8",
    stdio: "pipe",
    timeout: 120_000,
  });
}

/** Installs a post-renderer that runs a script of sed, and returns the flag that selects it. */
export function postRenderer(script: string): string {
  const folder = join(HOME, ".local/share/helm/plugins/sed");
  const plugin = {
    apiVersion: "v1",
    type: "postrenderer/v1",
    name: "sed",
    version: "1.0.0",
    runtime: "subprocess",
    runtimeConfig: { platformCommand: [{ command: "/bin/sed", args: ["-E", script] }] },
  };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "plugin.yaml"), JSON.stringify(plugin));
  return "--post-renderer=sed";
}

/** The path of a temporary copy of a commit's chart. Without that commit the command is skipped. */
export function chartOf(commit: string): string {
  const folder = freshDir();
  extractCommit(commit, folder);
  return join(folder, "deploy/helm/quord");
}

/** The objects of a release. helm sees no cluster, so the values must name a source of certificates. */
export function render(values: object, release = "store", namespace = "default"): Manifest[] {
  const text = helm(["template", release, CHART, `--namespace=${namespace}`], values);
  return parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
}
