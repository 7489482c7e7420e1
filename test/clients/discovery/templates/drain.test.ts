/** A real agent takes its instance out of discovery while it restarts the program. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { openStage } from "../../../../src/apps/templates/machine-testkit.ts";
import { AgentProcess } from "../../../lib/agent.ts";
import { clientOf, oneMember, startFixture } from "../../../lib/clients/fixture.ts";
import { until } from "../../../lib/until.ts";

const member = await oneMember();

interface Variant {
  readonly port?: number;
  readonly hasCheck?: boolean;
  readonly within?: string;
  /** Another member than that of this file. */
  readonly endpoint?: string;
}

/** The program is up while the file `up` exists. */
async function start(t: TestContext, name: string, reload: string, variant: Variant = {}) {
  const { port = 80, hasCheck = true, within = "10m", endpoint = member.endpoint } = variant;
  const client = clientOf(t, { endpoint });
  const address = `127.0.0.1:${port}`;
  const check = { command: ["test", "-e", "up"], interval: "100ms", timeout: "1m" };
  const fileWith = (changes: object): object => ({
    cluster: { endpoints: [endpoint], "lease-ttl": "10m" },
    machine: `${name}${port}`,
    services: [
      // Left to itself, this check would never notice the restart.
      { name, address, ...(hasCheck && { check: { ...check, failures: 100_000 } }) },
      { name: `${name}-other`, address },
    ],
    templates: [
      {
        key: name,
        target: "out",
        reload: ["sh", "-c", reload],
        stages: true,
        healthy: { ...check, within },
        drain: [name],
        "drain-delay": "10ms",
        ...changes,
      },
    ],
  });
  const agent = new AgentProcess(fileWith({}));
  t.after(() => agent.stop());
  const path = (file: string): string => join(agent.dir, file);
  const isListed = async (service = name): Promise<boolean> =>
    (await client.range({ prefix: `services/${service}/${address}` }).toArray()).length > 0;
  /** Fails if the instance is listed at any look during the next second. */
  const staysOut = async (): Promise<void> => {
    for (let look = 0; look < 20; look++, await sleep(50)) assert.equal(await isListed(), false);
  };
  for (const file of ["up", "out"]) writeFileSync(path(file), "1");
  await client.put(name, "1");
  await agent.start();
  await until(async () => (await isListed()) && (await isListed(`${name}-other`)));
  return { client, agent, path, isListed, staysOut, fileWith };
}

test("an instance is drained from before the reload until its program is healthy", async (t) => {
  const { client, agent, path, isListed } = await start(t, "one", "rm up");
  await client.put("one", "2");
  await until(() => !existsSync(path("up")));
  assert.deepEqual([await isListed(), await isListed("one-other")], [false, true]);
  await agent.logs(/"reloaded"/);
  assert.equal(await isListed(), false);
  writeFileSync(path("up"), "");
  await until(isListed);
});

test("the next agent does not list a program that is still starting", async (t) => {
  const { client, agent, path, isListed } = await start(t, "two", "rm up");
  await client.put("two", "2");
  await agent.logs(/"reloaded"/);
  await agent.stop();
  await agent.start();
  await agent.logs(/an instance is failing/);
  assert.equal(await isListed(), false);
  writeFileSync(path("up"), "");
  await until(isListed);
});

test("a program that refuses the reload and stays healthy gets its traffic back", async (t) => {
  const { client, agent, path, isListed } = await start(t, "three", "test ! -e refuses");
  writeFileSync(path("refuses"), "");
  await client.put("three", "2");
  await agent.logs(/the reload will be tried again/);
  await until(isListed);
  rmSync(path("refuses"));
  await agent.logs(/"reloaded"/);
});

test("the next agent does not list a starting program whose instance has no check", async (t) => {
  const { client, agent, path, isListed, staysOut } = await start(t, "four", "rm up", {
    hasCheck: false,
  });
  await client.put("four", "2");
  await agent.logs(/"reloaded"/);
  await agent.stop();
  await agent.start();
  await staysOut();
  writeFileSync(path("up"), "");
  await until(isListed);
});

test("a drain outlasts a SIGHUP that changes its entry", async (t) => {
  const { client, agent, path, isListed, staysOut, fileWith } = await start(t, "five", "rm up");
  await client.put("five", "2");
  await agent.logs(/"reloaded"/);
  await agent.reload(fileWith({ "drain-delay": "20ms" }));
  await staysOut();
  writeFileSync(path("up"), "");
  await until(isListed);
});

test("a SIGHUP that takes drain out of the file ends the drain", async (t) => {
  const { client, agent, isListed, fileWith } = await start(t, "six", "rm up");
  await client.put("six", "2");
  await agent.logs(/"reloaded"/);
  await agent.reload(fileWith({ drain: undefined, "drain-delay": undefined }));
  await until(isListed);
});

