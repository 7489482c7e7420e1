import {
  boolFlag,
  command,
  type CommandBody,
  durationFlag,
  EXIT,
  Exit,
  type Output,
  required,
  inputFlag,
  UsageError,
} from "../../common/command-line/index.ts";
import { after } from "../../common/timers/index.ts";
import { notifySystemd, settleEngine } from "../../server/process/index.ts";
import { openLog, stopAtSignal } from "../shared/index.ts";
import { Agent } from "./agent.ts";
import type { OnceOptions } from "./part.ts";
import { readPlan, readPlanAgain } from "./plan.ts";

/** `quord agent`. Its context is the standard output. */
export const agentCommand: CommandBody<Output> = command({
  use: "agent --config FILE",
  long: `
One agent runs on each machine. Each section of its file turns on one job:

  services    register this machine's services, and check their health
  dns         answer NAME.service.internal with the healthy instances
  http        serve /v1/, targets for Prometheus, /health and /metrics
  templates   copy or render keys into files, and reload their readers
  proxy       run the grpc-proxy

A small file:

  cluster:
    endpoints: [127.0.0.1:2379]
  services:
    - name: api
      address: 127.0.0.1:8080
      check: {http: /healthz}
  dns:
    listen: 127.0.0.1:8600

An HTTP check passes on 2xx, or on those of status: [2xx, 401]. With
follow-redirects: true it follows redirects on the same host.

Each entry of templates can take part in quordctl deploy. This one copies the
keys under a prefix into a folder; key: KEY would copy one key into a file.

  templates:
    - prefix: shop/
      target: /etc/shop
      reload: [sh, -c, "systemctl reset-failed shop; systemctl restart shop"]
      stages: true
      healthy: {http: ":8080/health", within: 60s}

With stages, the machine uses staged values while the stage names it. With
healthy, a changed file counts as current only when that check passes. Without
reload, the program must notice the file by itself: the check cannot tell
whether it still runs with the old settings.

SIGHUP makes the agent read the file again. docs/reference/agent.md has all keys.`,
  example: "quord agent --config agent.yaml",
  flags: {
    config: required(
      inputFlag(
        "the agent's file, in YAML",
        "put all sections into one file, or run an agent for each",
      ),
    ),
    check: boolFlag("check the file and those that it names, and end"),
    once: boolFlag("render the templates once, and end"),
    "no-reload": boolFlag("with --once, run no reload command, as before the program's start"),
    "dry-run": boolFlag("print what --once would change, and change nothing"),
    timeout: durationFlag("time for --once and --dry-run to get their keys and services", 30_000),
  },
  run: async ({ args, context: stdout }, flags) => {
    if (args.length > 0) throw new UsageError("the agent takes no arguments, only flags");
    const { config: file, "dry-run": isDryRun } = flags;
    const skipsReload = flags["no-reload"];
    if (skipsReload && !flags.once && !isDryRun) throw new UsageError("--no-reload needs --once");
    if (flags.check) await check(file, stdout);
    else if (flags.once || isDryRun)
      await runOnce(file, { isDryRun, skipsReload, timeoutMs: flags.timeout, stdout });
    else await serve(file);
  },
});

async function check(file: string, stdout: Output): Promise<void> {
  const errors = (await readPlan(file)).parts.flatMap((part) => part.errors ?? []);
  if (errors.length > 0) throw new Exit(EXIT.error, errors.join("\n"));
  stdout.write(`${file} is valid\n`);
}

async function serve(file: string): Promise<void> {
  const started = Promise.withResolvers<Agent>();
  // Without a listener from the beginning, an early SIGHUP would end the process.
  process.on("SIGHUP", () =>
    started.promise.then((agent) => agent.reload(() => readPlanAgain(file, plan))),
  );
  const plan = await readPlan(file);
  const logger = openLog("info", plan.logLevel);
  // Unless the agent runs the proxy, V8 is tuned for low memory instead of speed. This is done
  // before the agent reads the cached catalog, because with its default settings V8 would never
  // release the memory that the reading takes.
  settleEngine({ isLean: plan.parts.every(({ name }) => name !== "proxy") });
  const agent = new Agent(plan, logger);
  // Handle signals before the start: checks already run during it, and a sudden exit would leave
  // their processes running.
  stopAtSignal(logger, () => agent.close());
  await agent.start();
  started.resolve(agent);
  logger.info("started the agent", { file, parts: plan.parts.length });
  // Keeps the process alive for a reload, even if its lists are empty and it has no port or timer.
  after(Infinity, () => {});
  notifySystemd(process.env, logger);
}

/**
 * Runs `--once` or `--dry-run`. If a template fails, the other templates are still rendered, and
 * the failures are thrown together at the end.
 */
async function runOnce(file: string, options: Omit<OnceOptions, "signal">): Promise<void> {
  const plan = await readPlan(file);
  const parts = plan.parts.filter(({ once }) => once !== undefined);
  if (parts.length === 0) throw new Exit(EXIT.error, `${file} has no templates`);
  // No state directory is used: a running agent may own it, and its cached catalog could be old.
  const agent = new Agent({ ...plan, stateDir: undefined }, openLog("warn"));
  // But the clusters that it has seen count, or `--once` would write the files of a replaced one.
  await agent.cluster.seen.load(plan.stateDir);
  const failures: string[] = [];
  // A template's `check` or `reload` command runs in its own process group, which Ctrl-C does not
  // reach. So the signal is caught here, and ends the command through `stop`.
  const stop = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => stop.abort());
  const once = { ...options, signal: stop.signal };
  for (const part of parts) {
    await part.once!(agent, once).catch(({ message }: Error) => failures.push(message));
  }
  await agent.close();
  if (failures.length > 0) throw new Exit(EXIT.error, failures.join("\n"));
}
