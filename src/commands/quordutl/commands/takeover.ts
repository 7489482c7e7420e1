import { quoteText } from "../../../common/base/index.ts";
import {
  boolFlag,
  EXIT,
  Exit,
  offering,
  inputFlag,
  UsageError,
} from "../../../common/command-line/index.ts";
import { describeTime } from "../../../common/points/index.ts";
import { dataDirPaths, LockError } from "../../../storage/disk/index.ts";
import { FlagError } from "../../../server/config/index.ts";
import { DamagedError } from "../../../server/data-dir/index.ts";
import { ReplayError } from "../../../server/replay/index.ts";
import { exitOnFileError } from "../database.ts";
import { define } from "../define.ts";
import { checkRunningMember, PEER_TLS_FLAGS } from "../takeover/old-cluster.ts";
import { type Outcome, takeOver } from "../takeover/takeover.ts";

export const takeover = define({
  use: "takeover <data-dir>",
  long: `
Makes a stopped replica, or a voter that has survived alone, the only member of
a new cluster. It keeps its name and URL, and has the keys, leases and users of
its whole log. The cluster has a new id and far higher revisions, so watchers
are told to read again. The old files stay in the directory, under another name.

The command asks the old members first, and refuses if they may have a quorum,
or if one has later writes. It cannot tell a lost site from a cut line: keep the
old members down yourself. If it is interrupted, run it again.

With --dry-run, a running member's peer URL can stand for its directory.`,
  example: "quordutl takeover default.etcd --dry-run",
  flags: {
    "wal-dir": offering("directories", inputFlag("the log, if it has another place")),
    ...PEER_TLS_FLAGS,
    "dry-run": boolFlag("say which writes the member has, and leave it in its cluster"),
    force: boolFlag("do not ask the old members"),
  },
  run: async ({ args, context: utl }, flags) => {
    if (args.length !== 1) throw new UsageError(`accepts 1 arg(s), received ${args.length}`);
    if (/^https?:\/\//.test(args[0]!)) {
      if (!flags["dry-run"] || flags.force)
        throw new UsageError("a URL needs --dry-run, and allows no --force");
      utl.requireFormat("simple");
      const name = await checkRunningMember(utl, args[0]!, flags).catch(exitOnFailure);
      return utl.out(`No member that is reached has later writes than ${quoteText(name)}\n`);
    }
    utl.requireFormat("simple", "json");
    const dir = dataDirPaths({ dataDir: args[0]!, walDir: flags["wal-dir"] });
    const options = { tls: flags, isDryRun: flags["dry-run"], isForced: flags.force };
    const outcome = await takeOver(utl, dir, options).catch(exitOnFailure);
    const lines = utl.flags["write-out"] === "json" ? [JSON.stringify(outcome)] : linesOf(outcome);
    utl.out(`${lines.join("\n")}\n`);
  },
});

function exitOnFailure(error: Error): never {
  const kinds = [DamagedError, FlagError, LockError, ReplayError];
  if (kinds.some((kind) => error instanceof kind)) throw new Exit(EXIT.error, error.message);
  return exitOnFileError(error);
}

function linesOf(outcome: Outcome): string[] {
  const { name, revision, time, keys, leases, users, clusterId, newRevision } = outcome;
  const when = time === undefined ? "an unknown time" : describeTime(Date.parse(time));
  const found = [
    `The member ${quoteText(name)} has the writes up to ${when}, revision ${revision}`,
    `Log entry ${outcome.index} of term ${outcome.term}; keys: ${keys}, leases: ${leases}, users: ${users}`,
  ];
  if (clusterId === undefined) return [...found, "This was a dry run: nothing is changed"];
  return [
    ...found,
    `The cluster ${clusterId} begins at revision ${newRevision}; all before it is compacted`,
    "Update the members file and --expected-cluster-id, if you use them, and start the member",
    "A backup of the old cluster does not go on: start one with an empty destination",
  ];
}
