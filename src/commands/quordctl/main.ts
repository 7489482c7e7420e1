import {
  calledName,
  helpCommand,
  type Io,
  nameOf,
  type Program,
  rawArgs,
  rawEnv,
  runIfMain,
  runProgram,
} from "../../common/command-line/index.ts";
import { commands, groups, OTHERS } from "./commands.ts";
import type { Ctl } from "./ctl.ts";
import { globalFlags } from "./global-flags.ts";

/**
 * `quordctl`: talks to a cluster the way etcdctl does, with its commands, flags, outputs and exit
 * statuses. Returns the exit status; the output may not be flushed yet.
 */
export async function main(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  io: Io,
): Promise<number> {
  const name = calledName(env, "quordctl");
  let ctl: Ctl | undefined;
  const program: Program<Ctl> = {
    root: {
      use: name,
      short: "Read, write and watch keys in a cluster of quord or etcd, and look after it",
      example: `
quordctl put greeting hello
quordctl get greeting`,
      flags: {},
      persistentFlags: globalFlags,
      commands: [...commands(name), helpCommand(() => program, OTHERS)],
    },
    groups,
    ownName: "quordctl",
    rootFlagsShown: false,
    repeatsUsageErrors: false,
    helpFooter: `"${name} options" lists flags that every command takes, such as --endpoints.\n`,
    context: async (flags, path) => {
      const { Ctl } = await import("./ctl.ts");
      ctl = new Ctl(flags, rawEnv(env), io, { watch: nameOf(path.at(-1)!) === "watch" });
      return ctl;
    },
    out: (text) => io.stdout.write(text),
    err: (text) => io.stderr.write(text),
  };
  try {
    return await runProgram(program, argv);
  } finally {
    ctl?.close();
  }
}

void runIfMain(import.meta.filename, main, rawArgs(process.argv.slice(2)));
