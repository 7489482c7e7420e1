/**
 * Programs under `quordctl run`, `service run` and the agent are treated as a good init would treat
 * them.
 */
import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { AgentProcess } from "../lib/agent.ts";
import { ctlProgram, serverProgram } from "../lib/binaries.ts";
import { endWithUs, freshDir, WITH_EARLY_USR1 } from "../lib/processes.ts";
import { atTerminal } from "../lib/terminal.ts";
import { until } from "../lib/until.ts";
import { clientOf, oneMember } from "../lib/clients/fixture.ts";

const member = await oneMember();
const CTL = [ctlProgram("quord"), `--endpoints=${member.endpoint}`, "--command-timeout=1m"];
const AS_FIRST = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];
const skip = spawnSync(AS_FIRST[0]!, [...AS_FIRST.slice(1), "true"]).status !== 0;
const onLinux = { skip: process.platform !== "linux" };

/** Prints its signals, and evaluates each line of its input. FIRST is the process of the command. */
const PROGRAM = [process.execPath, join(freshDir(), "program.cjs")];
writeFileSync(
  PROGRAM[1]!,
  `const say = (text) => console.log("<" + text + ">");
  const first = Number(process.env.FIRST);
  for (const name of ["SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1", "SIGALRM"]) process.on(name, say);
  require("readline").createInterface({ input: process.stdin }).on("line", (line) => eval(line));
  say("ready");`,
);

/** Kills an orphan, and waits until nothing is left of it. */
const ORPHAN =
  "p=$(sh -c 'sleep 600 >&- & echo $!'); kill -9 $p; while test -e /proc/$p; do sleep 0.05; done";

interface Setting {
  readonly isFirst?: boolean;
  readonly isAtTerminal?: boolean;
}

/** A command in a session of its own. */
class Running {
  readonly #child: ChildProcessWithoutNullStreams;
  output = "";

