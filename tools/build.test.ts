import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Caller } from "../test/clients/console/caller.ts";
import { Daemon } from "../test/lib/daemon.ts";
import { startMember } from "../test/lib/processes.ts";
import { commitOf } from "./commit.ts";
import { SNAPSHOT_FLAGS } from "./launcher.ts";

test("without the start-up snapshot, only a rollback loads quordctl's code for backups", () => {
  const dist = join(import.meta.dirname, "../dist");
  const line = [join(dist, "quordctl.cjs"), "rollback", "--help"];
  assert.match(String(execFileSync(process.execPath, line, { stdio: "pipe" })), /--from-backup/);
  assert.ok(!readFileSync(join(dist, "quordctl.main.cjs")).includes("quord-replay-"));
});

test("without the start-up snapshot, quordutl finds backup by any beginning of its name", () => {
  const loader = join(import.meta.dirname, "../dist/quordutl.cjs");
  for (const line of ["backup --help", "b --help", "help back", "__complete bac v"]) {
    const out = execFileSync(process.execPath, [loader, ...line.split(" ")], { stdio: "pipe" });
    assert.match(String(out), /verify/, line);
  }
});

test("a member and the tools do not load the library of regular expressions", () => {
  const has = (name: string): boolean =>
    readFileSync(join(import.meta.dirname, "../dist", name)).includes("error parsing regexp");
  const bundles = ["re2js.cjs", "quord.main.cjs", "quordctl.main.cjs", "snapshot/tools.cjs"];
  assert.deepEqual(bundles.filter(has), ["re2js.cjs"]);
});

test("the package has the tables of East Asian encodings once", () => {
  const dist = join(import.meta.dirname, "../dist");
  const bundles = globSync(["*.cjs", "console/assets/*.js"], { cwd: dist });
  const has = (name: string): boolean =>
    /jis0208"?[:=] ?\[/.test(readFileSync(join(dist, name), "utf8"));
  assert.deepEqual(bundles.filter(has), ["multi-byte.cjs"]);
});

test("the library for patterns is not in the bundles that match none", () => {
  const has = (name: string): boolean =>
    readFileSync(join(import.meta.dirname, "../dist", name)).includes("path.relative()");
  assert.deepEqual(["client.cjs", "testing.cjs", "quordutl.main.cjs"].filter(has), []);
});

test("only the thread for schemas has their validator", () => {
  const has = (name: string): boolean =>
    readFileSync(join(import.meta.dirname, "../dist", name)).includes("must NOT have additional");
  const bundles = ["schema-thread.cjs", "quord.main.cjs", "quordctl.main.cjs", "testing.cjs"];
  assert.deepEqual(bundles.filter(has), ["schema-thread.cjs"]);
});

test("the console's thread runs in a process that starts from the tools' snapshot", async (t) => {
  const member = await startMember("quord");
  t.after(() => member.stop());
  const flags = SNAPSHOT_FLAGS.filter((flag) => flag !== "--no-rehash-snapshot");
  const dist = join(import.meta.dirname, "../dist");
  const node = [process.execPath, ...flags, "--snapshot-blob", join(dist, "snapshot/tools.blob")];
  const command = ["quordctl", "console", `--endpoints=${member.endpoint}`];
  // A release has the console's bundle as an asset. Here it is found through NODE_PATH.
  const daemon = new Daemon("env", [`NODE_PATH=${dist}`, ...node, ...command]);
  t.after(() => daemon.stop());
  const link = /http:\S+#code=\w+(?=\n)/;
  await daemon.until(() => link.test(daemon.log));
  const caller = await Caller.of(link.exec(daemon.log)![0]);
  const preview = "POST /api/import/preview?prefix=shop/&name=a.yaml";
  assert.match((await caller.ask(preview, { body: "a: 1" })).text, /"added":1/);
  // Only the tables have this syllable of CP949.
  const body = Buffer.from("a: \x8c\x63", "latin1");
  assert.match((await caller.ask(`${preview}&encoding=euc-kr`, { body })).text, /똠/);
});

test("--version of each program names the commit of the build and the package's version", () => {
  const root = join(import.meta.dirname, "..");
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const texts = ["quord", "quordctl", "quordutl"].map((name) =>
    execFileSync(join(root, "bin", name), ["--version"], { encoding: "utf8" }),
  );
  // The last build may be older than the last commit, so only the form of the commit is known.
  const commit = commitOf(root) === "unknown" ? /^Git SHA: unknown$/m : /^Git SHA: [\da-f]{12}\b/m;
  assert.match(texts[1]!, commit);
  assert.ok(texts[1]!.includes(`\nquord Version: ${version}\n`), texts[1]);
  assert.deepEqual(texts, [`etcd Version: 3.7.3\n${texts[1]}`, texts[1], texts[1]]);
});
