import { systemErrorText } from "../../common/base/index.ts";
import {
  type Command,
  type CommandBody,
  Descriptor,
  EXIT,
  lazy,
  runProgram,
} from "../../common/command-line/index.ts";
import { ownName } from "../../server/serve/index.ts";

function group(use: string, short: string, load: () => Promise<CommandBody<void>>): Command<void> {
  return { use, short, flags: {}, commands: [lazy("start", short, load)] };
}

/**
 * `quord gateway` and `quord grpc-proxy`. Resolves with the exit status of the start; a proxy that
 * has started runs on until a signal ends it.
 */
export async function runProxy(argv: readonly string[]): Promise<number> {
  const [stdout, stderr] = [new Descriptor(1), new Descriptor(2)];
  const commands = [
    group("gateway", "Forward TCP connections to the members of a cluster", () =>
      import("../../apps/tcp-gateway/index.ts").then((m) => m.startGateway),
    ),
    group("grpc-proxy", "Forward calls to a cluster, and share watches among clients", () =>
      import("../../apps/grpc-proxy/index.ts").then((m) => m.startGrpcProxy),
    ),
  ];
  const program = {
    root: { use: ownName(), short: "Run a proxy", flags: {}, commands },
    ownName: "quord",
    groups: [],
    rootFlagsShown: false,
    helpFooter: "",
    repeatsUsageErrors: true,
    context: () => {},
    out: (text: string) => stdout.write(text),
    err: (text: string) => stderr.write(text),
  };
  try {
    return await runProgram(program, argv);
  } catch (error) {
    stderr.write(`${systemErrorText(error as Error)}\n`);
    return EXIT.error;
  }
}
