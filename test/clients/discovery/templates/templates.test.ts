import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { op } from "../../../../src/client/sdk/index.ts";
import { until } from "../../../lib/until.ts";
import { oneMember } from "../../sdk/stage.ts";
import { fails, RELOAD, Stage } from "./stage.ts";

const member = await oneMember();
const ADDRESSES =
  "{% for s in services %}{% for i in s[1] %}{{ i.address }} {% endfor %}{% endfor %}";

const hiddenFiles = ({ dir }: Stage): string[] =>
  readdirSync(dir).filter((name) => name[0] === ".");

describe("a running template", { concurrency: true }, () => {
  test("follows its keys, and neither writes nor reloads for an equal file", async (t) => {
    const stage = new Stage(t, member);
    await stage.keys.put("a", "1.10");
    const first = stage.start({ reload: RELOAD });
    await until(() => first.reloads === 1);
    await first.close();
    const { ino } = statSync(stage.target);

    await stage.keys.put("a", "a b");
    const second = stage.start({ reload: RELOAD });
    await fails(second, /source:1:1: the value contains " "/);
    await stage.keys.put("a", "1.10");
    await until(() => second.problem === undefined);
    assert.deepEqual([second.writes, statSync(stage.target).ino], [0, ino]);

    await stage.keys.put("a", "2");
    await until(() => second.reloads === 1);
    assert.equal(stage.read("reloads"), "1.10\n2\n");
    assert.deepEqual(hiddenFiles(stage), []);
  });

  test("shows one revision, and steady writes do not starve it", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", "{{ keys.a }} {{ keys.b }}\n");
    const running = stage.start({ delayMs: 100, check: ["sh", "-c", "cat {file} >> all"] });
    for (let n = 0; running.writes < 4; n++) {
      await stage.keys
        .txn()
        .do(op.put("a", `${n}`), op.put("b", `${n}`))
        .commit();
    }
    await running.close();
    assert.match(stage.read("all")!, /^(?:(\d+) \1\n){4,}$/);
  });

  test("keeps the old file on a missing key, an empty prefix and a failed check", async (t) => {
    const stage = new Stage(t, member);
    stage.write("out", "old");
    const check = ["sh", "-c", '! grep bad "$0"', "{file}"];
    const running = stage.start({ check, reload: RELOAD });
    await fails(running, /^keys under ".*": 0, min-keys: 1$/);
    await stage.keys.put("b", "");
    await fails(running, /source:1:4: undefined variable: keys.a$/);
    await stage.keys.put("a", "bad");
    await fails(running, /^check: exit status 1: bad$/);
    assert.deepEqual([stage.read("out"), stage.read("reloads")], ["old", undefined]);
    await stage.keys.put("a", "good");
    await stage.shows("reloads", "good\n");
    assert.equal(stage.log.filter((line) => line.includes("exit status 1")).length, 1);
  });

  test("tries a failed check again without a change", async (t) => {
    const stage = new Stage(t, member);
    await stage.keys.put("a", "1");
    await fails(stage.start({ check: ["cmp", "{file}", "wanted"] }), /^check: /);
    stage.write("wanted", "1\n");
    await stage.shows("out", "1\n");
  });

  test("follows a service, and keeps the old file below min-instances", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", ADDRESSES);
    for (const address of ["a:1", "b:1", "c:1", "x; evil:1"]) await stage.register(address);
    const running = stage.start({ prefix: undefined, services: [stage.service], minInstances: 2 });
    await stage.shows("out", "a:1 b:1 c:1 ");
    await stage.withdraw("b:1");
    await stage.shows("out", "a:1 c:1 ");
    await stage.withdraw("a:1");
    await fails(running, /^healthy instances of .*: 1, min-instances: 2$/);
    assert.equal(stage.read("out"), "a:1 c:1 ");
  });

  test("tries a failed reload again, also while no new file can be made", async (t) => {
    const stage = new Stage(t, member);
    stage.write("broken", "");
    await stage.keys.put("a", "1");
    const running = stage.start({ reload: RELOAD });
    await fails(running, /^reload: exit status 1$/);
    await stage.keys.delete("a");
    await fails(running, /min-keys/);
    rmSync(join(stage.dir, "broken"));
    await stage.shows("reloads", "1\n");
  });

  test("kills a reload at its end, and the next start makes up for it", async (t) => {
    const stage = new Stage(t, member);
    await stage.keys.put("a", "1");
    const first = stage.start({ reload: ["sh", "-c", ": > begun; sleep 600"], timeoutMs: 600_000 });
    await stage.shows("begun", "");
    await first.close();
    const second = stage.start({ reload: RELOAD });
    await until(() => second.reloads === 1);
    assert.deepEqual([second.writes, stage.read("reloads")], [0, "1\n"]);
  });

  test("changes no file before the first read, in an outage, or in a full database", async (t) => {
    const own = await oneMember(["--quota-backend-bytes=1000000"]);
    const stage = new Stage(t, own);
    const options = { services: [stage.service], minKeys: 0, minInstances: 0 };
    stage.write("source", `{{ keys | json }} ${ADDRESSES}`);
    await Promise.all([stage.keys.put("a", "1"), stage.register("a:1")]);
    const running = stage.start(options);
    await until(() => running.writes === 1);

    await own.kill();
    await fails(running, /^cannot read the keys/);
    const late = stage.start({ ...options, target: join(stage.dir, "late") });
    await fails(late, /^cannot read the keys/);
    assert.equal(stage.read("late"), undefined);
    own.start(own.program);
    await stage.shows("late", '{"a":"1"} a:1 ');
    await until(() => running.problem === undefined);

    const big = "x".repeat(1_100_000);
    await assert.rejects(stage.store.put("big", big), /database space exceeded/);
    assert.equal(running.writes, 1);
    await stage.keys.delete("a");
    await stage.shows("out", "{} a:1 ");
  });

  test("does not go back to the state of the catalog's cache file", async (t) => {
    const own = await oneMember();
    const stage = new Stage(t, own);
    const options = { prefix: undefined, services: [stage.service] };
    stage.write("source", ADDRESSES);
    await stage.register("a:1");
    await until(() => stage.catalog.healthy(stage.service).length === 1);
    await own.kill();
    await stage.restartCatalog();
    await until(() => stage.catalog.isReady);
    stage.write("out", "newer");
    stage.start(options);
    await assert.rejects(
      stage.once(options, { timeoutMs: 50 }),
      /50ms: no answer from the cluster/,
    );
    assert.equal(stage.read("out"), "newer");
    own.start(own.program);
    await stage.shows("out", "a:1 ");
  });
});

