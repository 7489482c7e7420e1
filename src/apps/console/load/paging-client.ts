import { EMPTY_BYTES } from "../../../common/base/index.ts";
import { asStatusError, type Client, kv } from "../../../client/core/index.ts";
import { isTooLarge } from "../../../client/recipes/index.ts";
import { api, decodeMessage, encodeMessage } from "../../../wire/proto/index.ts";
import { countGarbage } from "./garbage.ts";

/** The longest answer to a read of several keys that has a limit. */
const PAGE_BYTES_MAX = 4 * 1024 * 1024;
/** The longest answer to any other call. A longer one fails the request with the status 413. */
const ANSWER_BYTES_MAX = 32_000_000;
/** A read that is too large is repeated with this many times fewer keys. */
const SHRINKING = 16;

/**
 * A view of a client that takes in no large answer. The API can limit a read only by its number of
 * keys, and large values may follow small ones. The connection refuses such an answer unread, and
 * the read is repeated with fewer keys. So a caller must look at `more`, and not count the keys.
 * `onStream` is called when a stream is opened.
 */
export function pagingClient(client: Client, onStream: () => void): Client {
  const view = client.namespaced(EMPTY_BYTES);
  view.forward = async (method, request, context) => {
    const upTo = (bytesMax: number, bytes: Uint8Array): Promise<Uint8Array> => {
      const receiveBytesMax = Math.min(bytesMax, context.receiveBytesMax ?? Infinity);
      return client.forward(method, bytes, { ...context, receiveBytesMax }).then(countGarbage);
    };
    if (method.path !== kv.range.path) return await upTo(ANSWER_BYTES_MAX, request);
    const read = decodeMessage(api.RangeRequest, request);
    let { limit } = read;
    for (; limit > 1; limit = Math.ceil(limit / SHRINKING)) {
      try {
        return await upTo(PAGE_BYTES_MAX, encodeMessage(api.RangeRequest, { ...read, limit }));
      } catch (error) {
        if (!isTooLarge(asStatusError(error))) throw error;
      }
    }
    return await upTo(ANSWER_BYTES_MAX, encodeMessage(api.RangeRequest, { ...read, limit }));
  };
  view.forwardStream = (method, context) => {
    onStream();
    return client.forwardStream(method, context);
  };
  return view;
}
