import assert from "node:assert/strict";
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { freshDir, type Member, startMember } from "../../../../test/lib/processes.ts";
import { kv } from "../../../client/core/index.ts";
import { FlagSet } from "../../../common/command-line/index.ts";
import { PartsPlan } from "../../../client/transfer/index.ts";
import { Ctl } from "../ctl.ts";
import { globalFlags } from "../global-flags.ts";
import { historyOf } from "../points.ts";
import { runCtl } from "../testkit.ts";
import { writeParts } from "./import-parts.ts";

let member: Member;
let access: string[];

before(async () => {
  member = await startMember("quord");
  access = [`--endpoints=${member.endpoint}`, "--command-timeout=1m", "--dial-timeout=1m"];
});
after(() => member.stop());

/** The exit status, and then both outputs. */
async function ctl(line: string, stdin = ""): Promise<string> {
  const { status, out, err } = await runCtl([...access, ...line.split(" ")], { stdin });
  return `${status} ${out}${err}`;
}

test("an import that stops halfway has pruned nothing, and goes on when repeated", async () => {
  await ctl("put half/A old");
  const file = `B=1\nC=${"x".repeat(5000)}\nD=1`;
  const line = "import - --prefix=half/ --prune --in-parts";
  assert.match(
    await ctl(`${line} --max-request-bytes=4000`, file),
    /^1 .*not atomic.*\n.*stopped after 1 of 4 changes: .*"half\/C": .*repeat the command/,
  );
  assert.equal(await ctl("get half/ --prefix"), "0 half/A\nold\nhalf/B\n1\n");
  assert.match(await ctl(line, file), /^0 .*2 added, 0 changed, 1 deleted, 1 unchanged/s);
  assert.match(await ctl(line, file), /^0 Nothing to do: .* 3 unchanged\n$/);
});

test("a key that changes after the plan is kept, and then nothing is pruned", async (t) => {
  await ctl("put race/a old");
  const flags = new FlagSet(globalFlags);
  flags.parse(access);
  const context = new Ctl(flags, {}, process, { watch: false });
  t.after(() => context.close());
  t.mock.method(context, "err", () => {});
  const source = historyOf(context, await context.connect(undefined, { isQuiet: true }));
  const entries = ["b", "c"].map((name) => ({ name: Buffer.from(name), value: Buffer.from("1") }));
  const plan = new PartsPlan();
  const query = { folder: Buffer.from("race/"), entries, prunes: true };
  await plan.compare((request) => source.call(kv.range, request), query);
  await ctl("put race/b theirs");
  await assert.rejects(writeParts(context, source, plan), /1 of 3 .* "race\/b" have changed/);
  assert.equal(await ctl("get race/ --prefix --print-value-only"), "0 old\ntheirs\n1\n");
});

test("pruning in parts stays within maxDelete, and a dry run meets the policy", async () => {
  await ctl("import - --prefix=few/", "A=1\nB=1\nC=1\nD=1");
  await ctl("policy set few -", "{prefix: few/, maxDelete: 2, maxKeys: 4}");
  const line = "import - --prefix=few/ --prune";
  assert.match(await ctl(line, "A=1"), /^1 .*maxDelete.*add --in-parts/);
  assert.match(await ctl(`${line} --in-parts --dry-run`, "E=1"), /^1 .*be refused.*maxKeys/s);
  assert.match(await ctl(`${line} --in-parts`, "A=1"), /^0 .*3 deleted/s);
});

test("a file over the limit is refused unparsed, and a snapshot for what it is", async () => {
  const [dump, snapshot] = [join(freshDir(), "kv.json"), join(freshDir(), "a.db")];
  writeFileSync(dump, "[");
  await ctl(`snapshot save ${snapshot}`);
  for (const file of [dump, snapshot]) truncateSync(file, 64_000_001);
  assert.match(await ctl(`import ${dump} --prefix= --in-parts`), /^3 .*limit of 64 MB/);
  assert.match(await ctl(`import ${snapshot} --prefix= --in-parts`), /^3 .*snapshot restore/);
});
