/** Files that are copies of keys, and the reports of agents and of `quordctl run`. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { AgentProcess } from "../../../lib/agent.ts";
import { ctlProgram } from "../../../lib/binaries.ts";
import { Fixture as Callers, oneMember, PATIENT } from "../../../lib/clients/fixture.ts";
import { endWithUs } from "../../../lib/processes.ts";
import { until } from "../../../lib/until.ts";
import { Fixture, RELOAD } from "./fixture.ts";

const member = await oneMember();
const cluster = { endpoints: [member.endpoint], "lease-ttl": "10m" };
const DRAINING = { reload: ["true"], drain: ["api"], report: true, healthy: { tcp: ":80" } };

function callersOf(t: TestContext, prefix: string) {
  const callers = new Callers({ endpoints: member.endpoint, timeoutMs: 60_000 });
  t.after(() => callers.close());
  const lists = (pattern: RegExp): Promise<void> =>
    until(async () => pattern.test((await callers.ctl(`rollout ${prefix}`)).out));
  const arrives = async (): Promise<void> =>
    assert.equal((await callers.ctl(`rollout ${prefix} --wait 1m`)).status, 0);
  return { client: callers.client, lists, arrives };
}

describe("copies and reports", { concurrency: true }, () => {
  test("a key is copied byte for byte, and its neighbours are not", async (t) => {
    const fixture = new Fixture(t, member);
    const options = { source: undefined, prefix: undefined, key: `${fixture.prefix}a` };
    await fixture.keys.put("a.bak", "other");
    await assert.rejects(
      fixture.once(options, { timeoutMs: 5000 }),
      /the key ".*a" does not exist/,
    );
    const values = ["efbbbf613a20310d0a", "fffe6100", "e900ffeda080efbfbd", "7b7b207d7d", ""];
    for (const hex of values) {
      await fixture.keys.put("a", Buffer.from(hex, "hex"));
      await fixture.once(options);
      assert.equal(readFileSync(fixture.target, "hex"), hex);
    }
  });

  test("an agent says why a file is not in force, without values or output", async (t) => {
    const { client, lists, arrives } = callersOf(t, "one/");
    const file = {
      key: "one/app.yaml",
      target: "app.yaml",
      check: ["sh", "-c", "! grep bad {file}"],
      reload: ["sh", "-c", "cat app.yaml; test ! -e broken"],
      report: true,
    };
    await using agent = new AgentProcess({ cluster, machine: "web1", templates: [file] });
    const text = (): string => readFileSync(join(agent.dir, "app.yaml"), "utf8");
    await agent.start();
    await lists(/^web1 {2}failed .*\(the key "one\/app.yaml" does not exist\)\n$/);
    await client.put(file.key, "good");
    await arrives();
    await client.put(file.key, "bad secret");
    await lists(/failed .*\(check: exit status 1\)\n$/);
    await client.put(file.key, "good");
    await arrives();
    writeFileSync(join(agent.dir, "broken"), "");
    await client.put(file.key, "secret");
    await lists(/failed .*\(reload: exit status 1\)\n$/);
    rmSync(join(agent.dir, "broken"));
    await arrives();
    await client.delete(file.key);
    await lists(/does not exist/);
    assert.equal(text(), "secret");
    await agent.stop();
    await lists(/^$/);
  });

  test("a file is behind until its reload has ended, and a change is one write", async (t) => {
    const { client, lists, arrives } = callersOf(t, "two/");
    const reload = ["sh", "-c", "touch begun; while test -e slow; do sleep 0.05; done"];
    const file = {
      source: "t",
      prefix: "two/",
      target: "out",
      reload,
      timeout: "9m",
      report: true,
    };
    await using agent = new AgentProcess({ cluster, machine: "web2", templates: [file] });
    const writes = async (): Promise<number> =>
      (await client.range({ prefix: "rollout-reports/web2/" }).toArray())[0]!.version;
    writeFileSync(join(agent.dir, "t"), "{{ keys.a | number }}");
    await client.put("two/a", "1");
    await agent.start();
    await arrives();
    const before = await writes();
    rmSync(join(agent.dir, "begun"));
    writeFileSync(join(agent.dir, "slow"), "");
    await client.put("two/a", "2");
    await until(() => existsSync(join(agent.dir, "begun")));
    await lists(/behind/);
    rmSync(join(agent.dir, "slow"));
    await arrives();
    assert.equal(await writes(), before + 1);
    await client.put("two/a", "secret");
    await lists(/failed .*\(the template cannot be rendered\)\n$/);
    await agent.reload({ cluster, machine: "web2", templates: [] });
    await lists(/^$/);
  });

  test("a reload whose marker cannot be read has not succeeded, and runs later", async (t) => {
    const fixture = new Fixture(t, member);
    const { lists, arrives } = callersOf(t, fixture.prefix);
    const marker = join(fixture.dir, await fixture.own("reload"));
    fixture.write("broken", "");
    await fixture.keys.put("a", "1");
    fixture.start({ reload: RELOAD, report: true });
    await lists(/reload: exit status 1/);
    symlinkSync(marker, `${marker}-loop`);
    renameSync(`${marker}-loop`, marker);
    await lists(/failed .*symbolic links/);
    rmSync(join(fixture.dir, "broken"));
    fixture.write("marker", "");
    renameSync(join(fixture.dir, "marker"), marker);
    await arrives();
    assert.equal(fixture.read("reloads"), "1\n");
  });

  test("a change that was first made in the file by hand is reloaded too", async (t) => {
    const fixture = new Fixture(t, member);
    const { arrives } = callersOf(t, fixture.prefix);
    await fixture.keys.put("a", "1");
    fixture.start({ reload: RELOAD, report: true });
    await arrives();
    fixture.write("out", "2\n");
    await fixture.keys.put("a", "2");
    await arrives();
    await fixture.keys.put("a", "2");
    await arrives();
    assert.equal(fixture.read("reloads"), "1\n2\n");
  });

  for (const first of ["bad", undefined]) {
    test(`a change by hand is reloaded, if the key was ${first ?? "missing"} at the start`, async (t) => {
      const fixture = new Fixture(t, member);
      const { lists, arrives } = callersOf(t, fixture.prefix);
      fixture.write("out", "1\n");
      if (first !== undefined) await fixture.keys.put("a", first);
      fixture.start({ check: ["sh", "-c", "! grep bad {file}"], reload: RELOAD, report: true });
      await lists(/failed/);
      fixture.write("out", "2\n");
      await fixture.keys.put("a", "2");
      await arrives();
      assert.equal(fixture.read("reloads"), "2\n");
    });
  }

  test("the file that an agent finds at its start needs no reload", async (t) => {
    const fixture = new Fixture(t, member);
    const { lists, arrives } = callersOf(t, fixture.prefix);
    fixture.write("out", "1\n");
    fixture.start({ reload: RELOAD, report: true });
    await lists(/failed/);
    await fixture.keys.put("a", "1");
    await arrives();
    assert.equal(fixture.read("reloads"), undefined);
  });

  test("after a crash within a replacement, the file that is put back is in force", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("out", "2\n");
    fixture.write(".out.quord-old", "1\n");
    fixture.write(".out.quord-undo", "");
    await fixture.keys.put("a", "1");
    await fixture.once({ reload: RELOAD, report: true });
    assert.deepEqual([fixture.read("out"), fixture.read("reloads")], ["1\n", undefined]);
  });

  test("a file that cannot be copied or reported is refused with the cause", async () => {
    for (const [more, cause] of [
      [{ key: "a", prefix: "b/" }, /prefix: does not go with key/],
      [{ key: "rollout-reports/a", report: true }, /each report would cause the next/],
      [{}, /the key source is missing/],
      [{ prefix: "a/", vars: { a: "b" } }, /vars: needs source or source-key/],
      [{ prefix: "a/", check: ["test", "{file}"] }, /check needs \{folder\}/],
      [{ key: "a", reload: ["true"], drain: ["api"] }, /drain: needs healthy/],
      [{ key: "a", ...DRAINING }, /has no instance of api/],
      [{ "source-key": "a", services: ["api"], ...DRAINING }, /drain does not go with services/],
      [{ "source-key": "a", services: ["web"], ...DRAINING }, /drain does not go with services/],
    ] as const) {
      const agent = new AgentProcess({ templates: [{ target: "out", ...more }] });
      assert.match((await agent.run("--check")).stderr, cause);
    }
  });

  test("a key replaces neither the agent's file nor the target of another entry", async (t) => {
    const { client } = callersOf(t, "four/");
    const templates = [
      { prefix: "four/", target: "." },
      { key: "four-other", target: "other" },
    ];
    const agent = new AgentProcess({ cluster, templates });
    await client.put("four-other", "1");
    for (const name of ["agent.yaml", "other"]) {
      await client.put(`four/${name}`, "2");
      assert.match((await agent.run("--once")).stderr, /the agent uses that file otherwise/);
      await client.delete(`four/${name}`);
    }
    assert.match(readFileSync(agent.file, "utf8"), /templates/);
  });

  test("run reports the keys that its program was started with", async (t) => {
    const { client, lists, arrives } = callersOf(t, "three/");
    await client.put("three/port", "1");
    const flags = [
      "--env=three/",
      "--restart",
      "--restart-within=0s",
      "--report",
      "--machine=web3",
    ];
    const program = ["sh", "-c", "echo $PORT; exec sleep 600"];
    const args = [`--endpoints=${member.endpoint}`, ...PATIENT, "run", ...flags, "--", ...program];
    const child = spawn(ctlProgram("quord"), args, { stdio: ["ignore", "pipe", "ignore"] });
    endWithUs(child);
    let printed = "";
    child.stdout.on("data", (text) => (printed += text));
    await until(() => printed === "1\n");
    await client.put("three/port", "2");
    await arrives();
    await until(() => printed === "1\n2\n");
    await client.put("three/path", "/tmp");
    await lists(/^web3 {2}failed {3}sh {2}\(the keys cannot be used as variables/);
    await client.delete("three/path");
    await arrives();
    child.kill();
    await once(child, "close");
    await lists(/^$/);
    assert.equal(printed, "1\n2\n");
  });
});
