import {
  boolFlag,
  EXIT,
  Exit,
  GoTextError,
  parseInt64,
} from "../../../common/command-line/index.ts";
import { badArgs, callOrExit, commandDeadline, define } from "../define.ts";

export const compaction = define({
  use: "compaction [options] <revision>",
  long: `
Every change of a key gives the store a new revision. After the compaction, keys
can no longer be read as they were before <revision>. Their present values stay.`,
  example: `
quordctl put greeting hello
quordctl compaction 2`,
  flags: {
    physical: boolFlag("wait until the old values are removed from the database"),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 1) badArgs("compaction command needs 1 argument");
    const revision = revisionOf(args[0]!);
    const client = await ctl.connect();
    const deadline = await commandDeadline(ctl);
    const { kv } = await import("../../../client/core/index.ts");
    const request = { revision: Number(revision), physical: flags.physical };
    await callOrExit(client, kv.compact, request, { deadline });
    ctl.out(`compacted revision ${revision}\n`);
  },
});

function revisionOf(text: string): bigint {
  try {
    return parseInt64(text, 10);
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
    throw new Exit(EXIT.error, error.message);
  }
}
