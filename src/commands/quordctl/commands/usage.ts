import { argBytes, uintFlag } from "../../../common/command-line/index.ts";
import { USAGE_DEPTH_MAX, usageOf } from "../../../client/policies/index.ts";
import { badArgs, define } from "../define.ts";
import { usageView } from "../printers/policies.ts";
import { withCaller } from "./policy-calls.ts";

/** A million keys take seconds to count, and much longer on a busy member. */
const COUNT_MS = 5 * 60_000;

export const usage = define({
  use: "usage [options] [prefix]",
  long: `
Counts the keys below <prefix>, or all keys, and shows the 100 largest prefixes.
CURRENT is the size of the keys and their present values. STORED adds the old
revisions, which only a compaction frees; maxBytes of a policy limits that.`,
  example: `
quordctl usage
quordctl usage /registry/ --depth 2`,
  flags: { depth: uintFlag("how many segments after <prefix>, between slashes, make a row", 1) },
  run: async ({ args, context: ctl }, { depth }) => {
    if (args.length > 1) badArgs("usage command takes at most one prefix");
    if (depth < 1 || depth > USAGE_DEPTH_MAX)
      badArgs(`--depth must be from 1 to ${USAGE_DEPTH_MAX}`);
    const request = { prefix: argBytes(args[0] ?? ""), depth };
    const counted = await withCaller(ctl, (at) => usageOf(at, request), ["table"], COUNT_MS);
    ctl.show(usageView(counted));
  },
});
