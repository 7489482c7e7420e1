/** Templates with one reload: a certificate and its key, under a real agent. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { StateFolder } from "../../../../src/apps/targets/index.ts";
import { op } from "../../../../src/client/sdk/index.ts";
import { AgentProcess } from "../../../lib/agent.ts";
import { until } from "../../../lib/until.ts";
import { clientOf, oneMember, startFixture } from "../../../lib/clients/fixture.ts";
import { Fixture } from "./fixture.ts";

const member = await oneMember();
const LOAD = ["sh", "-c", "echo $(cat cert.pem key.pem) >> loaded"];
const check = (script: string): string[] => ["sh", "-c", script, "{file}"];

/** Each file has a prefix of its own. `ofKey` adds to the settings of the second. */
function pair(t: TestContext, ofKey: object = {}, ofBoth: object = { group: "tls" }) {
  const agent = new AgentProcess("");
  t.after(() => agent.stop());
  const prefix = basename(agent.dir);
  const keys = clientOf(t, member).namespace(`${prefix}/`);
  const template = (name: string) => ({
    source: "source",
    target: `${name}.pem`,
    prefix: `${prefix}/${name}/`,
    reload: LOAD,
    delay: "0s",
    timeout: "10m",
    ...ofBoth,
  });
  const file = (endpoints = member.endpoint) => ({
    cluster: { endpoints },
    templates: [template("cert"), { ...template("key"), ...ofKey }],
  });
  const path = (name: string): string => join(agent.dir, name);
  const read = (name: string): string =>
    existsSync(path(name)) ? readFileSync(path(name), "utf8") : "-";
  agent.write(file());
  writeFileSync(path("source"), "{{ keys.pem }}\n");
  return {
    agent,
    file,
    read,
    path,
    rotate: (cert: string, key = cert) =>
      keys.txn().do(op.put("cert/pem", cert), op.put("key/pem", key)).commit(),
    files: () => (read("cert.pem") + read("key.pem")).replaceAll("\n", ""),
    hidden: () => readdirSync(agent.dir).filter((name) => name[0] === "."),
  };
}

describe("files of a named group", { concurrency: true }, () => {
  test("are replaced before their reload runs, once, with --once and in the agent", async (t) => {
    const { agent, rotate, read, hidden } = pair(t);
    await rotate("1");
    assert.equal((await agent.run("--once")).code, 0);
    await rotate("2");
    await agent.start();
    await agent.logs(/"reloaded"/);
    await agent.stop();
    assert.deepEqual([read("loaded"), hidden()], ["1 1\n2 2\n", []]);
  });

  test("all stay if one fails its rendering or its check, and nothing is reloaded", async (t) => {
    const { agent, rotate, read, files, hidden } = pair(t, { check: check('! grep bad "$0"') });
    await rotate("1", "bad");
    assert.match((await agent.run("--once")).stderr, /key\.pem: check: exit status 1: bad/);
    assert.deepEqual([files(), hidden()], ["--", []]);
    await rotate("1");
    await agent.start();
    await agent.logs(/"reloaded"/);
    for (const [key, cause] of [
      ["two words", /key\.pem.*source:1:/],
      ["bad", /key\.pem.*check: exit status 1/],
    ] as const) {
      await rotate("2", key);
      await agent.logs(cause);
      assert.equal(files(), "11");
    }
    await rotate("3");
    await until(() => read("loaded").includes("3"));
    assert.equal(read("loaded"), "1 1\n3 3\n");
  });

  test("pass a check that needs the other new file", async (t) => {
    const { agent, rotate, read } = pair(t, { check: check('cmp cert.pem "$0"') });
    for (const value of ["1", "2"]) {
      await rotate(value);
      assert.equal((await agent.run("--once")).code, 0);
    }
    assert.equal(read("loaded"), "1 1\n2 2\n");
  });

  test("are not put in place again for a check that has failed with them", async (t) => {
    const { agent, rotate, read } = pair(t, {
      check: check("cat cert.pem 2>&- >> seen; echo . >> seen; false"),
    });
    await rotate("1");
    await agent.start();
    await until(() => read("seen").split(".").length > 3);
    assert.match(read("seen"), /^\.\n1\n\.\n(\.\n)+$/);
  });

  test("are tried together although all their checks have failed before", async (t) => {
    const { agent, file, rotate, read, path } = pair(t, { check: check("test -e cert.pem") });
    const both = file();
    Object.assign(both.templates[0]!, { check: check("test -e go") });
    agent.write(both);
    await rotate("1");
    await agent.start();
    await agent.logs(/check: exit status 1/);
    writeFileSync(path("go"), "");
    await until(() => read("loaded") === "1 1\n");
  });

  test("are whole again after kill -9 between their renames, also in an outage", async (t) => {
    // The check runs for the second time after the first rename.
    const killer = check('cmp cert.pem "$0" || exit; test ! -e armed || kill -9 $PPID');
    const { agent, file, rotate, read, path, files, hidden } = pair(t, { check: killer });
    await rotate("1");
    await agent.run("--once");
    await rotate("2");
    writeFileSync(path("armed"), "");
    await agent.run("--once");
    assert.equal(files(), "21");

    const spec = { path: path("cert.pem"), isFolder: false, stateDir: undefined };
    await new StateFolder(spec).mark("reload");
    agent.write(file("unix:nobody"));
    await agent.start();
    await agent.logs(/"reloaded"/);
    assert.equal(read("loaded"), "1 1\n1 1\n");
    const back = file();
    Object.assign(back.templates[1]!, { check: undefined });
    await agent.reload(back);
    await until(() => read("loaded") === "1 1\n1 1\n2 2\n" && hidden().length === 0);
  });
});

