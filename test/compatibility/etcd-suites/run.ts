/** Runs the test suites that etcd publishes (`go.etcd.io/etcd/tests/v3`) on a program's commands. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { interopBin, type Kind, moduleFolder, ROOT } from "../../lib/binaries.ts";
import { dropDir, endWithUs, freshDir } from "../../lib/processes.ts";

export interface SuiteRun {
  /** Path of the compiled suite. */
  readonly suite: string;
  /** A folder from `folderOf`. */
  readonly programs: string;
  /** Path of the server that the suite takes for the release before. */
  readonly lastRelease: string;
  /** Go's regular expression for the names of the tests. */
  readonly only: string;
  readonly timeoutMs: number;
}

/** A folder that holds a program and its tools under etcd's names. */
export function folderOf(kind: Kind): string {
  if (kind === "etcd") return interopBin();
  const dir = freshDir();
  const { status, stderr } = spawnSync(join(ROOT, "bin", "quord"), ["shims", dir]);
  if (status !== 0) throw new Error(`quord shims: ${stderr}`);
  return dir;
}

/**
 * Runs tests in namespaces of their own, because their ports are fixed and a test that fails may
 * leave servers behind. Resolves with the exit status and the output of `go test -v`.
 */
export async function runSuite(run: SuiteRun): Promise<{ code: number; output: string }> {
  const fixtures = moduleFolder("fixtures")!;
  // The suites look for two files of etcd's checkout by relative paths.
  const checkout = freshDir();
  const cwd = join(checkout, "tests", "suite");
  mkdirSync(cwd, { recursive: true });
  symlinkSync(fixtures, join(cwd, "../fixtures"));
  writeFileSync(join(checkout, "etcd.conf.yml.sample"), "name: default\n");
  const args = [
    ["--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"],
    ["sh", "-c", 'ip link set lo up && "$@" 2>&1', "sh", run.suite],
    ["-bin-dir", run.programs, "-bin-last-release", run.lastRelease, "-cert-dir", fixtures],
    ["-test.v", "-test.timeout", `${run.timeoutMs}ms`, "-test.run", run.only],
  ].flat();
  const child = spawn("unshare", args, { cwd, stdio: ["ignore", "pipe", "inherit"] });
  endWithUs(child);
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "close")]);
  dropDir(checkout);
  return { code: code ?? 1, output };
}