describe("one rendering", () => {
  test("checks the new file with its mode beside the old one, and removes leftovers", async (t) => {
    const stage = new Stage(t, member);
    await stage.keys.put("a", "new");
    stage.write("out", "old\n");
    stage.write(".out.quord-new-0123", "of a killed agent");
    const check = ["sh", "-c", "(cat out {file}; dirname {file}; ls -l {file}) > seen"];
    assert.deepEqual(await stage.once({ check, mode: 0o640 }), { isChanged: true, diff: "" });
    assert.ok(stage.read("seen")!.startsWith(`old\nnew\n${stage.dir}\n-rw-r-----`));
    assert.deepEqual([stage.read("out"), hiddenFiles(stage)], ["new\n", []]);
    assert.equal((await stage.once({ check })).isChanged, false);
  });

  test("takes `shop` for `shop/`, which leaves out `shopping/`", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", "{{ keys | json }}");
    await Promise.all([stage.keys.put("shop/a", "1"), stage.keys.put("shopping/b", "2")]);
    await stage.once({ prefix: `${stage.prefix}shop` });
    assert.equal(stage.read("out"), '{"a":"1"}');
  });

  test("keeps the mode, and a new mode alone is a change", async (t) => {
    const stage = new Stage(t, member);
    const mode = (): number => statSync(stage.target).mode & 0o7777;
    await stage.keys.put("a", "1");
    await stage.once();
    assert.equal(mode(), 0o644);
    chmodSync(stage.target, 0o400);
    await stage.keys.put("a", "2");
    await stage.once();
    assert.deepEqual([stage.read("out"), mode()], ["2\n", 0o400]);
    await stage.once({ mode: 0o666 });
    assert.equal(mode(), 0o666);
  });

  test("keeps or sets the owner", { skip: process.getuid?.() !== 0 }, async (t) => {
    const stage = new Stage(t, member);
    const owner = (): number[] => [statSync(stage.target).uid, statSync(stage.target).gid];
    await stage.keys.put("a", "1");
    stage.write("out", "old");
    chownSync(stage.target, 12, 34);
    await stage.once();
    assert.deepEqual(owner(), [12, 34]);
    await stage.once({ owner: ":56" });
    assert.deepEqual(owner(), [12, 56]);
    await stage.once({ owner: "root" });
    assert.deepEqual(owner(), [0, 56]);
  });

  test("makes missing folders, and writes through links, also to a missing file", async (t) => {
    const stage = new Stage(t, member);
    symlinkSync("link", stage.target);
    symlinkSync("new/folder/file", join(stage.dir, "link"));
    for (const value of ["1", "2"]) {
      await stage.keys.put("a", value);
      await stage.once({ reload: RELOAD });
      assert.equal(stage.read("new/folder/file"), `${value}\n`);
    }
    assert.ok(lstatSync(stage.target).isSymbolicLink());
    assert.equal(stage.read("reloads"), "1\n2\n");
  });

  test("fails with the cause, and leaves nothing behind", async (t) => {
    const stage = new Stage(t, member);
    await stage.keys.put("a", "1");
    mkdirSync(join(stage.dir, "folder"));
    symlinkSync("loop", join(stage.dir, "loop"));
    const cases = [
      [{ target: join(stage.dir, "folder") }, /folder is not a regular file$/],
      [{ target: join(stage.dir, "loop") }, /too many levels of symbolic links$/],
      [{ target: join(stage.dir, "source/out") }, /not a directory$/],
      [{ check: ["no-such-program", "{file}"] }, /check: cannot run "no-such-program"/],
      [{ check: ["tail", "-f", "{file}"], timeoutMs: 20 }, /check: timed out after 20ms/],
      [{ check: ["sh", "-c", "printf '\\033[2J'; false", "{file}"] }, /status 1: \\x1b\[2J$/],
    ] as const;
    for (const [options, cause] of cases) await assert.rejects(stage.once(options), cause);
    await assert.rejects(stage.once({ minKeys: 2 }, { timeoutMs: 20 }), /gave up after 20ms: /);
    assert.deepEqual([stage.read("out"), hiddenFiles(stage)], [undefined, []]);
  });

  test("fails on a failed reload, which the next one makes up for", async (t) => {
    const stage = new Stage(t, member);
    await stage.keys.put("a", "1");
    await assert.rejects(stage.once({ reload: ["false"] }), /out: reload: exit status 1$/);
    await stage.once({ reload: RELOAD });
    await stage.once({ reload: RELOAD });
    assert.equal(stage.read("reloads"), "1\n");
  });

  test("as a dry run gives a diff, and touches nothing", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", "same\n{{ keys.a | raw }}\n");
    stage.write("out", "same\nold\n");
    await stage.keys.put("a", "\x1b[2Jnew");
    const options = { check: ["false", "{file}"], reload: ["false"], mode: 0o600 };
    const { diff } = await stage.once(options, { isDryRun: true });
    assert.match(diff, /^--- .*out\tmode 06\d\d.*\n\+\+\+ .*out\tmode 0600/);
    assert.ok(diff.endsWith("\n@@ -1,2 +1,2 @@\n same\n-old\n+\\x1b[2Jnew\n"), diff);
    assert.deepEqual([stage.read("out"), hiddenFiles(stage)], ["same\nold\n", []]);
  });
});

test("wrong options are refused without a cluster", (t) => {
  const stage = new Stage(t, member);
  assert.throws(() => stage.load({ check: ["nginx", "-t"] }), /check needs \{file\}/);
  assert.throws(() => stage.load({ owner: "no-such-user" }), /"no-such-user" is not in/);
  assert.throws(() => stage.load({ prefix: "" }), /prefix is empty/);
  assert.throws(() => stage.load({ source: stage.target }), /would replace the template/);
  const link = join(stage.dir, "link");
  symlinkSync("source", link);
  assert.throws(() => stage.load({ target: link }), /would replace the template/);
  const source = join(stage.dir, "missing");
  assert.throws(() => stage.load({ source }), /missing: no such file or directory$/);
});
