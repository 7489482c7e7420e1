/** Programs on the folders of `quordutl certs`. */
import assert from "node:assert/strict";
import { basename } from "node:path";
import { test, type TestContext } from "node:test";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { ctlProgram, serverProgram, utlProgram } from "../lib/binaries.ts";
import { Daemon, freshFile } from "../lib/daemon.ts";
import { freePort, freePortPair, freshDir, run } from "../lib/processes.ts";
import { eventually } from "../lib/until.ts";
import { Caller } from "./console/caller.ts";
import { ConsoleProcess } from "./console/process.ts";

const DAY_SECONDS = 86_400;
const EXPIRY = /^quord_certificate_expiry_timestamp_seconds\{file="(.*)"\} (.*)$/gm;

async function makeCerts(folder: string, ...more: string[]): Promise<void> {
  const words = ["certs", "m1=127.0.0.1", `--out=${folder}`, ...more];
  const { code, stderr } = await run(utlProgram("quord"), words);
  assert.equal(code, 0, stderr);
}

/** A cluster of one, with an authority of its own. */
async function start(t: TestContext) {
  const [certs, port] = [freshDir(), await freePortPair()];
  const metrics = `http://127.0.0.1:${await freePort()}`;
  await makeCerts(certs);
  const member = new Daemon(serverProgram("quord"), [
    "--name=m1",
    `--members-file=${freshFile("members", `m1=https://127.0.0.1:${port + 1}\n`)}`,
    `--certs=${certs}`,
    `--data-dir=${freshDir()}`,
    `--listen-metrics-urls=${metrics}`,
  ]);
  t.after(() => member.stop("SIGKILL"));
  await member.until(() => member.log.includes("serving client traffic"));
  const endpoint = `127.0.0.1:${port}`;
  const flags = [`--endpoints=${endpoint}`, `--certs=${certs}`];
  const ctl = async (line: string): Promise<string> =>
    `${(await runCtl([...flags, "--command-timeout=60s", ...line.split(" ")])).out}`;
  return { certs, endpoint, metrics, flags, ctl };
}

test("two clusters with different authorities", async (t) => {
  const [from, to] = [await start(t), await start(t)];
  await from.ctl("put colour blue");

  await t.test("make-mirror copies from --certs to --dest-certs", async (t) => {
    const words = ["make-mirror", to.endpoint, `--dest-certs=${to.certs}`, "--dial-timeout=60s"];
    const mirror = new Daemon(ctlProgram("quord"), [...words, ...from.flags]);
    t.after(() => mirror.stop());
    await mirror.until(async () => (await to.ctl("get colour")) === "colour\nblue\n");
  });

  await t.test("the console reads keys with --certs", async (t) => {
    const started = await ConsoleProcess.start(from.flags);
    t.after(() => started.stop());
    const caller = await Caller.of(await started.link());
    assert.match((await caller.ask("GET /v1/keys/colour")).text, /blue/);
  });

  await t.test("a metric has the expiry of each file, and follows a renewal", async () => {
    const daysLeft = async (): Promise<Record<string, number>> => {
      const page = await (await fetch(`${from.metrics}/metrics`)).text();
      const rows = [...page.matchAll(EXPIRY)].map(([, file, seconds]) => [
        basename(file!),
        Math.round((Number(seconds) - Date.now() / 1000) / DAY_SECONDS),
      ]);
      assert.equal(rows.length, 2, "both ports share two files");
      return Object.fromEntries(rows);
    };
    const before = await daysLeft();
    assert.equal(before["m1.crt"], 365);
    assert.ok(before["ca.crt"]! > 365);
    await makeCerts(from.certs, "--days=10");
    await eventually(async () => assert.deepEqual(await daysLeft(), { ...before, "m1.crt": 10 }));
  });
});