/** Machines with one service. Each program stays down after a reload, until the test brings it up. */
async function startMany(t: TestContext, name: string, count: number, variant: Variant = {}) {
  const reload = "rm -f up; cat out >> loads";
  const ports = Array.from({ length: count }, (_, at) => 80 + at);
  const all = await Promise.all(ports.map((port) => start(t, name, reload, { ...variant, port })));
  const machines = all.map(({ path, ...rest }) => ({
    ...rest,
    loads: (): string => (existsSync(path("loads")) ? readFileSync(path("loads"), "utf8") : ""),
    isDown: (): boolean => !existsSync(path("up")),
    goDown: (): void => rmSync(path("up")),
    comeUp: (): void => writeFileSync(path("up"), ""),
  }));
  /** Resolves with the machines that are down, once each other one has loaded a file or waits. */
  const settled = async () => {
    await until(() => machines.every((it) => it.loads() || it.agent.log.includes("its turn")));
    const down = () => machines.filter((it) => it.isDown() && it.loads());
    await until(() => down().length > 0);
    return down();
  };
  return { client: all[0]!.client, machines, settled };
}

test("a put takes at most half of the instances out of discovery, and reaches all", async (t) => {
  const { client, machines, settled } = await startMany(t, "seven", 4);
  await client.put("seven", "2");
  while (machines.some(({ loads }) => loads() === "")) {
    const down = await settled();
    assert.ok((await client.range({ prefix: "services/seven/" }).toArray()).length >= 2);
    for (const { comeUp } of down) comeUp();
  }
  assert.deepEqual(new Set(machines.map(({ loads }) => loads())), new Set(["2"]));
});

test("a rollback reloads a broken machine at once, and a waiting one skips the bad file", async (t) => {
  const { client, machines, settled } = await startMany(t, "eight", 2);
  await client.put("eight", "b");
  const [broken] = await settled();
  const waiting = machines.find((it) => it !== broken)!;
  await client.put("eight", "1");
  await until(() => broken!.loads() === "b1");
  await until(() => waiting.agent.log.split("wrote a file").length === 3);
  broken!.comeUp();
  await until(waiting.loads);
  assert.equal(waiting.loads(), "1");
});

test("a program that does not come back holds up no other machine", async (t) => {
  const { client, machines } = await startMany(t, "nine", 2, { within: "1s" });
  await client.put("nine", "2");
  await until(() => machines.every(({ loads }) => loads() === "2"));
});

test("the machines of a stage's batch do not wait for each other", async (t) => {
  const { client, machines } = await startMany(t, "shop", 2);
  const stage = await openStage({ client }, { shop: "2" }, { name: "shop" });
  await stage.name("shop80", "shop81");
  await until(() => machines.every(({ loads }) => loads() === "2"));
});

