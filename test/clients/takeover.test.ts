/** What members, `doctor`, a backup and an agent do after a takeover. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { Fixture } from "../../src/server/serve/listed-testkit.ts";
import { AgentProcess } from "../lib/agent.ts";
import { ROOT, serverProgram } from "../lib/binaries.ts";
import { endWithUs, freePort, run } from "../lib/processes.ts";
import { eventually } from "../lib/until.ts";

const endpointsOf = (cluster: Fixture, names: string): string[] =>
  [...names].map((name) => cluster.process(name).endpoint);

async function doctor(cluster: Fixture, names: string): Promise<string> {
  const endpoints = `--endpoints=${endpointsOf(cluster, names)}`;
  const { out, err } = await runCtl([endpoints, "doctor", "-w", "json"]);
  // Some checks look for the absence of a finding, which an empty output would satisfy.
  assert.match(`${out}`, /"findings"/, `${err}`);
  return `${out}`;
}

const doctorSays = (cluster: Fixture, names: string, pattern: RegExp): Promise<void> =>
  eventually(async () => assert.match(await doctor(cluster, names), pattern));

async function takeOver(cluster: Fixture, name: string, ...flags: string[]): Promise<void> {
  await cluster.kill(name);
  const { code, stderr } = await run(join(ROOT, "bin/quordutl"), [
    "takeover",
    join(cluster.root, name),
    ...flags,
  ]);
  assert.equal(code, 0, stderr);
}

test("an old quorum gives way to the voter that has taken over, and rejoins one by one", async (t) => {
  const cluster = await Fixture.of(t, "abc");
  await cluster.start("abc");
  await cluster.notified("abc");
  await cluster.kill("bc");
  await doctorSays(cluster, "a", /waits for a quorum.*quordutl takeover/s);
  assert.doesNotMatch(await doctor(cluster, "a"), /restore/);
  // A second run must not forget the first cluster.
  await takeOver(cluster, "a");
  await takeOver(cluster, "a");
  await cluster.start("bc");
  await cluster.notified("bc");

  await cluster.start("a");
  await cluster.notified("a");
  await cluster.put("a");
  for (const name of "bc") await cluster.waits(name, "two-clusters", /a takeover has replaced/);
  await doctorSays(cluster, "b", /old cluster, stop it, move its data away/);
  await cluster.wipe("b");
  await cluster.start("b");
  await cluster.voters("ab");

  // The member that has joined knows of the takeover, too.
  await cluster.kill("ac");
  await cluster.start("c");
  await cluster.waits("c", "two-clusters", /b has the new one/);
  await cluster.wipe("c");
  await cluster.start("ac");
  await cluster.hasKey("c");
});

test("a takeover leaves a survivor that lacks writes of a running one, and works on that one", async (t) => {
  const cluster = await Fixture.of(t, "abcd");
  await cluster.start("abcd");
  await cluster.notified("abcd");
  await cluster.put("d");
  await cluster.kill("d");
  await cluster.put("c");
  await cluster.kill("ab");
  const { code, stderr } = await run(join(ROOT, "bin/quordutl"), [
    "takeover",
    join(cluster.root, "d"),
  ]);
  assert.equal(code, 1);
  assert.match(stderr, /its log ends with entry \d+.*Take over on the member with the latest log/s);
  await takeOver(cluster, "c");
});

test("a dry run by URL compares members that have started again without a quorum", async (t) => {
  const cluster = await Fixture.of(t, "abcde");
  await cluster.start("abcde");
  await cluster.notified("abcde");
  await cluster.put("d");
  await cluster.kill("d");
  await cluster.put("c");
  await cluster.kill("abce");
  await cluster.wipe("a");
  const dryRun = (name: string) =>
    run(join(ROOT, "bin/quordutl"), ["takeover", cluster.peerUrl(name), "--dry-run"]);
  assert.match((await dryRun("d")).stderr, /cannot be compared/);
  await cluster.start("acd");
  await eventually(async () => {
    const { code, stderr } = await dryRun("d");
    assert.equal(code, 1);
    assert.match(stderr, /Take over on the member with the latest log/);
  });
  const { code, stdout, stderr } = await dryRun("c");
  assert.deepEqual(
    [code, stdout],
    [0, 'No member that is reached has later writes than "c"\n'],
    stderr,
  );
});

test("a drill blocks no repair, and doctor and an agent report the two clusters", async (t) => {
  const cluster = await Fixture.of(t, "abr");
  cluster.roles = { r: "replica" };
  cluster.list("ar");
  await cluster.start("ar");
  await cluster.notified("ar");
  await takeOver(cluster, "r", "--force");
  cluster.list("abr");
  await cluster.start("r");
  await cluster.notified("r");
  await cluster.start("b");
  await cluster.voters("?ab", "b");
  await doctorSays(cluster, "a", /If r was in a drill, stop it/);
  for (const names of ["ar", "ra"])
    await doctorSays(
      cluster,
      names,
      /"critical",\s*"title":\s*"The endpoints belong to two clusters/,
    );

  const listen = `127.0.0.1:${await freePort()}`;
  const fileOf = (names: string): object => ({
    cluster: { endpoints: endpointsOf(cluster, names) },
    services: [{ name: "api", address: "127.0.0.1:80" }],
    http: { listen },
  });
  await using agent = await new AgentProcess(fileOf("ar")).start();
  await agent.logs(/went back to an earlier cluster/);
  assert.match(await (await fetch(`http://${listen}/health`)).text(), /earlier cluster/);
  await agent.reload(fileOf("a"));
  await cluster.until(async () => (await fetch(`http://${listen}/health`)).ok);

  await cluster.put("a");
  await cluster.wipe("r");
  await cluster.start("r");
  await cluster.hasKey("r");
});

test("doctor reports the backup that a takeover has stopped, until a new one runs", async (t) => {
  const cluster = await Fixture.of(t, "a");
  await cluster.start("a");
  await cluster.notified("a");
  const quord = serverProgram("quord");
  const backupTo = (folder: string): string[] => {
    mkdirSync(join(cluster.root, folder), { recursive: true });
    return [
      "backup",
      `--endpoints=${endpointsOf(cluster, "a")}`,
      `--to=${join(cluster.root, folder)}`,
    ];
  };
  assert.equal((await run(quord, [...backupTo("old"), "--once"])).code, 0);
  assert.doesNotMatch(await doctor(cluster, "a"), /stopped/);

  await takeOver(cluster, "a");
  await cluster.start("a");
  await doctorSays(cluster, "a", /backup may have stopped/);
  assert.equal((await run(quord, backupTo("old"))).code, 1);
  await doctorSays(cluster, "a", /backup has stopped.*an empty destination/s);

  const backup = spawn(quord, backupTo("new"), { stdio: "ignore" });
  endWithUs(backup);
  t.after(() => backup.kill("SIGKILL"));
  await eventually(async () => assert.doesNotMatch(await doctor(cluster, "a"), /stopped/));
});
