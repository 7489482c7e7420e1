/**
 * `npm run interop`: builds the real programs that tests compare quord with, from the Go modules in
 * `tools/interop/`, into a folder of the user's cache. Needs Go and its module proxy.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EXIT_SKIPPED, interopBin, peer, ROOT } from "../test/lib/binaries.ts";

const BUILD = ["build", "-buildvcs=false"];
const BUILD_TESTS = ["test", "-c", "-buildvcs=false"];
const SUITE = "go.etcd.io/etcd/tests/v3";

/** Each program, the folder of its Go module, and the arguments of `go` that build it. */
const PROGRAMS: readonly (readonly [program: string, module: string, args: readonly string[]])[] = [
  ["etcd", "etcd", [...BUILD, "go.etcd.io/etcd/server/v3"]],
  ["etcdctl", "etcd", [...BUILD, "go.etcd.io/etcd/etcdctl/v3"]],
  ["etcdutl", "etcd", [...BUILD, "go.etcd.io/etcd/etcdutl/v3"]],
  ["bbolt", "etcd", [...BUILD, "go.etcd.io/bbolt/cmd/bbolt"]],
  ["common.test", "etcd", [...BUILD_TESTS, "-tags", "e2e", `${SUITE}/common`]],
  ["e2e.test", "etcd", [...BUILD_TESTS, `${SUITE}/e2e`]],
  ["raft-stories", "etcd", [...BUILD_TESTS, "./stories"]],
  ["objects", "etcd", [...BUILD, "./objects"]],
  ["resolver", "etcd", [...BUILD, "./resolver"]],
  ["bursts", "etcd", [...BUILD, "./bursts"]],
  ["benchmark", "benchmark", [...BUILD, "go.etcd.io/etcd/v3/tools/benchmark"]],
  ["h2spec", "h2spec", [...BUILD, "github.com/summerwind/h2spec/cmd/h2spec"]],
  ["x509-chains", "chains", [...BUILD, "."]],
  ["etcd-3.6", "etcd-3.6", [...BUILD, "go.etcd.io/etcd/server/v3"]],
  ["etcd-3.5", "etcd-3.5", [...BUILD, "go.etcd.io/etcd/server/v3"]],
];

/**
 * Go modules whose files tests read. The file `<name>.path` in the cache names a module's folder.
 */
const FOLDERS = [
  ["fixtures", SUITE, "/fixtures"],
  ["raft", "go.etcd.io/raft/v3", ""],
] as const;

function buildAll(): void {
  mkdirSync(interopBin(), { recursive: true });
  for (const [program, module, args] of PROGRAMS) buildOnce(program, folderOf(module), args);
  for (const [name, module, folder] of FOLDERS) {
    const list = ["list", "-m", "-f", `{{.Dir}}${folder}`, module];
    const path = execFileSync("go", list, { cwd: folderOf("etcd") });
    writeFileSync(join(interopBin(), "..", `${name}.path`), path);
  }
}

function folderOf(module: string): string {
  return join(ROOT, "tools", "interop", module);
}

/** Builds a program, unless the files of its Go module are unchanged since its last build. */
function buildOnce(name: string, folder: string, [command, ...args]: readonly string[]): void {
  const hash = createHash("sha256").update(args.join(" "));
  const files = globSync("**/*.{mod,sum,go}", { cwd: folder }).toSorted();
  for (const file of files) hash.update(readFileSync(join(folder, file)));
  const digest = hash.digest("hex");
  const program = join(interopBin(), name);
  const note = `${program}.built-from`;
  if (existsSync(program) && existsSync(note) && readFileSync(note, "utf8") === digest) return;
  process.stdout.write(`interop: building ${name}\n`);
  const fresh = `${program}.new`;
  execFileSync("go", [command!, "-o", fresh, ...args], { cwd: folder, stdio: "inherit" });
  // A rename is safe while tests are running the old program.
  renameSync(fresh, program);
  writeFileSync(note, digest);
}

try {
  buildAll();
} catch (error) {
  process.stdout.write(`interop: ${(error as Error).message}\n`);
}
const missing = PROGRAMS.map(([program]) => program).filter((name) => peer(name) === undefined);
if (missing.length > 0) {
  process.stdout.write(`interop: skipped ${missing.join(", ")}: needs Go and its module proxy\n`);
  process.exit(EXIT_SKIPPED);
}
process.stdout.write(`interop: ${interopBin()}\n`);
