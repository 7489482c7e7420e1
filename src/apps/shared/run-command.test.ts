import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../test/lib/until.ts";
import { type CommandOptions, type CommandResult, runCommand } from "./index.ts";

const LONG = { timeoutMs: 60_000 };

const shell = (script: string, options?: Partial<CommandOptions>): Promise<CommandResult> =>
  runCommand(["sh", "-c", script], { ...LONG, ...options });

/**
 * A zombie counts as ended: in a container without an init process, nobody reaps a killed orphan.
 */
function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !existsSync("/proc") || !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false;
  }
}

test("the result has the cause of a failure, and both outputs", async () => {
  assert.deepEqual(await shell("echo fine"), { failure: undefined, output: "fine" });
  assert.deepEqual(await shell("echo no >&2; exit 3"), { failure: "exit status 3", output: "no" });
  assert.deepEqual(await shell("kill $$"), { failure: "killed by SIGTERM", output: "" });
});

test("a program that cannot be started is a failure, not an exception", async () => {
  const { failure } = await runCommand(["/no/such/program"], LONG);
  assert.equal(failure, 'cannot run "/no/such/program": no such file or directory');
  assert.match((await runCommand([], LONG)).failure!, /^cannot run "": /);
});

test("a program that exists, but is not found, has the cause named", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "quord-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "up.sh"), "#!/bin/sh\r\ntrue\r\n", { mode: 0o755 });
  const failure = async (program: string): Promise<string | undefined> =>
    (await runCommand([program], { ...LONG, cwd })).failure;
  assert.equal(await failure("up.sh"), 'cannot run "up.sh": it is not in PATH; begin it with ./');
  assert.match((await failure("./up.sh"))!, /interpreter .* CRLF/);
  mkdirSync(join(cwd, "absent"));
  assert.match((await failure("absent"))!, /no such file or directory$/);
  const homeless = await runCommand(["/bin/sh"], { ...LONG, cwd: join(cwd, "gone") });
  assert.match(homeless.failure!, /no such file or directory$/);
});

test("no shell reads the arguments", async () => {
  assert.equal((await runCommand(["echo", "$HOME; `id` *"], LONG)).output, "$HOME; `id` *");
});

test("a command may print any amount, of which the beginning is kept", async () => {
  const result = await shell("yes abc | head -c 3000000");
  assert.deepEqual(result, { failure: undefined, output: "abc\n".repeat(1024).trim() });
});

test("a command is killed at its time-out", async () => {
  const { failure } = await runCommand(["sleep", "600"], { timeoutMs: 20 });
  assert.equal(failure, "timed out after 20ms");
});

test("the children of a killed command die with it", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "quord-command-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  const stop = new AbortController();
  const running = shell("sleep 600 & echo $!; touch begun; wait", { cwd, signal: stop.signal });
  await until(() => existsSync(join(cwd, "begun")));
  stop.abort();
  const { failure, output } = await running;
  assert.equal(failure, "canceled");
  assert.match(output, /^\d+$/);
  await until(() => !isRunning(Number(output)));
});

test("a command that cannot be killed fails in time, and does not pile up", async (t) => {
  const command = ["sleep", "90"];
  // `kill` fails with EPERM for a command that sudo has started.
  const kill = t.mock.method(process, "kill", () => assert.fail("EPERM"));
  assert.equal((await runCommand(command, { timeoutMs: 1 })).failure, "timed out after 1ms");
  assert.match((await runCommand(command, LONG)).failure!, /^its last run cannot be killed/);
  const [group] = kill.mock.calls[0]!.arguments;
  kill.mock.restore();
  process.kill(group!, "SIGKILL");
  const next = async () => (await runCommand(command, { timeoutMs: 1 })).failure;
  await until(async () => (await next()) === "timed out after 1ms");
});

test("a daemon that a command starts neither delays the result nor is killed", async () => {
  const { failure, output } = await shell("sleep 600 & echo $!");
  assert.equal(failure, undefined);
  assert.match(output, /^\d+$/);
  assert.ok(isRunning(Number(output)));
  process.kill(Number(output));
});

test("a command gets the user's environment, not the launcher's", async (t) => {
  const set = {
    MALLOC_ARENA_MAX: "1",
    NOTIFY_SOCKET: "/run/notify",
    UV_THREADPOOL_SIZE: "8",
    QUORD_KEPT_UV_THREADPOOL_SIZE: "2",
  };
  Object.assign(process.env, set);
  t.after(() => Object.keys(set).forEach((name) => delete process.env[name]));
  const script = 'echo "$MALLOC_ARENA_MAX,$NOTIFY_SOCKET,$UV_THREADPOOL_SIZE,$MORE"';
  assert.equal((await shell(script, { env: { MORE: "x" } })).output, ",,2,x");
});
