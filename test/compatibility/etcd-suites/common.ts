/**
 * etcd's own published suite (`go.etcd.io/etcd/tests/v3/common`) on quord's commands, whole. Its
 * ports are fixed, so it runs in a network namespace of its own.
 *
 *   npm run suite -- common [--program quord|etcd] [--others quord|etcd] [--only REGEXP]
 *
 * The suite makes clusters of three in which one member, or two, are of "the last release":
 * `--others` chooses their program. With `--others etcd` the clusters mix both programs.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type Kind, needPeer } from "../../lib/binaries.ts";
import { folderOf, runSuite } from "./run.ts";

const TEST_MS_MAX = 3_600_000;

const { values } = parseArgs({
  options: {
    program: { type: "string", default: "quord" },
    others: { type: "string", default: "quord" },
    only: { type: "string", default: "." },
  },
});

const { code, output } = await runSuite({
  suite: needPeer("common.test"),
  programs: folderOf(values.program as Kind),
  lastRelease: join(folderOf(values.others as Kind), "etcd"),
  only: values.only,
  timeoutMs: TEST_MS_MAX,
});
const outcomes = [...output.matchAll(/^ *--- (PASS|FAIL|SKIP): (\S+) \((.*)\)$/gm)];
const failed = outcomes.filter(([, outcome]) => outcome === "FAIL");
if (code !== 0) console.log(output.slice(-400_000));
for (const [line] of failed) console.log(line);
const tests = outcomes.filter(([, , name]) => !name!.includes("/"));
const count = (wanted: string) => tests.filter(([, outcome]) => outcome === wanted).length;
const what = `${values.program}, others ${values.others}`;
console.log(
  `common: ${what}: ${count("PASS")} passed, ${count("FAIL")} failed, ${count("SKIP")} skipped`,
);
process.exit(code === 0 && count("PASS") > 0 ? 0 : 1);
