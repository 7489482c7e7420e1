import { api, decodeMessage, encodeMessage } from "../../../../src/wire/proto/index.ts";
import type { Answer, Read } from "../../../lib/history/index.ts";
import type { Dialer, Reply } from "../cluster/dialer.ts";
import { pairOf, rangeOf, revisionOf } from "../cluster/encode.ts";

/** The client begins to read this late, so that writes come between the chunks of a full stream. */
const PAUSE_MS = 50;

/** Reads a range with RangeStream, and joins the messages into the answer of a plain range. */
export async function streamRange(
  dialer: Dialer,
  machine: string,
  read: Read,
  timeoutMs: number,
): Promise<Answer | Reply> {
  const parts: NonNullable<api.RangeStreamResponse["rangeResponse"]>[] = [];
  const status = await new Promise<Reply>((end) => {
    const call = dialer.open(machine, "/etcdserverpb.KV/RangeStream", {
      message: (bytes) => parts.push(decodeMessage(api.RangeStreamResponse, bytes).rangeResponse!),
      end,
    });
    call?.stopReading(PAUSE_MS);
    call?.write(encodeMessage(api.RangeRequest, rangeOf(read)));
    call?.halfClose();
    dialer.world.clock.after(timeoutMs, () => call?.cancel());
  });
  if (status.code !== 0) return status;
  const pairs = parts.flatMap(({ kvs }) => kvs.map(pairOf));
  return { revision: revisionOf(parts.at(-1)!), pairs };
}
