import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect } from "../../../client/sdk/index.ts";
import { ctlProgram, serverProgram } from "../../../../test/lib/binaries.ts";
import { endWithUs, freePort, freshDir, run } from "../../../../test/lib/processes.ts";
import { atTerminal, textOfTerminal } from "../../../../test/lib/terminal.ts";
import { until } from "../../../../test/lib/until.ts";

const QUORD = serverProgram("quord");
const READY = /Ctrl-C stops the member/;
const JSON_READY = /"msg":"ready to serve client requests"/;

interface Options {
  readonly program?: string;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

interface Screen {
  /** Waits for a pattern, and resolves to all that was shown. Fails if the program ends without. */
  shows(pattern: RegExp): Promise<string>;
  readonly status: Promise<number>;
}

/** Runs quord on a pseudo-terminal, until it ends or the test does. */
function start(t: TestContext, line: string, options: Options = {}): Screen {
  const { program = QUORD, cwd = freshDir() } = options;
  const env = { ...process.env, TERM: "xterm", NO_COLOR: "1", ...options.env };
  const child = spawn(...atTerminal(program, line.split(" ")), { cwd, env });
  endWithUs(child);
  let [shown, isClosed] = ["", false];
  child.stdout.setEncoding("utf8").on("data", (text: string) => (shown += text));
  child.once("close", () => (isClosed = true));
  const status = once(child, "close").then(([code]) => code as number);
  t.after(async () => {
    child.stdin.on("error", () => {}).write("\x03");
    await status;
  });
  const shows = async (pattern: RegExp): Promise<string> => {
    // After a timeout, the assertion shows the screen.
    await until(() => isClosed || pattern.test(textOfTerminal(shown))).catch(() => {});
    assert.match(textOfTerminal(shown), pattern);
    return textOfTerminal(shown);
  };
  return { shows, status };
}

async function freeUrls(): Promise<Record<"client" | "peer" | "flags", string>> {
  const client = `http://127.0.0.1:${await freePort()}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  const flags = `--listen-client-urls=${client} --advertise-client-urls=${client} --listen-peer-urls=${peer}`;
  return { client, peer, flags };
}

test("a member prints a summary without JSON, and the command that it suggests works", async (t) => {
  const { client, peer, flags } = await freeUrls();
  const shown = await start(t, flags).shows(READY);
  assert.match(shown, /^quord [\d.]+ is ready to serve client requests\.$/m);
  for (const fact of [client, peer, "default.etcd", "no TLS, authentication is off"]) {
    assert.ok(shown.includes(fact), shown);
  }
  // A busy machine deserves its warnings.
  assert.doesNotMatch(shown, /Warning: (?!Slow|.*too long)|"level"|[^\P{Cc}\n]/u);
  const words = /^ {2}quordctl (.* put .*)/m.exec(shown)![1]!.split(" ");
  const patient = ["--dial-timeout=1m", "--command-timeout=1m"];
  assert.equal((await run(ctlProgram("quord"), [...words, ...patient])).stdout, "OK\n");
});

test("a member without a quorum names the others, and is ready when they come", async (t) => {
  const [a, b] = [await freeUrls(), await freeUrls()];
  const cluster = `--initial-cluster=a=${a.peer},b=${b.peer} --initial-advertise-peer-urls`;
  const first = start(t, `--name=a ${a.flags} ${cluster}=${a.peer}`);
  await first.shows(new RegExp(`waiting for a quorum.*${b.peer}`));
  start(t, `--name=b ${b.flags} ${cluster}=${b.peer}`);
  assert.match(await first.shows(READY), /The leader is (this member|http:)/);
});

test("a member with a members file prints the summary, too", async (t) => {
  const [{ peer, flags }, cwd] = [await freeUrls(), freshDir()];
  writeFileSync(join(cwd, "members"), `a=${peer}\n`);
  await start(t, `--name=a --members-file=members ${flags}`, { cwd }).shows(READY);
});

test("audit lines stay JSON, and no text of a client reaches the terminal as a control", async (t) => {
  const { client: endpoints, flags } = await freeUrls();
  const screen = start(t, flags);
  await screen.shows(READY);
  const client = connect({ endpoints: [endpoints] });
  t.after(() => client.close());
  const name = "a/\x1b[2J\x9b2J\u202e\nb";
  await client.policies.set("all", { prefix: "a/", audit: "all" });
  await client.put(name, "1");
  await client.roles.add(name);
  await screen.shows(/Created a role.*a\/\\x1b\[2J\\u009b2J\\u202e\\nb/);
  const audited = /^\{.*"logger":"audit".*2J.*\n/m;
  const shown = await screen.shows(audited);
  assert.equal(JSON.parse(audited.exec(shown)![0]).logger, "audit");
  assert.doesNotMatch(shown, /[^\P{Cc}\n]|\u202e/u);
});

test("a failure has a cause and a next step, and etcd's exit status", async (t) => {
  const [taken, free, cwd] = [await freeUrls(), await freeUrls(), freshDir()];
  await start(t, taken.flags, { cwd }).shows(READY);
  writeFileSync(join(cwd, "empty"), "");
  const tls = free.flags.replaceAll("client-urls=http", "client-urls=https");
  const mistakes: [line: string, status: number, advice: RegExp][] = [
    [taken.flags, 1, /already in use\n.*Another program uses port \d+/],
    [free.flags, 1, /cannot lock.*\n.*Another quord or etcd/],
    [`${free.flags} --data-dir=empty`, 1, /not a directory.*\n.*Choose a --data-dir/],
    [`${tls} --cert-file=none --key-file=empty`, 1, /Check the path of --cert-file/],
    [`${tls} --cert-file=empty --key-file=empty`, 1, /must be PEM files/],
    [taken.flags, 1, /--listen-peer-urls (\S+) --initial-advertise-peer-urls \1/],
    [`${taken.flags} --data-dir=restored`, 1, /--data-dir restored --listen-peer-urls/],
    ["--port 7000", 2, /quord --listen-client-urls (\S+:7000) --advertise-client-urls \1/],
    ["--datadir=a", 2, /Did you mean --data-dir\?/],
    ["--log-level=loud", 2, /debug, info, warn/],
    ["--\x1b[2J", 2, /has no flag/],
    ["agent --confg a", 1, /Did you mean:\s+--config/],
    [`backup --once --to=a --endpoints=${free.client}`, 1, /Nothing listens there/],
    ["agnet", 1, /Did you mean quord agent\?/],
    ["put a 1", 1, /Did you mean quordctl put\?/],
    ["help certs", 1, /Did you mean quordutl certs\?/],
  ];
  for (const [line, status, advice] of mistakes) {
    const screen = start(t, line, { cwd });
    assert.equal(await screen.status, status, line);
    assert.doesNotMatch(await screen.shows(advice), /"level"|[^\P{Cc}\n]/u);
  }
});

test("an error is red unless NO_COLOR is set", async (t) => {
  await start(t, "agnet", { env: { NO_COLOR: "" } }).shows(/^\p{Cc}\[31mError:/u);
});

test("under etcd's name, and with a setting for the log, a terminal gets etcd's log", async (t) => {
  const cwd = freshDir();
  const program = join(cwd, "etcd");
  symlinkSync(QUORD, program);
  await start(t, "help", { program }).shows(/"error":"\\"help\\" is not a valid flag"/);
  const settings = `${(await freeUrls()).flags} --log-format=json`;
  writeFileSync(join(cwd, "file"), settings.replaceAll(/ ?--/g, "\n").replaceAll("=", ": "));
  const starts: [string, Options][] = [
    [(await freeUrls()).flags, { program }],
    [`${(await freeUrls()).flags} --log-format json`, {}],
    [(await freeUrls()).flags, { env: { ETCD_LOG_LEVEL: "info" } }],
    ["--config-file=file", { cwd }],
  ];
  for (const [line, options] of starts) {
    assert.doesNotMatch(await start(t, line, options).shows(JSON_READY), /^[^{]/m);
  }
});

test("a pipe gets etcd's errors, and the commands help and version", async () => {
  assert.match((await run(QUORD, ["agnet"])).stderr, /"msg":"failed to verify flags"/);
  assert.match((await run(QUORD, ["help"])).stdout, /^ {2}backup +Back a cluster up/m);
  assert.match((await run(QUORD, ["help", "shims"])).stdout, /^usage: quord shims DIR/);
  assert.match((await run(QUORD, ["version"])).stdout, /^quord Version: \d/m);
});

test("a backup logs sentences unless a level is chosen", async (t) => {
  const { client, flags } = await freeUrls();
  await start(t, flags).shows(READY);
  const backup = `backup --once --to=folder --dial-timeout=1m --endpoints=${client}`;
  await start(t, backup).shows(/^[\d :-]+Stored a snapshot/m);
  await start(t, `${backup} --log-level=info`).shows(/"msg":"stored a snapshot"/);
});
