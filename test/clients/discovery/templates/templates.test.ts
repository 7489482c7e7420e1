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
import { oneMember } from "../../../lib/clients/fixture.ts";
import { fails, RELOAD, Fixture } from "./fixture.ts";

const member = await oneMember();
const ADDRESSES =
  "{% for s in services %}{% for i in s[1] %}{{ i.address }} {% endfor %}{% endfor %}";

const hiddenFiles = ({ dir }: Fixture): string[] =>
  readdirSync(dir).filter((name) => name[0] === ".");

describe("a running template", { concurrency: true }, () => {
  test("follows its keys, and neither writes nor reloads for an equal file", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "1.10");
    const first = fixture.start({ reload: RELOAD });
    await until(() => first.reloads === 1);
    await first.close();
    const { ino } = statSync(fixture.target);

    await fixture.keys.put("a", "a b");
    const second = fixture.start({ reload: RELOAD });
    await fails(second, /source:1:1: the value contains " "/);
    await fixture.keys.put("a", "1.10");
    await until(() => second.problem === undefined);
    assert.deepEqual([second.writes, statSync(fixture.target).ino], [0, ino]);

    await fixture.keys.put("a", "2");
    await until(() => second.reloads === 1);
    assert.equal(fixture.read("reloads"), "1.10\n2\n");
    assert.deepEqual(hiddenFiles(fixture), []);
  });

  test("shows one revision, and steady writes do not starve it", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", "{{ keys.a }} {{ keys.b }}\n");
    const running = fixture.start({ delayMs: 100, check: ["sh", "-c", "cat {file} >> all"] });
    for (let n = 0; running.writes < 4; n++) {
      await fixture.keys
        .txn()
        .do(op.put("a", `${n}`), op.put("b", `${n}`))
        .commit();
    }
    await running.close();
    assert.match(fixture.read("all")!, /^(?:(\d+) \1\n){4,}$/);
  });

  test("keeps the old file on a missing key, an empty prefix and a failed check", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("out", "old");
    const check = ["sh", "-c", '! grep bad "$0"', "{file}"];
    const running = fixture.start({ check, reload: RELOAD });
    await fails(running, /^keys under ".*": 0, min-keys: 1$/);
    await fixture.keys.put("b", "");
    await fails(running, /source:1:4: undefined variable: keys.a$/);
    await fixture.keys.put("a", "bad");
    await fails(running, /^check: exit status 1: bad$/);
    assert.deepEqual([fixture.read("out"), fixture.read("reloads")], ["old", undefined]);
    await fixture.keys.put("a", "good");
    await fixture.shows("reloads", "good\n");
    assert.equal(fixture.log.filter((line) => line.includes("exit status 1")).length, 1);
  });

  test("tries a failed check again without a change", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "1");
    await fails(fixture.start({ check: ["cmp", "{file}", "wanted"] }), /^check: /);
    fixture.write("wanted", "1\n");
    await fixture.shows("out", "1\n");
  });

  test("follows a service, and keeps the old file below min-instances", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", ADDRESSES);
    for (const address of ["a:1", "b:1", "c:1", "x; evil:1"]) await fixture.register(address);
    const running = fixture.start({
      prefix: undefined,
      services: [fixture.service],
      minInstances: 2,
    });
    await fixture.shows("out", "a:1 b:1 c:1 ");
    await fixture.withdraw("b:1");
    await fixture.shows("out", "a:1 c:1 ");
    await fixture.withdraw("a:1");
    await fails(running, /^healthy instances of .*: 1, min-instances: 2$/);
    assert.equal(fixture.read("out"), "a:1 c:1 ");
  });

  test("tries a failed reload again, also while no new file can be made", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("broken", "");
    await fixture.keys.put("a", "1");
    const running = fixture.start({ reload: RELOAD });
    await fails(running, /^reload: exit status 1$/);
    await fixture.keys.delete("a");
    await fails(running, /min-keys/);
    rmSync(join(fixture.dir, "broken"));
    await fixture.shows("reloads", "1\n");
  });

  test("kills a reload at its end, and the next start makes up for it", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "1");
    const first = fixture.start({
      reload: ["sh", "-c", ": > begun; sleep 600"],
      timeoutMs: 600_000,
    });
    await fixture.shows("begun", "");
    await first.close();
    const second = fixture.start({ reload: RELOAD });
    await until(() => second.reloads === 1);
    assert.deepEqual([second.writes, fixture.read("reloads")], [0, "1\n"]);
  });

  test("changes no file before the first read, in an outage, or in a full database", async (t) => {
    // etcd refuses this setting as a flag, and ignores it as a variable.
    const env = { ETCD_COMPACT_ON_LOW_SPACE: "false" };
    const own = await oneMember(["--quota-backend-bytes=1000000"], { env });
    const fixture = new Fixture(t, own);
    const options = { services: [fixture.service], minKeys: 0, minInstances: 0 };
    fixture.write("source", `{{ keys | json }} ${ADDRESSES}`);
    await Promise.all([fixture.keys.put("a", "1"), fixture.register("a:1")]);
    const running = fixture.start(options);
    await until(() => running.writes === 1);

    await own.kill();
    await fails(running, /^cannot read the keys/);
    const late = fixture.start({ ...options, target: join(fixture.dir, "late") });
    await fails(late, /^cannot read the keys/);
    assert.equal(fixture.read("late"), undefined);
    own.start(own.program);
    await fixture.shows("late", '{"a":"1"} a:1 ');
    await until(() => running.problem === undefined);

    const big = "x".repeat(1_100_000);
    await assert.rejects(fixture.store.put("big", big), /database space exceeded/);
    assert.equal(running.writes, 1);
    await fixture.keys.delete("a");
    await fixture.shows("out", "{} a:1 ");
  });

  test("does not go back to the state of the catalog's cache file", async (t) => {
    const own = await oneMember();
    const fixture = new Fixture(t, own);
    const options = { prefix: undefined, services: [fixture.service] };
    fixture.write("source", ADDRESSES);
    await fixture.register("a:1");
    await until(() => fixture.catalog.healthy(fixture.service).length === 1);
    await own.kill();
    await fixture.restartCatalog();
    await until(() => fixture.catalog.isReady);
    fixture.write("out", "newer");
    fixture.start(options);
    await assert.rejects(
      fixture.once(options, { timeoutMs: 50 }),
      /50ms: no answer from the cluster/,
    );
    assert.equal(fixture.read("out"), "newer");
    own.start(own.program);
    await fixture.shows("out", "a:1 ");
  });
});

