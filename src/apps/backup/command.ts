import { systemErrorText } from "../../common/base/index.ts";
import {
  command,
  type CommandBody,
  EXIT,
  Exit,
  type FlagSet,
  type Output,
  UsageError,
} from "../../common/command-line/index.ts";
import type { LogLevel } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { splitHostPort } from "../../wire/sockets/index.ts";
import { settleEngine } from "../../server/process/index.ts";
import { openLog, runUntilSignal } from "../shared/index.ts";
import { FLAGS, type Flags, optionsOf, readFlags } from "./flags.ts";
import { Runner } from "./runner.ts";

/**
 * How long a stop waits for the buffered entries to be stored. The next run fetches the rest again.
 */
const STOP_MS_MAX = 5_000;

/** `quord backup`. Its context is the standard output. */
export const backupCommand: CommandBody<Output> = command({
  use: "backup --to DESTINATION",
  long: `
Stores a snapshot, and then each second what has changed, so that "quordutl backup
restore" can go back to any moment. Give all members in --endpoints: any of them can
serve the backup. Of etcd it stores only snapshots.

The variables of quordctl, such as ETCDCTL_ENDPOINTS and ETCDCTL_USER, work here too.
docs/guides/backups.md says more.`,
  example: "quord backup --to /var/backups/quord\nquord backup --to s3://bucket/prod --once",
  flags: FLAGS,
  run: async ({ args, argv, context: stdout }) => {
    if (args.length > 0) throw new UsageError("give the destination with --to, not as an argument");
    await run(readFlags(argv, process.env), stdout).catch((error: Error) => {
      throw error instanceof UsageError ? error : new Exit(EXIT.error, systemErrorText(error));
    });
  },
});

async function run(set: FlagSet, stdout: Output): Promise<void> {
  const flags = set.values as Flags;
  const level = set.given.has("log-level") ? (flags["log-level"] as LogLevel) : undefined;
  const logger = openLog("info", level);
  const options = await optionsOf(set, { env: process.env, logger });
  const { url } = options.archive.store;
  const backup = new Runner(options);
  // Node reads a snapshot into new buffers, and would collect the whole heap for each 8 MB of them.
  settleEngine({ isStreaming: true });
  logger.info("starting the backup", { to: url, encrypted: options.archive.keys.length > 0 });
  if (flags.once) {
    await backup.run();
    stdout.write(`${url} has revision ${backup.status.revision}\n`);
    return;
  }
  const place = splitHostPort(flags["metrics-addr"]);
  if (place !== undefined) {
    const { servePages } = await import("./pages.ts");
    await servePages(place, backup.status, logger);
  }
  const running = backup.run();
  runUntilSignal(logger, () => {
    backup.stop();
    return Promise.race([running, sleep(STOP_MS_MAX)]);
  });
  await running;
}
