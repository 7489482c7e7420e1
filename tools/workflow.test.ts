import assert from "node:assert/strict";
import { accessSync, constants, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { ROOT } from "../test/lib/binaries.ts";
import { PAUSES_MS } from "./publish/upload.ts";
import { nightlyRuns } from "./suites/nightly.ts";
import { SUITES } from "./suites/table.ts";

interface Step {
  readonly run?: string;
  readonly uses?: string;
  readonly with?: Readonly<Record<string, string | number>>;
}

interface Job {
  readonly container?: { readonly options?: string };
  readonly steps: readonly Step[];
  readonly "timeout-minutes": number;
}

function read(file: string): string {
  return readFileSync(join(ROOT, ".github", file), "utf8");
}

const ci: readonly Step[] = parse(read("workflows/ci.yml")).jobs.ci.steps;
const nightly: readonly Step[] = parse(read("workflows/nightly.yml")).jobs.suite.steps;
const publish: Job = parse(read("workflows/release.yml")).jobs.publish;

test("the workflow for changes ends with .ci/run", () => {
  assert.equal(ci.at(-1)!.run, ".ci/run");
  accessSync(join(ROOT, ".ci/run"), constants.X_OK);
});

test("both workflows have the history, and the same machine", () => {
  for (const [checkout, machine] of [ci, nightly]) {
    assert.equal(checkout!.with!["fetch-depth"], 0);
    assert.equal(machine!.uses, "./.github/actions/machine");
  }
});

test("each container that runs checks has gigabytes of /dev/shm", () => {
  for (const file of globSync("workflows/*.yml", { cwd: join(ROOT, ".github") })) {
    for (const { container, steps } of Object.values<Job>(parse(read(file)).jobs)) {
      const hasChecks = steps.some(({ run = "" }) => /\.ci\/run|npm run suite/.test(run));
      if (container && hasChecks) assert.match(container.options ?? "", /--shm-size=8g/, file);
    }
  }
});

test("the machine has the newest patch of a Go that builds every module", () => {
  const steps: readonly Step[] = parse(read("actions/machine/action.yml")).runs.steps;
  const inputs = steps.find(({ uses }) => uses?.startsWith("actions/setup-go@"))!.with!;
  assert.ok(inputs["check-latest"]);
  const minor = Number(/^1\.(\d+)$/.exec(String(inputs["go-version"]))?.[1]);
  for (const file of globSync("{tools/interop,examples}/*/go.mod", { cwd: ROOT })) {
    const needed = /^go 1\.(\d+)/m.exec(readFileSync(join(ROOT, file), "utf8"))![1];
    assert.ok(minor >= Number(needed), file);
  }
});

test("a release needs no stored token, and checks its rights before its attestation", () => {
  const steps = JSON.stringify(publish.steps);
  assert.doesNotMatch(steps, /secrets\./);
  const order = ["rights release", "actions/attest", "upload release"];
  assert.deepEqual(steps.match(/\w+ release|actions\/attest/g), order);
});

test("the script waits an hour for npm's scan, and its job has time left for the uploads", () => {
  const waitMinutes = PAUSES_MS.reduce((sum, pauseMs) => sum + pauseMs) / 60_000;
  assert.ok(waitMinutes >= 60);
  assert.ok(publish["timeout-minutes"] >= waitMinutes + 30);
});

// The owner of an action can move a tag to other code, which would then run with our rights.
test("each action of another repository is pinned to one commit, with its version", () => {
  const files = globSync("**/*.{yml,yaml}", { cwd: join(ROOT, ".github") });
  const uses = files.flatMap((file) => read(file).match(/(?<=\buses: ).*/g) ?? []);
  const foreign = new Set(uses.filter((one) => !one.startsWith("./")));
  assert.ok(foreign.size > 0);
  for (const one of foreign) assert.match(one, /^[\w./-]+@[\da-f]{40} # v\d+\.\d+\.\d+$/);
  const names = [...foreign].map((one) => one.split("@")[0]);
  assert.deepEqual(names, [...new Set(names)], "an action has two different pins");
});

test("the files that the workflows name exist", () => {
  const files = ["workflows/nightly.yml", "workflows/release.yml", "actions/machine/action.yml"];
  const text = files.map(read).join("");
  for (const path of text.match(/tools\/[^\s;]+/g)!) {
    assert.notDeepEqual(globSync(path, { cwd: ROOT }), [], path);
  }
});

test("a release is checked before it is published, by a job that has no secret", () => {
  const { permissions, jobs } = parse(read("workflows/release.yml"));
  assert.deepEqual(permissions, { contents: "read" });
  assert.match(JSON.stringify(jobs.build), /"node tools\/suites\/gate.ts".*release-check release/);
  assert.doesNotMatch(JSON.stringify(jobs.build), /secrets\.|permissions|--light/);
  assert.equal(jobs.publish.needs, "build");
  assert.doesNotMatch(JSON.stringify(jobs.publish), /npm (ci|install)/);
});

test("the site is built without the right to write, and published only for the latest release", () => {
  const { "build-site": build, "publish-site": deploy } = parse(read("workflows/release.yml")).jobs;
  assert.deepEqual(build.permissions, { contents: "read", pages: "read" });
  assert.deepEqual([build.needs, deploy.needs], ["publish", "build-site"]);
  assert.doesNotMatch(JSON.stringify(deploy), /npm |checkout/);
  assert.match(deploy.steps[0].run, /releases\/latest/);
  assert.equal(deploy.steps.at(-1).if, "steps.latest.outputs.tag == github.ref_name");
});

test("the night runs each suite whole, with the seeds of its date, and the planted bugs", () => {
  assert.match(nightly.at(-1)!.run!, /^npm run suite -- all /);
  const runs = nightlyRuns(new Date("1970-01-08T23:00Z"));
  const whole = new Set(runs.map((run) => run.replace(/ --(?:seed|from) \d+$/, "")));
  for (const { name } of Object.values(SUITES).flat()) assert.ok(whole.has(name), name);
  const ranges = ["sim", "sim-backup", "sim-members", "recipes"];
  const expected = [
    ...ranges.flatMap((name) => [`${name} --from 70000`, `${name} --planted`]),
    ...["oracle", "crash", "corruption", "soak"].map((name) => `${name} --seed 7`),
    "kubelet --gate on",
  ];
  for (const run of expected) assert.ok(runs.includes(run), run);
  assert.ok(!runs.includes("soak --planted"));
});
