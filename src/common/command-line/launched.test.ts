import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";
import { userEnvironment } from "./index.ts";

/** The real launcher, with a program that repeats each line of its input. */
const root = mkdtempSync(join(tmpdir(), "launched-"));
after(() => rmSync(root, { recursive: true }));
mkdirSync(join(root, "bin"));
mkdirSync(join(root, "dist"));
const launcher = join(root, "bin", "quordctl");
copyFileSync(join(import.meta.dirname, "../../../bin/quord"), launcher);
const settled = `const launched = require(${JSON.stringify(join(import.meta.dirname, "launched.ts"))});
launched.settle(process.env);\n`;
const program = (text: string) => writeFileSync(join(root, "dist", "quordctl.cjs"), settled + text);
const env = { ...process.env, QUORD_NODE: process.execPath };

class Echo {
  readonly process: ChildProcess;
  readonly #lines: AsyncIterator<string>;

  constructor(command: readonly string[]) {
    program("process.stdout.write('ready\\n'); process.stdin.pipe(process.stdout);");
    const [file, ...args] = command;
    this.process = spawn(file!, args, { env, stdio: ["pipe", "pipe", "ignore"] });
    this.#lines = createInterface({ input: this.process.stdout! })[Symbol.asyncIterator]();
  }

  async line(): Promise<string> {
    return (await this.#lines.next()).value as string;
  }

  /**
   * Asserts that the process runs after these signals. They arrive before the line that is written
   * later.
   */
  async outlives(signals: readonly NodeJS.Signals[]): Promise<void> {
    for (const signal of signals) this.process.kill(signal);
    this.process.stdin!.write("alive\n");
    assert.equal(await this.line(), "alive", signals.join());
  }

  async endBy(signal: NodeJS.Signals): Promise<readonly unknown[]> {
    this.process.kill(signal);
    return once(this.process, "exit");
  }
}

test("a command ignores the signals that Go programs ignore", async () => {
  const echo = new Echo([launcher]);
  assert.equal(await echo.line(), "ready");
  await echo.outlives(["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGPIPE", "SIGIO", "SIGXCPU", "SIGPROF"]);
  assert.deepEqual(await echo.endBy("SIGHUP"), [null, "SIGHUP"]);
});

test("SIGQUIT ends a command with status 2, without a core file", async () => {
  const echo = new Echo([launcher]);
  assert.equal(await echo.line(), "ready");
  assert.deepEqual(await echo.endBy("SIGQUIT"), [2, null]);
});

test("a signal that is ignored at the start stays so: nohup, and a shell's background", async () => {
  const echo = new Echo(["/bin/sh", "-c", 'trap "" HUP INT; exec "$0"', launcher]);
  assert.equal(await echo.line(), "ready");
  await echo.outlives(["SIGHUP", "SIGINT"]);
  assert.deepEqual(await echo.endBy("SIGTERM"), [null, "SIGTERM"]);
});

test("a command starts although its parent blocks signals, as Java does with SIGQUIT", (t) => {
  const blocking = ["--default-signal", "--block-signal=HUP,INT,QUIT,PIPE"];
  if (spawnSync("env", [...blocking, "true"]).status !== 0) return t.skip("needs GNU's env");
  program("");
  for (const command of ["get", "run"]) {
    const { status, signal } = spawnSync("env", [...blocking, launcher, command], { env });
    assert.deepEqual([status, signal], [0, null]);
  }
});

test("a signal that comes while the launcher runs is not lost", () => {
  // The launcher of the server reads this file just before it becomes Node.
  const server = join(root, "bin", "quord");
  copyFileSync(launcher, server);
  writeFileSync(join(root, "dist", "quord.cjs"), "");
  for (const name of ["HUP", "INT", "TERM"]) {
    writeFileSync(join(root, "dist", "notify-socket.sh"), `kill -${name} $$`);
    const { signal } = spawnSync(server, { env: { ...env, NOTIFY_SOCKET: "none" } });
    assert.equal(signal, `SIG${name}`);
  }
});

test("a process exits although a thread of V8 waits for a collection (nodejs/node#54918)", () => {
  program("setTimeout(() => process.exit(7), 20);");
  const stressed = { ...env, QUORD_NODE_OPTIONS: "--stress-concurrent-allocation" };
  for (let run = 0; run < 8; run++) {
    const options = { env: stressed, timeout: 60_000, killSignal: "SIGKILL" } as const;
    assert.equal(spawnSync(launcher, options).status, 7);
  }
});

test("a process whose working directory is gone exits without a word", () => {
  program(`require("fs").rmdirSync(process.cwd()); process.exit(7);`);
  const cwd = mkdtempSync(join(root, "gone-"));
  const { status, stderr } = spawnSync(launcher, { cwd, env, encoding: "utf8" });
  assert.deepEqual([status, stderr], [7, ""]);
});

test("run learns of all descriptors that Node would close", () => {
  program("process.stdout.write(launched.inheritanceOf(process.env).descriptors.join());");
  const passed = Array.from({ length: 20 }, (_, i) => i + 3);
  const stdio = Array<"pipe">(3 + passed.length).fill("pipe");
  const { stdout } = spawnSync(launcher, ["run"], { env, stdio, encoding: "utf8" });
  assert.equal(stdout, passed.join());
});

test("process 1 of a container ends by a signal without a handler", async (t) => {
  const asFirst = ["--pid", "--fork", "--mount-proc", "--kill-child"];
  if (spawnSync("unshare", [...asFirst, "true"]).status !== 0) return t.skip("needs namespaces");
  const echo = new Echo(["unshare", ...asFirst, launcher]);
  assert.equal(await echo.line(), "ready");
  const children = `/proc/${echo.process.pid}/task/${echo.process.pid}/children`;
  process.kill(Number(readFileSync(children, "utf8")), "SIGTERM");
  assert.deepEqual(await once(echo.process, "exit"), [2, null]);
});

test("a process has the name that it was called by, and shows its own arguments", async (t) => {
  if (process.platform !== "linux") return t.skip("reads /proc");
  const echo = new Echo([launcher, "watch", "some key"]);
  assert.equal(await echo.line(), "ready");
  const read = (file: string) => readFileSync(`/proc/${echo.process.pid}/${file}`, "utf8");
  assert.equal(read("comm"), "quordctl\n");
  assert.equal(read("cmdline").replace(/\0+$/, ""), "quordctl watch some key");
  echo.process.kill();
});

test("when memory runs out, the kernel kills a health check first, but no program of the user", (t) => {
  if (process.platform !== "linux") return t.skip("reads /proc");
  const file = "/proc/self/oom_score_adj";
  program(`process.stdout.write(require("fs").readFileSync("${file}"));`);
  const scoreOf = (line: string): string =>
    spawnSync(launcher, line.split(" "), { env, encoding: "utf8" }).stdout;
  assert.equal(scoreOf("--endpoints :2379 endpoint health"), "1000\n");
  assert.equal(scoreOf("run -- app endpoint health"), readFileSync(file, "utf8"));
  assert.equal(scoreOf("lock name -- app endpoint health"), readFileSync(file, "utf8"));
  assert.equal(scoreOf("make-mirror"), readFileSync(file, "utf8"));
});

test("a tool under NoNewPrivileges starts Node twice only within a unit", (t) => {
  if (process.platform !== "linux") return t.skip("reads /proc");
  program("");
  const startsIn = (unit: string): number => {
    const options = { env: { ...env, QUORD_NODE: "echo", INVOCATION_ID: unit } };
    const { stdout } = spawnSync("setpriv", ["--no-new-privs", launcher], options);
    return String(stdout).split("\n").length - 1;
  };
  assert.deepEqual([startsIn(""), startsIn("1")], [1, 2]);
});

test("variables for other programs on Node reach the programs that a command starts", () => {
  program(
    `process.stdout.write(JSON.stringify([process.env, launched.userEnvironment(process.env)]));`,
  );
  const others = {
    NODE_OPTIONS: "--require /no/such/module",
    NODE_TLS_REJECT_UNAUTHORIZED: "0",
    NODE_EXTRA_CA_CERTS: "",
    OPENSSL_CONF: 'it\'s "$HOME"\n',
    UV_THREADPOOL_SIZE: "1",
    name: "exported",
  };
  const given = { QUORD_NODE: process.execPath, PATH: process.env["PATH"], PWD: root, ...others };
  const { stdout, stderr } = spawnSync(launcher, { cwd: root, env: given, encoding: "utf8" });
  assert.equal(stderr, "");
  const [own, users] = JSON.parse(stdout) as NodeJS.ProcessEnv[];
  assert.deepEqual(users, given);
  assert.deepEqual(
    Object.keys(own!).filter((name) => own![name] === (others as NodeJS.ProcessEnv)[name]),
    ["name"],
  );
  assert.deepEqual(userEnvironment(given), given);
});

test("QUORD_NODE_OPTIONS has options of Node.js for the commands themselves", () => {
  program("process.stdout.write(process.execArgv.join());");
  const options = "--stack-trace-limit=7 --no-warnings";
  const given = { ...env, QUORD_NODE_OPTIONS: options };
  const { stdout } = spawnSync(launcher, { env: given, encoding: "utf8" });
  assert.equal(stdout, `--inspect-port=ff00::1:0,${options.replace(" ", ",")}`);
});

/** Installs the launcher in `folder` of a new prefix, which has a Node.js, as the PATH has. */
function install(folder: string) {
  const prefix = mkdtempSync(join(root, "a prefix"));
  const installed = `${folder}/node_modules/quord`;
  for (const made of ["bin", "path", `${installed}/bin`, `${installed}/dist`])
    mkdirSync(join(prefix, made), { recursive: true });
  const file = join(prefix, installed, "bin/quordctl");
  copyFileSync(launcher, file);
  writeFileSync(join(prefix, installed, "dist/quordctl.cjs"), "");
  for (const place of ["bin", "path"])
    writeFileSync(join(prefix, place, "node"), `#!/bin/sh\nprintf ${place}\n`, { mode: 0o755 });
  const link = join(prefix, "bin/quordctl");
  symlinkSync(`../${installed}/bin/quordctl`, link);
  const PATH = `${prefix}/path:${prefix}/bin:${process.env["PATH"]}`;
  const nodeOf = (command: string, ...args: string[]): string =>
    spawnSync(command, args, { cwd: prefix, env: { PATH }, encoding: "utf8" }).stdout;
  return { prefix, file, link, nodeOf };
}

test("a global command runs on the Node.js of its prefix, whatever the PATH has", () => {
  const { file, link, nodeOf } = install("lib");
  assert.deepEqual([nodeOf(link), nodeOf(file), nodeOf("bash", "quordctl")], ["bin", "bin", "bin"]);
});

test("a project's command runs on the Node.js of the PATH, also in a project named lib", () => {
  for (const folder of ["app", "lib"]) {
    const { file, link, nodeOf } = install(folder);
    if (folder === "lib") rmSync(link);
    assert.equal(nodeOf(file), "path");
  }
});

const asRoot = { skip: process.getuid?.() !== 0 && "needs root" };

test("a prefix's Node.js is used only if its owner could change the package, too", asRoot, () => {
  for (const [owned, expected] of [
    [["bin"], "path"],
    [["bin/node"], "path"],
    [["bin", "bin/node", "lib"], "bin"],
    [["lib/node_modules"], "bin"],
  ] as const) {
    const { prefix, file, nodeOf } = install("lib");
    for (const path of owned) lchownSync(join(prefix, path), 41_002, 41_002);
    assert.equal(nodeOf(file), expected, owned.join());
  }
});
