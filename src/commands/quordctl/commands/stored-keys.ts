/** The reads of `diff`, `export`, `import` and `run`. */
import { fail } from "../../../wire/proto/index.ts";
import { type Client, kv } from "../../../client/core/index.ts";
import type { Read } from "../../../client/history/index.ts";
import type { Ctl } from "../ctl.ts";
import { callOrExit, commandDeadline } from "../define.ts";

/**
 * Each read has its own `--command-timeout`. It throws `Exit`, which names the revision if that is
 * at fault.
 */
export function reader(ctl: Ctl, client: Client): Read {
  const ofRevision = new Set([fail("compacted").message, fail("futureRev").message]);
  return async (request) =>
    callOrExit(client, kv.range, request, {
      deadline: await commandDeadline(ctl),
      describe: (reason) =>
        ofRevision.has(reason) ? `cannot read revision ${request.revision}: ${reason}` : reason,
    });
}
