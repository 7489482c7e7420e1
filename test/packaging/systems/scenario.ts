/** What a developer does with the installed package. It runs alike on Windows, macOS and Linux. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { request } from "node:http";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { freePorts } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { readmeAndTourOf } from "../package/readme.ts";
import { ctl, PACKAGE, script, serverFlags, shell, start, utl, withServer } from "./project.ts";

const isWindows = process.platform === "win32";

const valueOf = async (key: string, ...flags: string[]): Promise<string> =>
  (await ctl("get", key, "--print-value-only", ...flags)).trimEnd();

/** `fetch` cannot connect under Wine 8. */
async function ask(method: string, url: string | URL, body?: string): Promise<string> {
  const [answer] = await once(request(url, { method, agent: false }).end(body), "response");
  const content = await text(answer);
  assert.ok(answer.statusCode < 300, content);
  return content;
}

const put = (endpoint: string, key: string, value: string): Promise<string> =>
  ask("PUT", `http://${endpoint}/v1/keys/${key}`, value);

test("the README's commands and programs work", () =>
  withServer(["readme"], async (endpoint) => {
    const blocks = readmeAndTourOf(PACKAGE);
    const lines = blocks
      .filter(({ language }) => language === "sh")
      .flatMap(({ code }) => code.split("\n"))
      .flatMap((line) => /\bquord\w* (\w+ shop\/workers|backup).*/.exec(line)?.[0] ?? []);
    let output = "";
    for (const line of lines)
      output += await shell(line.replace("--once", `--once --endpoints ${endpoint}`)).ends();
    assert.match(output, /Revision 4: 0 added, 1 changed, 0 deleted/);
    assert.ok(existsSync("restored.etcd/member/snap/db"));
    const run = "quordctl run --env shop/ -- node -p process.exitCode=process.env.WORKERS";
    assert.equal(await shell(run).ends(8), "8\n");

    const programs = blocks.filter(({ language }) => language === "ts");
    assert.ok(programs.length > 0);
    for (const { code } of programs) {
      const printed = /console\.log\(.*\/\/ (.*)/.exec(code)![1];
      assert.equal(await script(code.replace("127.0.0.1:2379", endpoint)), `${printed}\n`);
    }
  }));

test("the test server restarts and restores, and a test cluster serves", async () => {
  const output = await script(`
    import { connect } from "quord/client";
    import { cluster, startTestServer } from "quord/testing";
    const server = await startTestServer();
    const client = connect({ endpoints: server.endpoints });
    await client.put("a", "kept");
    await server.restart();
    await server.restore(await server.snapshot());
    const { endpoints } = await cluster(3);
    await connect({ endpoints }).put("a", "1");
    process.stdout.write((await client.get("a")).text, () => process.exit());`);
  assert.equal(output, "kept");
});

test("a second server is refused, and a killed one keeps its writes", async () => {
  const [dir, log] = [resolve("killed/data"), resolve("killed.log")];
  const flags = ["--snapshot-count=10", "--max-wals=1", `--log-outputs=stderr,${log}`];
  const segments = () => readdirSync(join(dir, "member/wal")).filter((it) => it.endsWith(".wal"));
  await withServer([dir, ...flags], async (endpoint) => {
    const second = start("quord", ...(await serverFlags("killed/data")).flags);
    assert.match(await second.ends(1), /another process is using it/);
    // This fills a segment of the log, and takes the snapshots after which it is removed.
    for (let i = 0; i < 90; i++) await eventually(() => put(endpoint, "big", "x".repeat(1e6)));
    await eventually(() => assert.match(segments().join(), /^0+1-\w+\.wal$/));
    await ctl("compact", "90", "--physical");
    await ctl("defrag");
    await put(endpoint, "last", "grün");
  });
  assert.match(readFileSync(log, "utf8"), /saved snapshot/);
  await utl("verify", dir);
  await utl("defrag", "--data-dir", dir);
  await withServer([dir], async () => assert.equal(await valueOf("last"), "grün"));
});

test("snapshots and backups are restored, and a directory is taken over", async () => {
  const [snapshot, backups, wal] = [resolve("saved.db"), resolve("backups"), resolve("own wal")];
  await withServer(["saved"], async (endpoint) => {
    await put(endpoint, "colour", "green");
    await ctl("snapshot", "save", snapshot);
    await start("quord", "backup", "--once", "--endpoints", endpoint, "--to", backups).ends();
  });
  await utl("snapshot", "restore", snapshot, "--data-dir", "a", "--wal-dir", wal);
  await utl("backup", "verify", backups);
  await utl("backup", "restore", backups, "--data-dir", "b");
  await utl("takeover", "b");
  for (const args of [["a", `--wal-dir=${wal}`], ["b"]] as const)
    await withServer(args, async () => assert.equal(await valueOf("colour"), "green"));
});

test("a client is served over TLS, with the certificates of quordutl", async (t) => {
  await utl("certs", "m1=127.0.0.1", "--out", "certs");
  const { flags, endpoint } = await serverFlags("secure");
  const urls = flags.map((flag) => flag.replace("client-urls=http", "$&s"));
  const server = start("quord", ...urls, "--cert-file=certs/m1.crt", "--key-file=certs/m1.key");
  t.after(() => server.kill());
  await server.prints(/ready to serve client requests/);
  const connection = [`--endpoints=https://${endpoint}`, `--cacert=${resolve("certs/ca.crt")}`];
  assert.equal(await ctl(...connection, "put", "a", "1"), "OK\n");
});

test("a killed member of quord dev catches up by the leader's snapshot", async () => {
  const port = await freePorts(6);
  const dev = shell(`quord dev --port ${port} -- --snapshot-count=5 --snapshot-catchup-entries=5`);
  const isCurrent = async (): Promise<void> =>
    assert.equal(await valueOf("count", `--endpoints=127.0.0.1:${port}`), "200");
  try {
    const [, link] = await dev.prints(/console: (http:\S+)\s/);
    assert.match(await ask("GET", new URL("/", link)), /<!doctype html>/i);
    if (isWindows) await dev.type("pause m1").prints(/Windows has no SIGSTOP/);
    await dev.type("kill m1").prints(/m1 ended/);
    for (let i = 1; i <= 200; i++)
      await eventually(() => put(`127.0.0.1:${port + 2}`, "count", `${i}`));
    await dev.type("start m1").prints(/pid/);
    await eventually(isCurrent);
    assert.match(readFileSync("quord-dev/m1.log", "utf8"), /applied snapshot/);
    await dev.type("restart m1").prints(/pid/);
    await eventually(isCurrent);
  } finally {
    await dev.type("quit").ends();
  }
});

if (isWindows) {
  test("what Windows cannot do is refused with the cause", async () => {
    const restart = shell("quordctl run --restart --env shop/ -- node");
    assert.match(await restart.ends(128), /process group/);
    assert.match(await shell("quord shims links").ends(1), /through a link/);
    const { flags } = await serverFlags("Q:\\data");
    assert.match(await start("quord", ...flags).ends(1), /no such device/);
  });
}