  constructor(command: readonly string[], { isFirst, isAtTerminal }: Setting = {}) {
    const line = [...(isFirst ? AS_FIRST : []), "sh", "-c", 'FIRST=$$ exec "$@"', "-", ...command];
    const [program, words] = isAtTerminal ? atTerminal("exec", line) : [line[0]!, line.slice(1)];
    this.#child = spawn(program, words, { detached: true });
    endWithUs(this.#child);
    after(() => this.#child.kill("SIGKILL"));
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream.on("data", (chunk) => (this.output += chunk));
  }

  get said(): string {
    return Array.from(this.output.matchAll(/<(\w+)>/g), ([, text]) => text).join(" ");
  }

  async says(ending: string): Promise<void> {
    await until(() => this.said.endsWith(ending)).catch(() => assert.fail(this.output));
  }

  type(text: string): void {
    this.#child.stdin.write(text);
  }

  async status(): Promise<number | null> {
    if (this.#child.exitCode === null)
      await once(this.#child, "exit", { signal: AbortSignal.timeout(60_000) });
    return this.#child.exitCode;
  }
}

const COMMANDS = {
  run: ["run", "--env=shop/", "--"],
  "run --restart": ["run", "--env=shop/", "--restart", "--"],
  "service run": ["service", "run", "web", "a:1", "--"],
};

describe("a program under quordctl", { concurrency: 4 }, () => {
  for (const [name, command] of Object.entries(COMMANDS)) {
    for (const isFirst of [false, true]) {
      const title = `${name}${isFirst ? " as process 1" : ""} gets each signal once at a terminal`;
      test(title, { skip: isFirst && skip }, async (t) => {
        await clientOf(t, member).put("shop/a", "1");
        const running = new Running([...CTL, ...command, ...PROGRAM], {
          isFirst,
          isAtTerminal: true,
        });
        await running.says("ready");
        for (const signal of ["SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1"]) {
          running.type(`process.kill(first, "${signal}")\n`);
          await running.says(signal);
        }
        running.type("\x03");
        await running.says("SIGINT");
        // If the program got SIGINT twice, the second one would arrive before this signal.
        running.type('process.kill(first, "SIGALRM")\n');
        await running.says("SIGALRM");
        assert.equal(running.said, "ready SIGINT SIGQUIT SIGHUP SIGUSR1 SIGINT SIGALRM");
        const canOpen = name === "run --restart" ? "" : 'require("fs").openSync("/dev/tty");';
        running.type(`${canOpen} process.exit(7)\n`);
        assert.equal(await running.status(), 7);
      });
    }

    test(`${name} as process 1 has orphans reaped, and ends by SIGTERM`, { skip }, async (t) => {
      await clientOf(t, member).put("shop/a", "1");
      const program = ["sh", "-c", `${ORPHAN}; kill 1; exec sleep 600`];
      const running = new Running([...CTL, ...command, ...program], { isFirst: true });
      assert.equal(await running.status(), 143);
    });
  }

  test("gets a signal to the whole group once", async () => {
    const running = new Running([...CTL, ...COMMANDS["service run"], ...PROGRAM]);
    running.type('process.kill(-first, "SIGHUP")\n');
    await running.says("SIGHUP");
    running.type('process.kill(first, "SIGALRM")\n');
    await running.says("SIGALRM");
    running.type("process.exit(0)\n");
    assert.deepEqual([await running.status(), running.said], [0, "ready SIGHUP SIGALRM"]);
  });

  test("finds no debugger open after a SIGUSR1 at the start", onLinux, async () => {
    const command = [...CTL, ...COMMANDS["service run"], ...PROGRAM];
    const running = new Running([...WITH_EARLY_USR1, ...command]);
    await running.says("ready");
    await until(() => /inspector|debugger/i.test(running.output));
    running.type("process.exit(0)\n");
    assert.equal(await running.status(), 0);
    assert.doesNotMatch(running.output, /Debugger listening/);
  });

  test("has no signal blocked", onLinux, async (t) => {
    await clientOf(t, member).put("shop/a", "1");
    const program = ["grep", "-q", "SigBlk:.0*$", "/proc/self/status"];
    assert.equal(await new Running([...CTL, ...COMMANDS.run, ...program]).status(), 0);
  });

  test("is process 1 itself with --no-init", { skip }, async (t) => {
    await clientOf(t, member).put("shop/a", "1");
    for (const flag of ["--no-init", "--no-init=true"]) {
      const command = [...CTL, "run", "--env=shop/", flag, "--", "sh", "-c", "exit $((6 + $$))"];
      assert.equal(await new Running(command, { isFirst: true }).status(), 7, flag);
    }
  });

  test("has an init after flags with values, and with a closed input", { skip }, async (t) => {
    await clientOf(t, member).put("shop/a", "1");
    const ctl = ["sh", "-c", 'exec "$@" <&-', "-", ...CTL, "--dial-timeout", "1m"];
    const command = [...ctl, ...COMMANDS.run, "sh", "-c", "test $PPID = 1 && exit 7"];
    assert.equal(await new Running(command, { isFirst: true }).status(), 7);
  });

  test("restarts without a wait for zombies that no init collects", { skip }, async (t) => {
    const client = clientOf(t, member);
    await client.put("zombies/n", "1");
    const flags = ["--restart", "--restart-within=0s", "--stop-timeout=1h", "--no-init"];
    const program = ["sh", "-c", 'sleep 600 & echo "<$N>"; exec sleep 600'];
    const command = [...CTL, "run", "--env=zombies/", ...flags, "--", ...program];
    const running = new Running(command, { isFirst: true });
    await running.says("1");
    await client.put("zombies/n", "2");
    await running.says("1 2");
  });

  test("service run is withdrawn before it gets the signal to stop", async (t) => {
    const client = clientOf(t, member);
    const running = new Running([
      ...CTL,
      "service",
      "run",
      "api",
      "a:1",
      "--ttl=600",
      "--",
      ...PROGRAM,
    ]);
    const key = "services/api/a:1";
    await until(async () => (await client.get(key)) !== undefined);
    const get = JSON.stringify([CTL[0], [...CTL.slice(1), "get", key]]);
    const look = `say(require("child_process").execFileSync(...${get}).length > 0)`;
    // Java goes on after SIGQUIT, which only asks it for a dump of its threads.
    for (const signal of ["SIGHUP", "SIGQUIT", "SIGTERM"]) {
      running.type(`process.once("${signal}", () => ${look}); process.kill(first, "${signal}")\n`);
      await running.says(signal === "SIGTERM" ? "false" : `${signal} true`);
    }
    running.type("process.exit(0)\n");
    assert.equal(await running.status(), 0);
  });
});

test("another command stays process 1, also with the argument run", { skip }, async () => {
  const command = [...CTL, "lock", "run", "--", "sh", "-c", 'echo "<$PPID>"', "run"];
  const running = new Running(command, { isFirst: true });
  await until(() => running.said !== "");
  assert.deepEqual([await running.status(), running.said], [0, "1"]);
});

test("the agent as process 1 reaps orphans, and ends with 0 at SIGTERM", { skip }, async () => {
  const check = { command: ["sh", "-c", `${ORPHAN}; kill 1`], timeout: "10m", interval: "10m" };
  const services = [{ name: "orphans", address: "a:1", check }];
  const { file } = new AgentProcess({ cluster: { endpoints: member.endpoint }, services });
  const command = [serverProgram("quord"), "agent", "--config", file];
  assert.equal(await new Running(command, { isFirst: true }).status(), 0);
});
