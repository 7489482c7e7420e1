import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { serverProgram } from "../../../../test/lib/binaries.ts";
import { answers } from "../../../../test/lib/probe.ts";
import { endWithUs, freePortPair, freshDir } from "../../../../test/lib/processes.ts";

/** A running `quord dev` and its output. */
function startDev(...args: string[]) {
  const child = spawn(serverProgram("quord"), ["dev", ...args], {
    stdio: ["pipe", "pipe", "pipe"],
  });
  endWithUs(child);
  let text = "";
  let check = () => {};
  const read = (chunk: Buffer) => {
    text += chunk;
    check();
  };
  child.stdout.on("data", read);
  child.stderr.on("data", read);
  const exited = once(child, "close").then(([code]) => code as number);
  return {
    exited,
    text: () => text,
    /** Resolves when the output matches. */
    until: (pattern: RegExp) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      check = () => {
        if (pattern.test(text)) resolve();
      };
      read(Buffer.alloc(0));
      return Promise.race([promise, exited.then(() => assert.match(text, pattern))]);
    },
    say: (line: string) => child.stdin.write(`${line}\n`),
    signal: (signal: NodeJS.Signals) => child.kill(signal),
  };
}

test("quord dev starts a cluster, kills and restarts members by name, and keeps its directory from a second run", async () => {
  const dir = join(freshDir(), "dev");
  const port = await freePortPair();
  const dev = startDev("--members", "1", "--data-dir", dir, "--port", `${port}`);
  await dev.until(/put greeting hello/);
  assert.match(dev.text(), new RegExp(`--endpoints 127.0.0.1:${port} `));
  await dev.until(/\nhere: .*\nconsole: http:\S+\n/);
  dev.say("console");
  await dev.until(/\nconsole: .*\nconsole: .*\n/);
  for (const [, origin, code] of dev.text().matchAll(/console: (.*)\/#code=(.*)/g)) {
    const body = JSON.stringify({ code });
    const answer = await fetch(`${origin}/api/session`, { method: "POST", body });
    assert.match(await answer.text(), new RegExp(`"endpoints":\\["127.0.0.1:${port}"]`));
  }
  const statusFor = async (origin: string): Promise<number> => {
    const post = { method: "POST", headers: { origin }, body: '{"key":"YQ=="}' };
    return (await fetch(`http://127.0.0.1:${port}/v3/kv/range`, post)).status;
  };
  assert.equal(await statusFor("http://localhost:5173"), 200);
  assert.equal(await statusFor("https://other.example"), 403);
  const pid = Number(readFileSync(join(dir, "m1.pid"), "utf8"));
  dev.say("kill m1");
  await dev.until(/m1 ended: SIGKILL/);
  assert.throws(() => process.kill(pid, 0));
  dev.say("start m1");
  await dev.until(new RegExp(`m1 .* pid (?!${pid})\\d+\\n$`));
  while (!(await answers(port))) await new Promise((resolve) => setTimeout(resolve, 20));
  dev.say("status");
  await dev.until(/m1 .* leads in term \d+, revision 1/);
  const second = startDev("--members", "1", "--data-dir", dir, "--port", `${port}`);
  assert.equal(await second.exited, 1);
  assert.match(second.text(), /still there: m1.pid/);
  dev.signal("SIGTERM");
  assert.equal(await dev.exited, 0);
  assert.ok(!existsSync(join(dir, "m1.pid")));
  assert.equal(await answers(port, 200), false);
  const third = startDev("--members", "3", "--data-dir", dir);
  assert.equal(await third.exited, 1);
  assert.match(third.text(), new RegExp(`holds a cluster of --members 1 --port ${port}:`));
});

test("quord dev names the ports that are in use, and starts nothing", async () => {
  const dir = join(freshDir(), "dev");
  const other = createServer().listen(await freePortPair(), "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as AddressInfo;
  const dev = startDev("--members", "1", "--data-dir", dir, "--port", `${port}`);
  assert.equal(await dev.exited, 1);
  assert.equal(dev.text(), `quord dev: ports in use: ${port}; --port chooses others\n`);
  assert.ok(!existsSync(join(dir, "m1")));
  other.close();
});

test("a signal during the check of the ports starts no member", async () => {
  const dir = join(freshDir(), "dev");
  const args = ["--members=1", `--port=${await freePortPair()}`, `--data-dir=${dir}`];
  // A member would be started with this script, too, and must not start another.
  const script = `
    if (process.argv.includes("--name")) process.exit(1);
    const { runDev } = await import(${JSON.stringify(join(import.meta.dirname, "dev.ts"))});
    const running = runDev(${JSON.stringify(args)});
    process.emit("SIGTERM");
    process.exit(await running);`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: "ignore" });
  assert.deepEqual(await once(child, "exit"), [0, null]);
  assert.ok(!readdirSync(dir).includes("m1.log"));
});

test("a damaged file of the cluster's shape is named, with the way out", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "dev.json"), '{"mem');
  const dev = startDev(`--data-dir=${dir}`);
  assert.equal(await dev.exited, 1);
  assert.match(dev.text(), /dev.json is damaged: delete it/);
});