test("a named group has one reload", async (t) => {
  const { stderr } = await pair(t, { reload: ["true"] }).agent.run("--check");
  assert.match(stderr, /the group tls must have the same reload/);
});

describe("files that share only their reload", () => {
  test("are reloaded once, also if a check needs the later file", async (t) => {
    const { agent, file, rotate, read } = pair(t, {}, {});
    const both = file();
    Object.assign(both.templates[0]!, { check: check('cmp key.pem "$0"') });
    agent.write(both);
    await rotate("1");
    assert.equal((await agent.run("--once")).code, 0);
    await rotate("2");
    await agent.start();
    await agent.logs(/"reloaded"/);
    await rotate("3");
    await until(() => read("loaded").includes("3"));
    assert.equal(read("loaded"), "1 1\n2 2\n3 3\n");
  });

  for (const [fault, ofKey, value] of [
    ["a bad value", {}, "two words"],
    ["too few keys", { "min-keys": 2 }, "1"],
    ["a failing check", { check: check("false") }, "1"],
    ["a missing secret", { files: { password: "none" } }, "1"],
    ["no folder", { target: "source/key.pem" }, "1"],
  ] as const) {
    test(`go on while one of them has ${fault}`, async (t) => {
      const { agent, rotate, read } = pair(t, ofKey, {});
      await agent.start();
      for (const cert of ["1", "2"]) {
        await rotate(cert, value);
        await until(() => read("loaded").endsWith(`${cert}\n`));
      }
      await agent.logs(/the old file stays.*key\.pem/);
      assert.equal(read("key.pem"), "-");
    });
  }

  test("go on while the user may not read the keys of one", async (t) => {
    const { fixture } = await startFixture(t);
    const { agent, file, path, read } = pair(t, { prefix: "closed/" }, { prefix: "open/" });
    for (const line of [
      "put closed/pem key",
      "user add root:pw",
      "user add agent:pw",
      "role add agent",
      "user grant-role agent agent",
      "role grant-permission agent read open/ --prefix",
      "auth enable",
    ]) {
      assert.equal((await fixture.ctl(line)).status, 0, line);
    }
    writeFileSync(path("password"), "pw");
    const cluster = { endpoints: fixture.endpoint, user: "agent", "password-file": "password" };
    agent.write({ ...file(), cluster });
    await agent.start();
    await agent.logs(/key\.pem.*permission denied/);
    const root = fixture.as("root");
    await root.client.put("open/pem", "cert");
    await until(() => read("loaded") === "cert\n");
    await root.ctl("role grant-permission agent read closed/ --prefix");
    await until(() => read("loaded") === "cert\ncert key\n");

    await root.ctl("role revoke-permission agent closed/ --prefix");
    await root.client.put("open/pem", "next");
    await until(() => read("loaded").endsWith("next key\n"));
    await root.ctl("role grant-permission agent read closed/ --prefix");
    await agent.logs(/the file is up to date.*key\.pem/);
  });

  test("go on beside one with a word that has no effect, which fails --check", async (t) => {
    const { agent, rotate, read, path } = pair(t, { source: "dropped" }, {});
    writeFileSync(path("dropped"), "{{ keys.pem 2 }}");
    await rotate("1");
    await agent.start();
    await agent.logs(/key\.pem.*dropped:1:1: .*no effect/);
    await until(() => read("loaded") === "1\n");
    const { code, stderr } = await agent.run("--check");
    assert.match(stderr, /dropped:1:1: .*no effect/);
    assert.equal(code, 1);
  });

  test("are shown and written by --dry-run and --once, which report the failed one", async (t) => {
    const { agent, rotate, read } = pair(t, {}, {});
    await rotate("1", "two words");
    assert.match((await agent.run("--dry-run")).stdout, /^\+1$/m);
    const { code, stderr } = await agent.run("--once");
    assert.match(stderr, /key\.pem: .*source:1:/);
    assert.deepEqual([code, read("loaded")], [1, "1\n"]);
  });
});

test("a check sees the name of the target", async (t) => {
  const fixture = new Fixture(t, member);
  await fixture.keys.put("a", "1");
  for (const name of ["main.tf.json", ".env", "plain"]) {
    await fixture.once({ target: join(fixture.dir, name), check: check('basename "$0" >> seen') });
  }
  assert.equal(fixture.read("seen"), "main.tf.json\n.env\nplain\n");
});

test("a program that a reload starts can print after the agent has ended", async (t) => {
  const wait = "for i in $(seq 1200); do test -e go && break; sleep 0.05; done";
  const program = `(${wait}; head -c 1000000 /dev/zero && echo >&2 && echo yes > alive) &`;
  const { agent, rotate, read, path } = pair(t, { reload: ["sh", "-c", program] }, {});
  await rotate("1");
  assert.equal((await agent.run("--once")).code, 0);
  writeFileSync(path("go"), "");
  await until(() => read("alive") === "yes\n");
});
