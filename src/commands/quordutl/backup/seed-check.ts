/** Finds out whether `backup seed` has to restore. It changes nothing. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import {
  type Answer,
  decideSeed,
  type Line,
  votingLines,
} from "../../../state/member-list/index.ts";
import { FlagError, makeConfig, parseFlags, withCerts } from "../../../server/config/index.ts";
import { askPeer, backupCheck, readList } from "../../../server/members-file/index.ts";
import { exitOnFileError } from "../database.ts";
import type { Utl } from "../utl.ts";

const ROUND_MS = 1000;

type MemberFlags = Readonly<
  Record<"name" | "data-dir" | "members-file" | "certs" | "backup-destination", string>
>;

/**
 * Resolves with the member's line if it has to restore, and otherwise with the reason. Waits
 * without a limit while a peer or the destination does not answer. Throws `Exit`.
 */
export async function awaitSeedDecision(utl: Utl, flags: MemberFlags): Promise<Line | string> {
  const { name } = flags;
  const occupied = `${flags["data-dir"]} has data`;
  if (await hasData(flags["data-dir"])) return occupied;
  const backupObstacle = backupCheck(flags["backup-destination"]);
  const answers = new Map<string, Answer>();
  let shown = "";
  for (;;) {
    const list = await readList(flags["members-file"]);
    if (typeof list === "string") throw new Exit(EXIT.error, list);
    const last = votingLines(list).at(-1)!;
    if (last.name === name) {
      const ask = askerOf(last, flags.certs);
      const others = list.filter((line) => line !== last);
      await Promise.all(others.map(async ({ url }) => answers.set(url, await ask(url))));
    }
    const step = decideSeed({ name, list, answers });
    if (step.kind === "skip") return step.reason;
    const wait = step.kind === "wait" ? step.wait : await backupObstacle();
    // Meanwhile somebody may have mounted the old volume, or have restored by hand.
    if (await hasData(flags["data-dir"])) return occupied;
    if (wait === undefined) return last;
    if (wait.reason === "cluster-existed") return wait.text;
    if (wait.text !== shown) utl.err(`Waiting: ${wait.text}. ${wait.advice}\n`);
    shown = wait.text;
    await sleep(ROUND_MS);
  }
}

/** A member that has only waited for a cluster leaves empty folders and its claim. */
async function hasData(dataDir: string): Promise<boolean> {
  const paths = await readdir(join(dataDir, "member"), { recursive: true }).catch(
    (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? [] : exitOnFileError(error)),
  );
  return paths.some((path) => !/^(snap|wal|wal[/\\]member-claim(\.tmp)?)$/.test(path));
}

/** Asks with the certificate that the member of this line would show. */
function askerOf({ name, url }: Line, certs: string): (url: string) => Promise<Answer> {
  const defaults = makeConfig(parseFlags([], {}));
  try {
    return askPeer(withCerts({ ...defaults, name, certs, advertisePeerUrls: [url] }));
  } catch (error) {
    throw error instanceof FlagError ? new Exit(EXIT.error, error.message) : error;
  }
}
