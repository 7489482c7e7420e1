import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import { describe, test, type TestContext } from "node:test";
import { assertRefused, assertShown, runCtl } from "../testkit.ts";
import { ctlProgram } from "../../../../test/lib/binaries.ts";
import { endWithUs } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";
import { startFixture } from "../../../../test/lib/clients/fixture.ts";

const hasSpoken = ({ stdout }: ChildProcess): boolean => (stdout as Socket).bytesRead > 0;

async function withCtl(t: TestContext) {
  const { server, fixture } = await startFixture(t);
  const flags = [`--endpoints=${server.endpoints}`, "--command-timeout=1m"];
  const ctl = (line: string) => runCtl([...flags, "service", ...line.split(" ")]);
  const run = (script: string, options: readonly string[] = ["a:1"]) => {
    const args = [...flags, "service", "run", "api", ...options, "--", "sh", "-c", script];
    const child = spawn(ctlProgram("quord"), args);
    endWithUs(child);
    return {
      child,
      output: text(child.stdout),
      status: once(child, "close").then(([code]) => code),
    };
  };
  return { server, fixture, ctl, run };
}

describe("quordctl service", { concurrency: true }, () => {
  test("lists and shows instances, and a stranger's text stays text", async (t) => {
    const { fixture, ctl } = await withCtl(t);
    const owner = fixture.owner([
      { service: "web", address: "w:1" },
      { service: "api", address: "a:1", tags: ["v2", "eu"], metadata: { zone: "b" } },
      { service: "api", address: "[::1]:2", health: "failing", reason: "\x1b[2J\n500" },
    ]);
    await owner.flush();
    await assertShown(ctl, [
      ["list", "api: 1 passing, 1 failing\nweb: 1 passing\n"],
      ["show api", "[::1]:2  failing  (\\x1b[2J\\n500)\na:1      passing  [v2,eu]  zone=b\n"],
    ]);
    const json = async (line: string) => JSON.parse(String((await ctl(`${line} -w json`)).out));
    const counts = { name: "web", passing: 1, failing: 0, drained: 0, absent: 0 };
    assert.deepEqual((await json("list")).services[1], counts);
    assert.deepEqual((await json("show web")).instances, [
      { service: "web", address: "w:1", tags: [], metadata: {}, health: "passing", reason: "" },
    ]);
    assert.match(String((await ctl("show api -w table")).out), /a:1 │ passing │ v2,eu │ +zone=b/);
    await fixture.client.put("services/web/junk", "{}");
    const { status, out, err } = await ctl("show web");
    assert.deepEqual([status, String(out)], [0, "w:1  passing\n"]);
    assert.match(err, /^Warning: the key "services\/web\/junk" is ignored: .*"Addr"\n$/);
  });

  test("drains, shows a drain that has outlived its instance, and undoes it", async (t) => {
    const { fixture, ctl } = await withCtl(t);
    const owner = fixture.owner([{ service: "api", address: "a:1" }]);
    await owner.flush();
    const drained = String((await ctl("drain api a:1 --reason=disk")).out);
    assert.match(drained, /^a:1 {2}drained {2}\(drained at 20[\d:T-]+Z: disk\)\n$/);
    await assertShown(ctl, [
      ["drain api a:1", drained],
      ["drain api a:1 --undo", "a:1  passing\n"],
    ]);
    await ctl("drain api a:1");
    await owner.close({ withdraw: true });
    await assertShown(ctl, [
      ["list", "api: 0 passing, 1 absent\n"],
      ["drain api a:1 --undo", ""],
    ]);
    assert.deepEqual(await fixture.keys(), []);
    const absent =
      "the service api has no instance at a:2; --force drains the address all the same";
    await assertRefused(ctl, [
      ["drain api a:2", 1, absent],
      ["show api", 1, "the service api has no instance"],
      ["drain api a", 128, 'an address is host:port or [IPv6]:port, unlike "a"'],
      ["run api a:1 --meta=zone -- true", 128, '--meta takes name=value, not "zone"'],
    ]);
    assert.match(String((await ctl("drain api a:2 --force")).out), /^a:2 {2}absent /);
  });

  test("show says that a drained instance has registered again, until the next drain", async (t) => {
    const { fixture, ctl } = await withCtl(t);
    // Go programs choose any text for the end of the key.
    const publish = () => fixture.client.put("services/api/7001", '{"Addr":"a:1"}');
    const shown = async (format: string) => String((await ctl(`show api -w ${format}`)).out);
    const isAgain = async () => JSON.parse(await shown("json")).instances[0].isRegisteredAgain;
    await publish();
    await ctl("drain api a:1");
    assert.equal(await isAgain(), false);
    await publish();
    assert.equal(await isAgain(), true);
    for (const format of ["simple", "table"])
      assert.match(await shown(format), /drained, but registered again: it gets traffic/);
    await ctl("drain api a:1");
    assert.match(await shown("simple"), /^a:1 {2}drained {2}\(drained at/);
  });

  test("run keeps a program registered, and passes on input, signals and status", async (t) => {
    const { fixture, ctl, run } = await withCtl(t);
    const script = 'trap "exit 7" TERM; read word; echo "$word"; while :; do sleep 0.1; done';
    const { child, output, status } = run(script, ["a:1", "--tag=v2", "--meta=a=b=c", "--ttl=600"]);
    child.stdin.end("hello\n");
    await until(async () => (await fixture.keys()).length === 1);
    await assertShown(ctl, [["show api", "a:1  passing  [v2]  a=b=c\n"]]);
    await until(() => hasSpoken(child));
    child.kill("SIGTERM");
    assert.deepEqual([await status, await output, await fixture.keys()], [7, "hello\n", []]);
  });

  test("run starts its program while the cluster is away, and obeys a drain", async (t) => {
    const { server, fixture, ctl, run } = await withCtl(t);
    await ctl("drain api a:1 --force");
    await server.kill();
    const { child, status } = run("echo started; cat");
    await until(() => hasSpoken(child));
    await server.restart();
    await until(async () => (await fixture.keys()).length === 2);
    assert.deepEqual(await fixture.keys(), ["services-down/api/a:1", "services-drained/api/a:1"]);
    child.stdin.end();
    assert.equal(await status, 0);
  });
});