async function startOwnMember(t: TestContext) {
  const { server, fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  return { server, fixture, endpoint: fixture.endpoint };
}

test("in a full store, a machine waits with its reload until there is room", async (t) => {
  const { server, endpoint } = await startOwnMember(t);
  const { client, machines, settled } = await startMany(t, "ten", 2, { endpoint });
  await client.put("ten", "2");
  const [first] = await settled();
  const second = machines.find((it) => it !== first)!;
  await server.fillDatabase();
  first!.comeUp();
  await until(() => second.loads() || second.agent.log.includes("the store is full"));
  assert.equal(second.loads(), "");
  await server.freeDatabase();
  await until(second.loads);
});

test("in a full store, --abort repairs a broken program, and a healthy one waits for room", async (t) => {
  const { server, fixture, endpoint } = await startOwnMember(t);
  const { client, machines } = await startMany(t, "shop", 2, { endpoint });
  const stage = await openStage({ client }, { shop: "2" }, { name: "shop" });
  await stage.name("shop80", "shop81");
  await until(() => machines.every(({ loads }) => loads() === "2"));
  for (const { comeUp } of machines) comeUp();
  for (const { isListed } of machines) await until(isListed);
  await server.fillDatabase();
  const [broken, healthy] = [machines[0]!, machines[1]!];
  broken.goDown();
  await broken.agent.logs(/the program is not healthy/);
  const { out, err } = await fixture.ctl("deploy shop --abort --yes");
  assert.match(out + err, /the store is full/);
  await until(() => broken.loads() === "21");
  broken.comeUp();
  await healthy.agent.logs(/the store is full: make room/);
  assert.equal(healthy.loads(), "2");
  for (const { isListed } of machines) assert.equal(await isListed(), true);
  await server.freeDatabase();
  await until(() => healthy.loads() === "21");
});

test("an agent that may not read its neighbours says so at its start, and does not reload", async (t) => {
  const { fixture, endpoint } = await startOwnMember(t);
  const [address, grant] = ["127.0.0.1:80", "role grant-permission web"];
  await fixture.client.put("shop", "1");
  for (const line of [
    "user add root:pw",
    "user grant-role root root",
    "user add web:pw",
    "role add web",
    "user grant-role web web",
    `${grant} read shop`,
    `${grant} readwrite rollout-reports/ --prefix`,
    ...["", "-down", "-drained"].map((it) => `${grant} read services${it}/shop/${address}`),
    "auth enable",
  ])
    assert.equal((await fixture.ctl(line)).status, 0, line);
  const root = fixture.as("root");
  const entry = { key: "shop", target: "out", reload: ["touch", "reloaded"], report: true };
  const agent = new AgentProcess({
    cluster: { endpoints: [endpoint], user: "web", password: "pw" },
    services: [{ name: "shop", address }],
    templates: [{ ...entry, healthy: { command: ["true"] }, drain: "shop", "drain-delay": "1ms" }],
  });
  t.after(() => agent.stop());
  writeFileSync(join(agent.dir, "out"), "1");
  await agent.start();
  const says = (pattern: RegExp): Promise<void> =>
    until(async () => pattern.test((await root.ctl("rollout shop")).out));
  await says(/failed.*grant the agent's user read on .*"services-down\/shop\/"/);
  await root.client.put("shop", "2");
  await agent.logs(/the reload will be tried again.*is not registered: .*permission denied/);
  for (const name of ["services", "services-down"])
    await root.ctl(`${grant} readwrite ${name}/shop/${address}`);
  await agent.logs(/the reload will be tried again.*grant the agent's user/);
  assert.equal(existsSync(join(agent.dir, "reloaded")), false);
  await root.ctl(`${grant} read services --prefix`);
  await agent.logs(/"reloaded"/);
  await says(/current/);
});

test("a deployment fails, with the cause, on an agent that may not drain", async (t) => {
  const { fixture, endpoint } = await startOwnMember(t);
  const address = "127.0.0.1:80";
  const grant = "role grant-permission web";
  await fixture.client.put("shop", "1");
  for (const line of [
    "user add root:pw",
    "user grant-role root root",
    "user add web:pw",
    "role add web",
    "user grant-role web web",
    `${grant} read shop`,
    `${grant} readwrite rollout- --prefix`,
    ...["", "-down", "-drained"].map((it) => `${grant} readwrite services${it}/shop/${address}`),
    "auth enable",
  ])
    assert.equal((await fixture.ctl(line)).status, 0, line);
  const root = fixture.as("root");
  const entry = { key: "shop", target: "out", reload: ["true"], stages: true };
  const agent = new AgentProcess({
    cluster: { endpoints: [endpoint], user: "web", password: "pw" },
    services: [{ name: "shop", address }],
    templates: [{ ...entry, healthy: { command: ["true"] }, drain: "shop", "drain-delay": "1ms" }],
  });
  t.after(() => agent.stop());
  writeFileSync(join(agent.dir, "out"), "1");
  writeFileSync(join(agent.dir, "next"), "2");
  await agent.start();
  await until(async () => (await root.ctl("rollout shop")).out.includes("may not drain"));
  const { status, out, err } = await root.ctl(`deploy shop ${join(agent.dir, "next")} --yes`);
  assert.notEqual(status, 0);
  assert.match(out + err, /may not drain: grant/);
  assert.equal((await root.ctl("get shop --print-value-only")).out, "1\n");
});

test("entries that share a reload drain the services of all of them", async (t) => {
  const { client, agent, isListed, fileWith } = await start(t, "eleven", "rm up");
  const file = fileWith({}) as { templates: object[] };
  const other = { key: "eleven-other", target: "other", drain: ["eleven-other"] };
  writeFileSync(join(agent.dir, "other"), "1");
  await client.put("eleven-other", "1");
  await agent.reload({
    ...file,
    templates: [...file.templates, { ...file.templates[0], ...other }],
  });
  await client.put("eleven", "2");
  await agent.logs(/"reloaded"/);
  assert.deepEqual([await isListed(), await isListed("eleven-other")], [false, false]);
});

test("a file whose drain does not fit into one transaction is refused", async (t) => {
  const { agent, fileWith } = await start(t, "twelve", "true");
  const fileOf = (length: number): object => ({
    ...fileWith({}),
    services: Array.from({ length }, (_, at) => ({
      name: "twelve",
      address: `127.0.0.1:${80 + at}`,
    })),
  });
  assert.match(await agent.reload(fileOf(41)), /41 instances.*at most 40/);
  assert.match(await agent.reload(fileOf(40)), /^reloaded/);
  await clientOf(t, member).put("twelve", "2");
  await agent.logs(/"reloaded"/);
});
