/**
 * etcd's integration tests, with a process in the place of each embedded server.
 * test/compatibility/etcd-suites/integration/README.md has the method.
 *
 *   npm run suite -- integration [--program quord|etcd] [--only REGEXP] [--lanes N] [--logs FOLDER]
 *   npm run suite -- integration --quick      the sample of CI
 *   npm run suite -- integration --excluded   runs the tests of exclusions.ts instead
 *   npm run suite -- integration --planted    finds the bugs of plants.ts
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { INTEGRATION_PACKAGES } from "../../../../tools/interop/integration/adaptation.ts";
import { moduleFolder, needPeer, serverProgram } from "../../../lib/binaries.ts";
import { buildEditedServer } from "../../../lib/editing/edited-server.ts";
import { dropDir, freshDir } from "../../../lib/processes.ts";
import { EXCLUSIONS } from "../exclusions.ts";
import { runIsolated } from "../run.ts";
import { INTEGRATION_PLANTS } from "./plants.ts";
import { FAILED_ASSERTION, type Verdict, verdictOf } from "./verdict.ts";

const TEST_TIMEOUT = "300s";
const SHOWN_CHARACTERS = 6000;

/** These have one member, so no election, and no short time limit. A busy machine passes them. */
const SAMPLE: readonly string[] = [
  "TestV3TxnRangeCompare",
  "TestV3LeaseRecoverKeyWithMultipleLease",
  "TestV3AuthNestedTxnPermissionDenied",
  "TestSTMSerializableSnapshotPut",
  "TestElectionObserveCompacted",
  "TestKVCompactError",
  "TestMaintenanceSnapshotContentDigest",
  "TestLeasingTxnNonOwnerPut",
  "TestPrQueueOneReaderOneWriter",
  "TestEndpointManager",
  "TestWatchCompactRevision",
  "TestQuordLargeRevisionArrivesWhole",
];

interface Test {
  readonly name: string;
  /** Path of the compiled package. */
  readonly binary: string;
  /** The folder of the package in etcd's module, from which tests find their certificates. */
  readonly folder: string;
}

const { values } = parseArgs({
  options: {
    program: { type: "string", default: "quord" },
    only: { type: "string", default: "." },
    lanes: { type: "string", default: `${availableParallelism()}` },
    logs: { type: "string" },
    quick: { type: "boolean", default: false },
    excluded: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
  },
});
if (values.program !== "quord" && values.program !== "etcd")
  throw new Error("--program must be quord or etcd");
if (!/^[1-9]\d*$/.test(values.lanes)) throw new Error("--lanes must be a whole number from 1 on");
if (values.logs !== undefined) mkdirSync(values.logs, { recursive: true });

const program = serverProgram(values.program);
const all = Object.entries(INTEGRATION_PACKAGES).flatMap(testsOf);
const exclusions = values.excluded ? {} : EXCLUSIONS.integration;
process.exitCode = (await (values.planted ? findPlants() : runAll(chosenTests()))) ? 0 : 1;

function testsOf([peer, path]: [string, string]): Test[] {
  const binary = needPeer(peer);
  const folder = join(moduleFolder("fixtures")!, "..", path);
  const listed = execFileSync(binary, ["-test.list", "."], { encoding: "utf8", stdio: "pipe" });
  return (listed.match(/^(Test|Example)\w*/gm) ?? []).map((name) => ({ name, binary, folder }));
}

/** The test with this name, or with this subtest. Throws if there is none, so no list goes stale. */
function testOf(path: string): Test {
  const test = all.find(({ name }) => name === path.split("/")[0]);
  if (test === undefined) throw new Error(`there is no test called ${path}`);
  return test;
}

function chosenTests(): Test[] {
  const excluded = new Set(Object.keys(EXCLUSIONS.integration).map(testOf));
  const tests = values.excluded ? [...excluded] : values.quick ? SAMPLE.map(testOf) : all;
  return tests.filter(({ name }) => new RegExp(values.only).test(name));
}

async function runAll(tests: readonly Test[]): Promise<boolean> {
  for (const [path, reason] of Object.entries(exclusions)) {
    if (tests.includes(testOf(path))) console.log(`excluded: ${path} (${reason})`);
  }
  if (tests.length === all.length) {
    for (const [path, reason] of Object.entries(EXCLUSIONS.integrationSources))
      console.log(`not built: ${path} (${reason})`);
  }
  const waiting = tests.filter(({ name }) => !(name in exclusions)).values();
  const names: Record<Verdict["outcome"], string[]> = { passed: [], failed: [] };
  const lane = async (): Promise<void> => {
    for (const test of waiting) names[(await runTest(test, program)).outcome].push(test.name);
  };
  await Promise.all(Array.from({ length: Number(values.lanes) }, lane));
  if (names.failed.length > 0) console.log(`to repeat: --only '^(${names.failed.join("|")})$'`);
  const counts = Object.entries(names).map(([outcome, { length }]) => `${length} ${outcome}`);
  console.log(`integration: ${counts.join(", ")}`);
  return names.failed.length === 0 && names.passed.length > 0;
}

/** A bug counts as found if its test passes without it, and fails an assertion with it. */
async function findPlants(): Promise<boolean> {
  let found = 0;
  for (const { name, what, test, edits } of INTEGRATION_PLANTS) {
    const sound = await runTest(testOf(test), program);
    const planted = await runTest(testOf(test), join(await buildEditedServer(edits), "etcd"));
    const isFound = sound.outcome === "passed" && planted.reason === FAILED_ASSERTION;
    if (isFound) found++;
    console.log(`${isFound ? "found" : "NOT FOUND"}: ${name}: ${what}`);
  }
  console.log(`planted: ${found} of ${INTEGRATION_PLANTS.length} found`);
  return found === INTEGRATION_PLANTS.length;
}

/** Prints the verdict. Each test has its own process, so that a panic or a hang ends no other. */
async function runTest({ name, binary, folder }: Test, server: string): Promise<Verdict> {
  const subtests = Object.keys(exclusions).filter((path) => path.startsWith(`${name}/`));
  const argv = [
    [binary, "-test.v", "-test.timeout", TEST_TIMEOUT],
    ["-test.run", `^${name}$`, "-test.skip", subtests.join("|")],
  ].flat();
  const startedAt = performance.now();
  const dir = freshDir();
  const variables = { INTEGRATION_SERVER: server, TMPDIR: dir };
  const { code, output } = await runIsolated(argv, folder, variables);
  dropDir(dir);
  if (values.logs !== undefined) writeFileSync(join(values.logs, `${name}.log`), output);
  const verdict = verdictOf(code, output);
  if (verdict.outcome !== "passed") console.log(withoutLogs(output).slice(0, SHOWN_CHARACTERS));
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  console.log(`${verdict.outcome}: ${name} (${verdict.reason ?? `${seconds} s`})`);
  return verdict;
}

/** Removes the lines of servers, clients and the framework, which would bury those of the test. */
function withoutLogs(output: string): string {
  const noise = /^(?: +logger\.go:|started a server|\{"level")|Creating listener|WaitMembersForL/i;
  return output
    .split("\n")
    .filter((line) => !noise.test(line))
    .join("\n");
}