describe("one rendering", () => {
  test("checks the new file with its mode while the old one stays, and leaves nothing", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "new");
    fixture.write("out", "old\n");
    const check = ["sh", "-c", "(cat out {file}; ls -l {file}) > seen"];
    assert.equal(await fixture.once({ check, mode: 0o640 }), "");
    assert.ok(fixture.read("seen")!.startsWith("old\nnew\n-rw-r-----"));
    assert.deepEqual([fixture.read("out"), hiddenFiles(fixture)], ["new\n", []]);
    const { ino } = statSync(fixture.target);
    await fixture.once({ check });
    assert.equal(statSync(fixture.target).ino, ino);
  });

  test("takes `shop` for `shop/`, which leaves out `shopping/`", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", "{{ keys | json }}");
    await Promise.all([fixture.keys.put("shop/a", "1"), fixture.keys.put("shopping/b", "2")]);
    await fixture.once({ prefix: `${fixture.prefix}shop` });
    assert.equal(fixture.read("out"), '{"a":"1"}');
  });

  test("a new file is private, an old one keeps its mode, and a new mode is a change", async (t) => {
    const fixture = new Fixture(t, member);
    const mode = (): number => statSync(fixture.target).mode & 0o7777;
    await fixture.keys.put("a", "1");
    await fixture.once();
    assert.equal(mode(), 0o600);
    chmodSync(fixture.target, 0o400);
    await fixture.keys.put("a", "2");
    await fixture.once();
    assert.deepEqual([fixture.read("out"), mode()], ["2\n", 0o400]);
    await fixture.once({ mode: 0o666 });
    assert.equal(mode(), 0o666);
  });

  test("keeps or sets the owner", { skip: process.getuid?.() !== 0 }, async (t) => {
    const fixture = new Fixture(t, member);
    const owner = (): number[] => [statSync(fixture.target).uid, statSync(fixture.target).gid];
    await fixture.keys.put("a", "1");
    fixture.write("out", "old");
    chownSync(fixture.target, 12, 34);
    await fixture.once();
    assert.deepEqual(owner(), [12, 34]);
    await fixture.once({ owner: ":56" });
    assert.deepEqual(owner(), [12, 56]);
    await fixture.once({ owner: "root" });
    assert.deepEqual(owner(), [0, 56]);
  });

  test("makes missing folders, and writes through links, also to a missing file", async (t) => {
    const fixture = new Fixture(t, member);
    symlinkSync("link", fixture.target);
    symlinkSync("new/folder/file", join(fixture.dir, "link"));
    for (const value of ["1", "2"]) {
      await fixture.keys.put("a", value);
      await fixture.once({ reload: RELOAD });
      assert.equal(fixture.read("new/folder/file"), `${value}\n`);
    }
    assert.ok(lstatSync(fixture.target).isSymbolicLink());
    assert.equal(fixture.read("reloads"), "1\n2\n");
  });

  test("fails with the cause, and leaves nothing behind", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "1");
    mkdirSync(join(fixture.dir, "folder"));
    symlinkSync("loop", join(fixture.dir, "loop"));
    const cases = [
      [{ target: join(fixture.dir, "folder") }, /folder is not a regular file$/],
      [{ target: join(fixture.dir, "loop") }, /too many levels of symbolic links$/],
      [{ target: join(fixture.dir, "source/out") }, /not a directory$/],
      [{ check: ["no-such-program", "{file}"] }, /check: cannot run "no-such-program"/],
      [{ check: ["tail", "-f", "{file}"], timeoutMs: 20 }, /check: timed out after 20ms/],
      [{ check: ["sh", "-c", "printf '\\033[2J'; false", "{file}"] }, /status 1: \\x1b\[2J$/],
    ] as const;
    for (const [options, cause] of cases) await assert.rejects(fixture.once(options), cause);
    await assert.rejects(fixture.once({ minKeys: 2 }, { timeoutMs: 20 }), /gave up after 20ms: /);
    assert.deepEqual([fixture.read("out"), hiddenFiles(fixture)], [undefined, []]);
  });

  test("fails on a failed reload, which the next one makes up for", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "1");
    await assert.rejects(fixture.once({ reload: ["false"] }), /out: reload: exit status 1$/);
    await fixture.once({ reload: RELOAD });
    await fixture.once({ reload: RELOAD });
    assert.equal(fixture.read("reloads"), "1\n");
  });

  test("as a dry run gives a diff, and touches nothing", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", "same\n{{ keys.a | raw }}\n");
    fixture.write("out", "same\nold\n");
    await fixture.keys.put("a", "\x1b[2Jnew");
    const options = { check: ["false", "{file}"], reload: ["false"], mode: 0o600 };
    const diff = await fixture.once(options, { isDryRun: true });
    assert.match(diff, /^--- .*out\tmode 06\d\d.*\n\+\+\+ .*out\tmode 0600/);
    assert.ok(diff.endsWith("\n@@ -1,2 +1,2 @@\n same\n-old\n+\\x1b[2Jnew\n"), diff);
    assert.deepEqual([fixture.read("out"), hiddenFiles(fixture)], ["same\nold\n", []]);
  });
});

test("wrong options are refused without a cluster", (t) => {
  const fixture = new Fixture(t, member);
  assert.throws(() => fixture.load({ check: ["nginx", "-t"] }), /check needs \{file\}/);
  assert.throws(() => fixture.load({ owner: "no-such-user" }), /"no-such-user" is not in/);
  assert.throws(() => fixture.load({ prefix: "" }), /prefix is empty/);
  assert.throws(() => fixture.load({ source: fixture.target }), /would replace the template/);
  const link = join(fixture.dir, "link");
  symlinkSync("source", link);
  assert.throws(() => fixture.load({ target: link }), /would replace the template/);
  const source = join(fixture.dir, "missing");
  assert.throws(() => fixture.load({ source }), /missing: no such file or directory$/);
});
