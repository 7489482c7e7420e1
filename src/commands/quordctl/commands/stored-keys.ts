/** Reads many keys at one revision, for `diff`, `export`, `import` and `run`. */
import { type api, fail, type KeyRange } from "../../../wire/proto/index.ts";
import { type Client, kv, pagesOf } from "../../../client/core/index.ts";
import type { Read } from "../../../client/history/index.ts";
import type { Ctl } from "../ctl.ts";
import { callOrExit, commandDeadline } from "../define.ts";

const PAGE_KEYS = 1000;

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

export interface Listing {
  readonly revision: number;
  readonly pairs: readonly api.KeyValue[];
}

/** All pairs of a range, read in pages at one revision: by default the latest. Throws `Exit`. */
export async function list(read: Read, range: KeyRange, wanted = 0): Promise<Listing> {
  let revision = wanted;
  const pages = pagesOf(range, { pageSize: PAGE_KEYS }, async (rest) => {
    const page = await read({ ...rest, revision });
    revision ||= page.header!.revision;
    return page;
  });
  const pairs: api.KeyValue[] = [];
  for await (const page of pages) pairs.push(...page);
  return { revision, pairs };
}
