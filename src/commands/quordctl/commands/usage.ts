import { argBytes, boolFlag, uintFlag } from "../../../common/command-line/index.ts";
import { formatSize, holderText } from "../../../wire/policy/index.ts";
import { asStatusError, StatusError } from "../../../client/core/index.ts";
import { heldText } from "../../../client/doctor/index.ts";
import {
  type Caller,
  type FileSize,
  fileSizeOf,
  holdersOf,
  USAGE_DEPTH_MAX,
  usageOf,
} from "../../../client/policies/index.ts";
import { badArgs, define } from "../define.ts";
import { holdersView, usageView } from "../printers/policies.ts";
import { warn, withCaller } from "./policy-calls.ts";

/** A million keys take seconds to count, and much longer on a busy member. */
const COUNT_MS = 5 * 60_000;
/** A holder with this part of a limit is named even if this member has not refused it. */
const LARGE_PART = 1 / 3;

export const usage = define({
  use: "usage [options] [prefix]",
  long: `
Counts the keys below <prefix>, or all keys, and shows the 100 largest prefixes.
CURRENT is the size of the keys and their present values. STORED adds the old
revisions, which only a compaction frees; maxBytes of a policy limits that.
A note says how much of the member's database file a defragmentation would free.

With --holders, shows which users and hosts hold most of a member's space,
memory, leases and other resources. Without the role root, you see only yours.`,
  example: `
quordctl usage
quordctl usage /registry/ --depth 2
quordctl usage --holders`,
  flags: {
    depth: uintFlag("how many segments after <prefix>, between slashes, make a row", 1),
    holders: boolFlag("show users and hosts in place of prefixes"),
  },
  run: async ({ args, context: ctl }, { depth, holders }) => {
    if (holders && args.length > 0) badArgs("--holders takes no prefix");
    if (holders) return ctl.show(holdersView(await withCaller(ctl, holdersOf, ["table"])));
    if (args.length > 1) badArgs("usage command takes at most one prefix");
    if (depth < 1 || depth > USAGE_DEPTH_MAX)
      badArgs(`--depth must be from 1 to ${USAGE_DEPTH_MAX}`);
    const request = { prefix: argBytes(args[0] ?? ""), depth };
    const count = async (caller: Caller): Promise<void> => {
      const counting = usageOf(caller, request);
      // etcd cannot count, but its sizes are still worth a note.
      const [file] = await Promise.all([fileSizeOf(caller), counting.catch(() => {})]);
      if (file !== undefined && ctl.format !== "json") ctl.err(noteOn(file));
      ctl.show(usageView(await counting, file));
      warn(ctl, await largeHolders(caller));
    };
    await withCaller(ctl, count, ["table"], COUNT_MS);
  },
});

/** It goes to standard error, because scripts read the rows. */
function noteOn({ bytes, freeableBytes }: FileSize): string {
  return `The member's database file takes ${formatSize(bytes)}, of which "quordctl defrag" would free about ${formatSize(freeableBytes)}.\n`;
}

/** Prefixes do not show leases and tombstones, so the holders that are short of room are named. */
async function largeHolders(caller: Caller): Promise<string[]> {
  const rows = await holdersOf(caller).catch(asStatusError);
  if (rows instanceof StatusError) return [];
  return rows
    .filter(
      ({ amount, limit, refusals }) => refusals > 0 || (limit > 0 && amount > LARGE_PART * limit),
    )
    .map((row) => {
      const refused = row.refusals > 0 ? ", and was refused more" : "";
      return `${holderText(row.holder)} holds ${heldText(row)} (${row.resource})${refused}; see "quordctl usage --holders"`;
    });
}
