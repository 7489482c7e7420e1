import { systemErrorText } from "../../common/base/index.ts";
import {
  boolFlag,
  calledName,
  type Command,
  type CommandBody,
  completionCommand,
  Descriptor,
  EXIT,
  lazy,
  type Output,
  runProgram,
  stringFlag,
} from "../../common/command-line/index.ts";

function group(
  use: string,
  short: string,
  load: () => Promise<CommandBody<Output>>,
): Command<Output> {
  return { use, short, flags: {}, commands: [lazy("start", short, load)] };
}

function commandsOf(name: string): Command<Output>[] {
  return [
    lazy("agent", "Check services, answer DNS and render files on this machine", () =>
      import("../../apps/agent/index.ts").then((m) => m.agentCommand),
    ),
    lazy("backup", "Back a cluster up, continuously, to a folder or to S3", () =>
      import("../../apps/backup/index.ts").then((m) => m.backupCommand),
    ),
    group("gateway", "Forward TCP connections to the members of a cluster", () =>
      import("../../apps/tcp-gateway/index.ts").then((m) => m.startGateway),
    ),
    group("grpc-proxy", "Forward calls to a cluster, and share watches among clients", () =>
      import("../../apps/grpc-proxy/index.ts").then((m) => m.startGrpcProxy),
    ),
    lazy("completion", "Print the script that lets a shell complete command lines", async () =>
      completionCommand(name, (stdout: Output, text) => stdout.write(text)),
    ),
  ];
}

/**
 * Adds the server's flags and commands, only for shell completion. `server.ts` parses them itself.
 */
async function withServer(root: Command<Output>): Promise<Command<Output>> {
  const { FLAG_GROUPS } = await import("../../server/config/index.ts");
  const flags = Object.values(FLAG_GROUPS)
    .flatMap((group) => Object.entries(group))
    .map(([name, { kind, help }]) => [name, kind === "bool" ? boolFlag(help) : stringFlag(help)]);
  const commands = [
    { use: "dev", short: "Start a cluster on this machine", flags: {} },
    { use: "preflight", short: "Say whether a member of etcd can move", flags: {} },
    { use: "shims", short: "Make links with the names of etcd's programs", flags: {} },
  ];
  return { ...root, flags: Object.fromEntries(flags), commands: [...root.commands!, ...commands] };
}

/**
 * Runs `quord agent`, `backup`, `gateway`, `grpc-proxy`, or shell completion. Ends the process if
 * the command fails. Otherwise it returns, and a service that has started keeps running until a
 * signal ends it.
 */
export async function runApp(argv: readonly string[]): Promise<void> {
  const [stdout, stderr] = [new Descriptor(1), new Descriptor(2)];
  const name = calledName(process.env, "quord");
  const root = {
    use: name,
    short: "Run an agent, a backup or a proxy",
    flags: {},
    commands: commandsOf(name),
  };
  const program = {
    root: argv[0]!.startsWith("__complete") ? await withServer(root) : root,
    ownName: "quord",
    groups: [],
    rootFlagsShown: false,
    helpFooter: "",
    // etcd's gateway and grpc-proxy print a usage error twice, so quord's do too.
    repeatsUsageErrors: argv[0] !== "agent" && argv[0] !== "backup",
    context: () => stdout,
    out: (text: string) => stdout.write(text),
    err: (text: string) => stderr.write(text),
  };
  const status = await runProgram<Output>(program, argv).catch((error: Error) => {
    stderr.write(`${systemErrorText(error)}\n`);
    return EXIT.error;
  });
  if (status === EXIT.ok) return;
  await Promise.all([stdout.flushed(), stderr.flushed()]);
  process.exit(status);
}
