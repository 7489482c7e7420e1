/**
 * What people do with etcd, as scripts in ../shared/cases. Each folder there is a set, and `.` is
 * the folder itself. Many cases have time limits, so a whole set needs a calm machine.
 *
 *   npm run suite -- cases [SET...]
 *   npm run suite -- cases --sample     fixed cases that measure no time
 */
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { runLong } from "../../test/clients/applications/java.ts";
import { needPeer, ROOT } from "../../test/lib/binaries.ts";
import { runtimeProgram } from "../../test/lib/clients/runtimes.ts";
import { runCommand, say, skip } from "../../test/lib/cluster/command.ts";
import { needKubeApiServer, needKubeControllerManager } from "../../test/lib/conda.ts";
import { freshDir } from "../../test/lib/processes.ts";
import { needHelm } from "../../test/packaging/deploy/helm.ts";
import { needWindowsNode } from "../../test/packaging/systems/wine.ts";

const FOLDER = join(ROOT, "../shared/cases");

/** The names of cases, by their set. */
const SAMPLE: Readonly<Record<string, readonly string[]>> = {
  ".": ["completion-name"],
  agent: ["imported-list-in-template"],
  applications: ["profiles-of-properties-are-merged"],
  backup: ["guide-and-package-directory"],
  certificates: ["two-revocation-lists"],
  client: ["delete-prefix-with-bound"],
  console: ["seconds-since-1970"],
  damage: ["flipped-bit-is-served"],
  guarantees: ["etcd-breaks-after-moving-back"],
  harm: ["half-the-quota-is-refused"],
  limits: ["deleted-keys-free-no-space"],
  machines: ["yaml-null-becomes-a-tilde"],
  members: ["jwt-key-label"],
  moving: ["kubeadm-flags"],
  people: ["folder-marker-stops-the-program"],
  regressions: ["root-password-in-the-log"],
  release: ["keys-only-hides-the-lease"],
  requests: ["password-in-latin1"],
  sites: ["mirror-restart-misses-deletes"],
  tenants: ["schema-of-draft-7"],
};

/** Installs the programs that whole sets need, if they are missing, and puts them on the PATH. */
function providePrograms(): void {
  const programs = [
    runtimeProgram("deno"),
    needHelm(),
    needKubeApiServer(),
    needKubeControllerManager(),
  ];
  process.env["PATH"] = [...programs.map(dirname), process.env["PATH"]].join(delimiter);
}

/** Some cases build Spring's example offline, so Maven must have its libraries. */
async function provideMavenLibraries(): Promise<void> {
  const folder = freshDir();
  cpSync(join(ROOT, "examples/spring-boot"), folder, { recursive: true });
  await runLong("mvn", ["--quiet", `--file=${folder}`, "package"]);
}

/** Runs the named cases of a set, or all of them, and returns the problems. */
function runSet(set: string, names: readonly string[] = []): string[] {
  const args = [join(ROOT, "bin"), dirname(needPeer("etcd")), ...names];
  const { status, stdout, error } = spawnSync(join(FOLDER, "run"), args, {
    env: { ...process.env, SET: set },
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
  });
  if (error !== undefined) throw error;
  const result = `${set}: ${stdout.trim()}`;
  say(result);
  // The script also succeeds if no case has the given name.
  return status === 0 && !stdout.startsWith("0 of 0") ? [] : [result];
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { sample: { type: "boolean", default: false } },
});
if (!existsSync(FOLDER)) skip("the cases are not in ../shared/cases");

await runCommand("cases", async () => {
  if (values.sample) return Object.entries(SAMPLE).flatMap(([set, names]) => runSet(set, names));
  providePrograms();
  const all = new Set(globSync(["*.sh", "*/*.sh"], { cwd: FOLDER }).map(dirname).sort());
  const sets = positionals.length > 0 ? positionals : [...all];
  if (sets.includes("package")) process.env["WINDOWS_NODE"] ??= needWindowsNode();
  if (sets.includes("settings")) await provideMavenLibraries();
  return sets.flatMap((set) => runSet(set));
});
