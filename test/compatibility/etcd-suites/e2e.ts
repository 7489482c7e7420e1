/**
 * etcd's suite `e2e` on quord's commands. Each test runs in its own process, so that a test that
 * hangs does not end the others. Tests that need etcd's failpoints skip themselves.
 *
 *   npm run suite -- e2e [--program quord|etcd] [--only REGEXP] [--skip REGEXP]
 */
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type Kind, needPeer } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { EXCLUSIONS } from "./exclusions.ts";
import { folderOf, runSuite } from "./run.ts";

const TEST_MS_MAX = 180_000;
const SHOWN_CHARACTERS = 200_000;

/**
 * These tests of the server make their load by starting the tool, 1,000 times within 30 s and 400
 * times within 40 s, which two cores cannot do with Node. They therefore get etcdctl.
 */
const NEEDS_ETCDCTL: ReadonlySet<string> = new Set([
  "TestEtcdHealthyWithTinySnapshotCatchupEntries",
  "TestCtlV3AuthCertCNWithWithConcurrentOperation",
]);

const { values } = parseArgs({
  options: {
    program: { type: "string", default: "quord" },
    only: { type: "string", default: "." },
    skip: { type: "string", default: "^$" },
  },
});

const suite = needPeer("e2e.test");
const lastRelease = needPeer("etcd-3.6");
const commands = folderOf(values.program as Kind);
const counts = { passed: 0, failed: 0, skipped: 0 };

interface Result {
  readonly outcome: keyof typeof counts;
  /** Why the test was skipped, if that is known. */
  readonly reason?: string;
}

/** A folder with the program's server and etcd's own tool. */
function serverWithEtcdctl(): string {
  const dir = freshDir();
  symlinkSync(join(commands, "etcd"), join(dir, "etcd"));
  symlinkSync(needPeer("etcdctl"), join(dir, "etcdctl"));
  return dir;
}

async function runTest(name: string): Promise<Result> {
  const reason = EXCLUSIONS.e2e[name];
  if (reason !== undefined) return { outcome: "skipped", reason: `left out of e2e: ${reason}` };
  const programs = NEEDS_ETCDCTL.has(name) ? serverWithEtcdctl() : commands;
  const run = { suite, programs, lastRelease, only: `^${name}$`, timeoutMs: TEST_MS_MAX };
  const { output } = await runSuite(run);
  // The exit status does not count: it is 1 after each test that leaves a server stopping.
  if (!/^PASS$/m.test(output)) {
    console.log(output.slice(-SHOWN_CHARACTERS));
    return { outcome: "failed" };
  }
  if (!/^--- SKIP/m.test(output)) return { outcome: "passed" };
  if (output.includes("gofail-enable")) return { outcome: "skipped", reason: "needs failpoints" };
  return { outcome: "skipped" };
}

const listed = execFileSync(suite, ["-test.list", values.only], { encoding: "utf8" });
for (const name of listed.match(/^Test\w+/gm) ?? []) {
  if (new RegExp(values.skip).test(name)) continue;
  const begun = performance.now();
  const { outcome, reason } = await runTest(name);
  counts[outcome]++;
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  console.log(`${outcome}: ${name} (${reason ?? `${seconds} s`})`);
}
console.log(`e2e: ${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
process.exit(counts.failed === 0 && counts.passed > 0 ? 0 : 1);
