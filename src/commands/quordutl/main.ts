import { after } from "../../common/timers/index.ts";
import {
  adviceText,
  calledName,
  type FlagValues,
  hasWriteOut,
  helpCommand,
  type Io,
  isPersonReading,
  lazy,
  type Program,
  rawArgs,
  runIfMain,
  runProgram,
  usageAdvice,
} from "../../common/command-line/index.ts";
import { fileAdvice, HABITS } from "./advice.ts";
import { globalFlags, Utl } from "./utl.ts";

/** A person is told of work that has been silent for this long. */
const QUIET_MS = 1_500;

/**
 * `quordutl`: works on a member's files while the member is not running, as etcdutl does. Returns
 * the exit status; the output may still be on its way.
 */
export function main(argv: readonly string[], env: NodeJS.ProcessEnv, io: Io): Promise<number> {
  const name = calledName(env, "quordutl");
  const isForPerson = isPersonReading({ out: io.stderr, env, hasFormat: hasWriteOut(argv) });
  const program: Program<Utl> = {
    root: {
      use: name,
      short: "Work on backups, certificates, and the files of a member that is stopped",
      example: `
quordctl snapshot save backup.db
quordutl snapshot status backup.db`,
      flags: {},
      persistentFlags: globalFlags,
      commands: [
        lazy("snapshot", "Check a backup, or make a data directory out of it", () =>
          import("./commands/snapshot.ts").then((m) => m.snapshot),
        ),
        lazy("backup", 'List, verify, restore or read what "quord backup" has stored', () =>
          import("./commands/backup.ts").then((m) => m.backup),
        ),
        lazy("takeover", "Make a replica, or the last voter, a new cluster", () =>
          import("./commands/takeover.ts").then((m) => m.takeover),
        ),
        lazy("certs", "Make or renew the certificates of a cluster", () =>
          import("./commands/certs.ts").then((m) => m.certs),
        ),
        lazy("verify", "Check the files of a data directory for damage", () =>
          import("./commands/verify.ts").then((m) => m.verify),
        ),
        lazy("hashkv", "Print a hash of the keys in a backup or a database file", () =>
          import("./commands/hashkv.ts").then((m) => m.hashKv),
        ),
        lazy("defrag", "Return free space in a database file to the disk", () =>
          import("./commands/defrag.ts").then((m) => m.defrag),
        ),
        lazy("migrate", "Change the storage version of a data directory", () =>
          import("./commands/migrate.ts").then((m) => m.migrate),
        ),
        lazy("completion", "Print a script that completes commands in your shell", () =>
          import("./commands/completion.ts").then((m) => m.completion(name)),
        ),
        lazy("version", "Print the version of etcdutl whose commands these are", () =>
          import("./commands/version.ts").then((m) => m.version),
        ),
        helpCommand(() => program),
      ],
    },
    groups: [],
    ownName: "quordutl",
    rootFlagsShown: true,
    helpFooter: "",
    repeatsUsageErrors: true,
    context: (flags) => {
      const utl = new Utl(flags.values as FlagValues<typeof globalFlags>, io, env, { isForPerson });
      after(QUIET_MS, () => utl.noteSlowWork()).unref();
      return utl;
    },
    explain: async (failure) => {
      if (!isForPerson || (failure.message === "" && !failure.unknownWord)) return false;
      const advice = fileAdvice(failure.message) ?? usageAdvice(failure, "quordutl", HABITS);
      io.stderr.write(adviceText("Error", advice, { out: io.stderr, env }));
      return true;
    },
    out: (text) => io.stdout.write(text),
    err: (text) => io.stderr.write(text),
  };
  return runProgram(program, argv);
}

void runIfMain(import.meta.filename, main, rawArgs(process.argv.slice(2)));
