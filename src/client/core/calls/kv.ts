import { api } from "../../../wire/proto/index.ts";
import { streaming, unary } from "./call.ts";

/** Calls on keys. */
export const kv = {
  range: unary("/etcdserverpb.KV/Range", api.RangeRequest, api.RangeResponse, "repeatable"),
  rangeStream: streaming("/etcdserverpb.KV/RangeStream", api.RangeRequest, api.RangeStreamResponse),
  put: unary("/etcdserverpb.KV/Put", api.PutRequest, api.PutResponse),
  deleteRange: unary(
    "/etcdserverpb.KV/DeleteRange",
    api.DeleteRangeRequest,
    api.DeleteRangeResponse,
  ),
  txn: unary("/etcdserverpb.KV/Txn", api.TxnRequest, api.TxnResponse),
  compact: unary("/etcdserverpb.KV/Compact", api.CompactionRequest, api.CompactionResponse),
} as const;

export { FROM_KEY, prefixEnd, prefixRange } from "../../../wire/proto/index.ts";

/** The prefix of a folder of keys: `shop` stands for `shop/`, so that it leaves out `shopping/`. */
export function folderPrefix(prefix: string): string {
  return /[\p{L}\p{N}]$/u.test(prefix) ? `${prefix}/` : prefix;
}
