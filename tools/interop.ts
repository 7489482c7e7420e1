/**
 * `npm run interop`: builds the real programs that tests compare quord with, from the Go modules in
 * `tools/interop/`, into a folder of the user's cache. Needs Go and its module proxy.
 * `npm run interop -- NAME...` builds only the programs whose names begin so. Those of `ON_DEMAND`
 * are built only in this way.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EXIT_SKIPPED, interopBin, peer, ROOT } from "../test/lib/binaries.ts";
import { type Adaptation, adaptTests, SUITE } from "./interop/adapted-tests.ts";
import { INTEGRATION, INTEGRATION_PACKAGES } from "./interop/integration/adaptation.ts";

const BUILD = ["build", "-buildvcs=false"];
const BUILD_TESTS = ["test", "-c", "-buildvcs=false"];
/** For a large program whose speed no check measures: no inlining, and nothing for debuggers. */
const QUICKLY = ["-gcflags=all=-l -dwarf=false", "-ldflags=-w"];
const ROBUSTNESS: Adaptation = {
  added: "robustness",
  edits: [
    // etcd's reader of WALs panics at an entry that its own traffic never makes, and quord lists
    // the alarms before it removes a leader.
    {
      file: "robustness/report/wal.go",
      find: /raftReq\.DowngradeInfoSet != nil/,
      replace: "$&, listsAlarms(raftReq.Alarm)",
    },
    // Another request's delete of the same key does not show that a failed transaction was stored.
    // See "The search for an order" in test/reliability/robustness/README.md.
    {
      file: "robustness/validate/patch_history.go",
      find: /delArgs\[kv\]\s+if !ok/,
      replace: "$& || arg.clientCount != 1",
    },
  ],
};

/** A program, the folder of its Go module, and the arguments of `go` that build it. */
type Program = readonly [name: string, module: string, args: readonly string[], tests?: Adaptation];

const PROGRAMS: readonly Program[] = [
  ["etcd", "etcd", [...BUILD, "go.etcd.io/etcd/server/v3"]],
  ["etcdctl", "etcd", [...BUILD, "go.etcd.io/etcd/etcdctl/v3"]],
  ["etcdutl", "etcd", [...BUILD, "go.etcd.io/etcd/etcdutl/v3"]],
  ["bbolt", "etcd", [...BUILD, "go.etcd.io/bbolt/cmd/bbolt"]],
  ["common.test", "etcd", [...BUILD_TESTS, "-tags", "e2e", `${SUITE}/common`]],
  ["e2e.test", "etcd", [...BUILD_TESTS, `${SUITE}/e2e`]],
  ["robustness.test", "etcd", [...BUILD_TESTS, "-vet=off", `${SUITE}/robustness`], ROBUSTNESS],
  ...Object.entries(INTEGRATION_PACKAGES).map(([name, path]): Program => {
    return [
      name,
      "etcd",
      [...BUILD_TESTS, "-vet=off", "-ldflags=-w", `${SUITE}/${path}`],
      INTEGRATION,
    ];
  }),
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

/** These take many minutes to build, so the checks that run them build them at the first use. */
const ON_DEMAND: readonly Program[] = [
  ["kwok", "kwok", [...BUILD, "-ldflags=-w", "sigs.k8s.io/kwok/cmd/kwok"]],
  [
    "kube-apiserver",
    "kube-apiserver",
    [...BUILD, ...QUICKLY, "k8s.io/kubernetes/cmd/kube-apiserver"],
  ],
];

/**
 * Go modules whose files tests read. The file `<name>.path` in the cache names a module's folder.
 */
const FOLDERS = [
  ["fixtures", SUITE, "/fixtures"],
  ["raft", "go.etcd.io/raft/v3", ""],
] as const;

function buildAll(programs: readonly Program[]): void {
  mkdirSync(interopBin(), { recursive: true });
  for (const program of programs) buildOnce(program);
  // Other checks may be reading the files below while one check builds its own program.
  if (programs.every((program) => ON_DEMAND.includes(program))) return;
  for (const [name, module, folder] of FOLDERS) {
    const list = ["list", "-m", "-f", `{{.Dir}}${folder}`, module];
    const path = execFileSync("go", list, { cwd: folderOf("etcd") });
    writeFileSync(join(interopBin(), "..", `${name}.path`), path);
  }
}

function folderOf(module: string): string {
  return join(ROOT, "tools", "interop", module);
}

/** A digest of all that this repository contributes to a program. */
function digestOf([, module, args, tests]: Program): string {
  const hash = createHash("sha256").update(args.slice(1).join(" "));
  for (const cwd of (tests === undefined ? [module] : [module, tests.added]).map(folderOf)) {
    const files = globSync("**/*.{mod,sum,go}", { cwd }).toSorted();
    for (const file of files) hash.update(readFileSync(join(cwd, file)));
  }
  for (const { file, find, replace } of tests?.edits ?? [])
    hash.update(`${file} ${find} ${replace}`);
  return hash.digest("hex");
}

/** Builds a program, unless its digest is that of its last build. */
function buildOnce(row: Program): void {
  const [name, module, [command, ...args], tests] = row;
  const digest = digestOf(row);
  const program = join(interopBin(), name);
  const note = `${program}.built-from`;
  if (existsSync(program) && existsSync(note) && readFileSync(note, "utf8") === digest) return;
  process.stdout.write(`interop: building ${name}\n`);
  const fresh = `${program}.new`;
  const cwd = folderOf(module);
  if (tests !== undefined) args.unshift(adaptTests(cwd, tests));
  // The newest Kubernetes may need a newer Go than etcd does. Go then fetches that one as a module.
  const env = { ...process.env, ...(ON_DEMAND.includes(row) && { GOTOOLCHAIN: "auto" }) };
  execFileSync("go", [command!, "-o", fresh, ...args], { cwd, env, stdio: "inherit" });
  // A rename is safe while tests are running the old program.
  renameSync(fresh, program);
  writeFileSync(note, digest);
}

const prefixes = process.argv.slice(2);
const isNamed = ([name]: Program): boolean => prefixes.some((prefix) => name.startsWith(prefix));
const chosen = prefixes.length === 0 ? PROGRAMS : [...PROGRAMS, ...ON_DEMAND].filter(isNamed);
if (chosen.length === 0) throw new Error(`there is no program called ${prefixes.join(" or ")}`);
try {
  buildAll(chosen);
} catch (error) {
  process.stdout.write(`interop: ${(error as Error).message}\n`);
  // Programs of an earlier build may remain, and would pass for new ones.
  process.exitCode = 1;
}
const missing = chosen.map(([program]) => program).filter((name) => peer(name) === undefined);
if (missing.length > 0) {
  process.stdout.write(`interop: skipped ${missing.join(", ")}: needs Go and its module proxy\n`);
  process.exit(EXIT_SKIPPED);
}
process.stdout.write(`interop: ${interopBin()}\n`);
