import { calledName } from "../../common/command-line/index.ts";

/**
 * The subcommands that run no member. They load `apps.ts` instead of `server.ts`, because the
 * member's code would cost them memory.
 */
const APPS = [
  "agent",
  "backup",
  "gateway",
  "grpc-proxy",
  "completion",
  "__complete",
  "__completeNoDesc",
];

const typed = process.argv.slice(2);
// etcd has no commands `help` and `version`, and refuses these words.
const isEtcd = calledName(process.env, "quord").startsWith("etcd");
const argv = isEtcd ? typed : withFlagForCommand(typed);
const isApp = APPS.includes(argv[0] ?? "") || (argv[0] === "help" && !isEtcd);
if (isApp) void import("./apps.ts").then(({ runApp }) => runApp(argv));
else void import("./server.ts").then(({ runServer }) => runServer(argv));

/** `version` means `--version`, and `help COMMAND` means `COMMAND --help`. */
function withFlagForCommand(words: readonly string[]): readonly string[] {
  const [first, topic] = words;
  if (first === "version") return words.with(0, "--version");
  if (first !== "help") return words;
  const isCommand = topic !== undefined && !/^(-|version$)/.test(topic);
  return isCommand ? [...words.slice(1), "--help"] : ["help"];
}
