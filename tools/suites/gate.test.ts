import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../test/lib/binaries.ts";
import { freshDir } from "../../test/lib/processes.ts";
import { raised } from "../publish/raise-version.ts";
import { GATE_RECORD, readRecord, recordResult } from "./gate-record.ts";
import { GATE, seeded, summaryOf, unpassed } from "./gate.ts";
import { append, digestOfRelease, lastPasses, nameOf, type Row, rowsOf } from "./record.ts";
import { verdictOf } from "./runs.ts";
import { usageOf } from "./seeds.ts";
import { findSuite, SUITES } from "./table.ts";

const [SOURCES, OTHER] = ["00ff0000", "01000000"];

function rowOf(run: string, verdict: Row["verdict"], sources = SOURCES): Row {
  return { run: seeded(run, sources), verdict, sources, seconds: 7, at: "2030-01-02T03:04:05Z" };
}

test("the gate has every suite that the guarantees cite", () => {
  const page = readFileSync(join(ROOT, "docs/guarantees.md"), "utf8");
  const namesIn = (text: string): string[] =>
    Array.from(text.matchAll(/`([^`]+)`/g), ([, run]) => nameOf(run!));
  const rows = page.split("\n").filter((line) => line.startsWith("|"));
  const inTables = rows.flatMap((row) => namesIn(row.split("|").at(-2)!));
  assert.ok(inTables.includes("sim"));
  const inText = namesIn(page).filter((name) => findSuite(SUITES, name));
  for (const name of [...inTables, ...inText]) assert.ok(GATE.map(nameOf).includes(name), name);
});

test("each flag of the gate is one of its suite", () => {
  for (const run of GATE) {
    for (const flag of run.match(/--\S+/g) ?? [])
      assert.ok(usageOf(nameOf(run)).includes(flag), run);
  }
});

test("the sources decide the seeds", () => {
  assert.equal(seeded("sim --copies", SOURCES), "sim --from 2550000 --copies");
  assert.equal(seeded("crash", OTHER), "crash --seed 256");
});

function recordAfter(rows: readonly Row[], root = freshDir()): string {
  mkdirSync(dirname(join(root, GATE_RECORD)), { recursive: true });
  for (const row of rows) recordResult(root, row);
  return root;
}

test("the gate resumes with all whose last result on these sources is not a pass", () => {
  assert.deepEqual(unpassed(GATE, readRecord(freshDir(), SOURCES)), GATE);
  const root = recordAfter([
    rowOf("explore", "passed", OTHER),
    rowOf("crash", "passed"),
    rowOf("crash", "FAILED"),
    rowOf("files", "skipped"),
    rowOf("sim", "passed"),
  ]);
  const left = GATE.filter((run) => run !== "sim");
  assert.deepEqual(unpassed(GATE, readRecord(root, SOURCES)), left);
  assert.deepEqual(unpassed(GATE, readRecord(root, OTHER)), GATE);
  assert.doesNotMatch(readFileSync(join(root, GATE_RECORD), "utf8"), /explore|crash|files/);
});

test("a record with the marks of a conflict is named, and not overwritten", () => {
  const root = recordAfter([rowOf("sim", "passed")]);
  appendFileSync(join(root, GATE_RECORD), "=======\n");
  assert.throws(() => recordResult(root, rowOf("crash", "passed")), /gate-record.json is no JSON/);
  assert.match(readFileSync(join(root, GATE_RECORD), "utf8"), /sim --from/);
});

test("a result that follows a cut line can be read", () => {
  const file = join(freshDir(), "results");
  appendFileSync(file, '\n{"sources":"00');
  append(file, rowOf("sim", "passed"));
  assert.deepEqual(rowsOf(file), [rowOf("sim", "passed")]);
});

test("the summary passes only with every run, and keeps earlier failures in sight", () => {
  const rows = [rowOf("crash", "FAILED"), ...GATE.map((run) => rowOf(run, "passed"))];
  const summary = (some: readonly Row[]) => summaryOf(readRecord(recordAfter(some), SOURCES), some);
  assert.match(summary(rows), /crash --seed 255 {2}\(failures here: 1\).*: passed$/s);
  assert.match(summary(rows.slice(0, -1)), /NOT passed: 1 of \d+ runs are left$/);
});

test("a checkout without node_modules may be released only with a whole pass of its sources", () => {
  const root = freshDir();
  for (const path of ["package.json", "tools", "test"])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  const status = () => spawnSync(process.execPath, ["tools/suites/gate.ts"], { cwd: root }).status;
  const passes = GATE.map((run) => rowOf(run, "passed", digestOfRelease(root)));
  recordAfter(passes.slice(1), root);
  assert.equal(status(), 1);
  recordAfter(passes.slice(0, 1), root);
  assert.equal(status(), 0);
  appendFileSync(join(root, "tools/build.ts"), "\n");
  assert.equal(status(), 1);
});

test("a run that hangs, or leaves out a part, has not passed", () => {
  assert.equal(verdictOf({ status: 0, output: "files: 0 failed, 0 skipped\n" }), "passed");
  assert.equal(verdictOf({ status: 0, output: "  3.1 s  skipped: no etcd 3.6\n" }), "skipped");
  assert.equal(verdictOf({ status: null, output: "" }), "FAILED");
});

test("a new version, page or test keeps the digest, and a change of the product does not", () => {
  const root = freshDir();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const read = (path: string): string =>
    path === "CHANGELOG.md" ? "## Unreleased\n" : readFileSync(join(ROOT, path), "utf8");
  const next = raised("99.0.0", read);
  for (const path of next.keys()) write(path, read(path));
  write("tools/release/debian-pins.json", "old");
  const before = digestOfRelease(root);
  write("tools/release/debian-pins.json", "new");
  for (const [path, text] of next) write(path, text);
  for (const path of [
    "README.md",
    "src/departures.md",
    GATE_RECORD,
    "tools/build.test.ts",
    "test/lib/binaries.ts",
  ])
    write(path, "new");
  assert.equal(digestOfRelease(root), before);
  appendFileSync(join(root, "src/common/command-line/version.ts"), "\n");
  assert.notEqual(digestOfRelease(root), before);
});

test("the record shows the last pass of each suite, with its duration", () => {
  const rows = [rowOf("sim", "passed", OTHER), rowOf("sim", "passed"), rowOf("cuts", "FAILED")];
  assert.deepEqual(lastPasses(["sim", "cuts"], rows), [
    "2030-01-02  00ff0000      7 s  sim --from 2550000",
    "never                          cuts",
  ]);
});

test("without etcd, or on another program, the gate fails before its first run", () => {
  const causes = { QUORD_INTEROP_BIN: /etcd not found/, QUORD_BIN: /QUORD_BIN names another/ };
  for (const [name, cause] of Object.entries(causes)) {
    const env = { ...process.env, [name]: join(freshDir(), "absent") };
    const args = [join(import.meta.dirname, "main.ts"), "suite", "gate"];
    const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8", env });
    assert.equal(status, 1);
    assert.match(stdout, cause);
    assert.doesNotMatch(stdout, /^==/m);
  }
});
