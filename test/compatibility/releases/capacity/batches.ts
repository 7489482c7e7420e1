/** Requests for keys, leases and watches. They are small, so that any overhead for each shows. */
import { TXN, WATCH } from "../../../../bench/lib/data.ts";
import { api, decodeMessage, encodeMessage } from "../../../../src/wire/proto/index.ts";
import type { Tenant } from "./clients.ts";

const BATCH_SIZE = 125;
const VALUE = Buffer.from("1");
const GRANT = "/etcdserverpb.Lease/LeaseGrant";

/** Asks for one more batch. Resolves to each item's error text, which is empty if it was taken. */
export type NextBatch = () => Promise<string[]>;

export const BATCHES = { keys, leases, watches } as const;

function keys({ wire, prefix }: Tenant): NextBatch {
  const nextKey = keysUnder(prefix);
  return async () => {
    const success = batchOf(() => ({ requestPut: { key: nextKey(), value: VALUE } }));
    const error = await errorOf(wire.unary(TXN, encodeMessage(api.TxnRequest, { success })));
    return batchOf(() => error);
  };
}

function leases({ wire }: Tenant): NextBatch {
  const request = encodeMessage(api.LeaseGrantRequest, { TTL: 86_400 });
  return () => Promise.all(batchOf(() => errorOf(wire.unary(GRANT, request))));
}

/** Every second watch is of a range, since ranges have an index of their own. */
function watches({ wire, prefix }: Tenant): NextBatch {
  const nextKey = keysUnder(prefix);
  const waiting: ((error: string) => void)[] = [];
  const stream = wire.stream(WATCH, (message) => {
    const { canceled, cancelReason } = decodeMessage(api.WatchResponse, message);
    waiting.shift()!(canceled ? `canceled: ${cancelReason}` : "");
  });
  const ended = stream.ended.then(({ code }) => [`the watch stream ended with code ${code}`]);
  const create = (at: number): Promise<string> => {
    const createRequest = { key: nextKey(), ...(at % 2 === 1 && { rangeEnd: nextKey() }) };
    stream.send(encodeMessage(api.WatchRequest, { createRequest }));
    return new Promise((resolve) => waiting.push(resolve));
  };
  return () => Promise.race([ended, Promise.all(batchOf(create))]);
}

function keysUnder(prefix: string): () => Uint8Array {
  let number = 1_000_000;
  return () => Buffer.from(`${prefix}orders/${number++}`);
}

function batchOf<T>(make: (at: number) => T): T[] {
  return Array.from({ length: BATCH_SIZE }, (_, at) => make(at));
}

function errorOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "", String);
}
