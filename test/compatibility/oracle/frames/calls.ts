/** One call of each kind. Each leaves the store so that it can be made again. */
import {
  create,
  type DescMessage,
  type DescMethod,
  type MessageInitShape,
  toBinary,
} from "@bufbuild/protobuf";
import { Election, KV, Lease, Lock, Maintenance, Watch } from "../../../lib/api.ts";
import { type Client, pathOf } from "../../../lib/grpc.ts";
import { type Item, type Port, RawCall, type RawCallOptions } from "./raw-call.ts";

/** `client` is connected to the member itself, and makes the changes that a stream reports. */
type Call = (port: Port, client: Client) => Promise<Item[]>;

type Method<I extends DescMessage> = DescMethod & { readonly input: I };

const text = (value: string): Uint8Array => Buffer.from(value);
const EMPTY = new Uint8Array(0);
const MALFORMED = Uint8Array.of(0xff);
const LEASE = 7n;
const SMALL = { key: text("small") };
const MEDIUM = { key: text("medium") };
const LARGE = { key: text("large") };
const MANY = { key: text("many/"), rangeEnd: text("many0") };
const ELECTION = { name: text("election") };
const CANDIDATE = { ...ELECTION, lease: LEASE, value: text("v") };
const GZIP = { fields: { "grpc-encoding": "gzip" } };
const NARROW = { windowBytes: 1_000 };
const HEALTH = "/grpc.health.v1.Health";
/** A request of the health service about the service "x". */
const UNKNOWN_SERVICE = Uint8Array.of(0x0a, 1, 0x78);
const BURST = 100;

export async function seed(client: Client): Promise<void> {
  await client.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 3_600n });
  await client.call(KV.method.put, { ...SMALL, value: text("v"), lease: LEASE });
  await client.call(KV.method.put, { ...MEDIUM, value: new Uint8Array(10_000) });
  await client.call(KV.method.put, { ...LARGE, value: new Uint8Array(300_000) });
  for (let i = 0; i < 40; i++) {
    await client.call(KV.method.put, { key: text(`many/${i}`), value: new Uint8Array(30_000) });
  }
  await client.call(Election.method.campaign, CANDIDATE);
}

export const CALLS: Readonly<Record<string, Call>> = {
  "a put": single(KV.method.put, { key: text("put") }),
  "a small range": single(KV.method.range, SMALL),
  "a range of nearly a frame": single(KV.method.range, MEDIUM),
  "a large range": single(KV.method.range, LARGE),
  "a range of many keys": single(KV.method.range, MANY),
  "a range through a small window": single(KV.method.range, LARGE, NARROW),
  "a compressed range": single(KV.method.range, LARGE, GZIP),
  "a range with a subtype": single(KV.method.range, SMALL, {
    fields: { "content-type": "application/grpc+proto" },
  }),
  "a range from a client that accepts gzip": single(KV.method.range, LARGE, {
    fields: { "grpc-accept-encoding": "gzip" },
  }),
  "a range with the encoding identity": single(KV.method.range, SMALL, {
    fields: { "grpc-encoding": "identity" },
  }),
  "the keys of a lease": single(Lease.method.leaseTimeToLive, { ID: LEASE, keys: true }),
  "the list of leases": single(Lease.method.leaseLeases, {}),
  "an empty answer": single(Maintenance.method.defragment, {}),
  "an empty answer, compressed": single(Maintenance.method.defragment, {}, GZIP),
  "a request that is not ended": endedLate,
  "a campaign": single(Election.method.campaign, CANDIDATE),
  "a lock": single(Lock.method.lock, { name: text("lock"), lease: LEASE }),
  "a health check": raw(`${HEALTH}/Check`, EMPTY),

  "an error": single(KV.method.put, {}),
  "an error, compressed": single(KV.method.put, {}, GZIP),
  "a malformed request": raw(pathOf(KV.method.put), MALFORMED),
  "a malformed request for a stream": raw(pathOf(KV.method.rangeStream), MALFORMED),
  "a refused campaign": single(Election.method.campaign, { ...CANDIDATE, lease: 8n }),
  "a refused health check": raw(`${HEALTH}/Check`, UNKNOWN_SERVICE),
  "an unknown method": raw("/etcdserverpb.KV/Nothing", EMPTY),
  "an unknown service": raw("/nothing/Nothing", EMPTY),
  "an unknown encoding": single(KV.method.range, SMALL, { fields: { "grpc-encoding": "br" } }),
  "a malformed timeout": single(KV.method.range, SMALL, { fields: { "grpc-timeout": "1x" } }),
  "an error before the client has ended": open("/nothing/Nothing", undefined, Infinity),

  "a snapshot": single(Maintenance.method.snapshot, {}),
  "a snapshot through a small window": single(
    Maintenance.method.snapshot,
    {},
    { windowBytes: 50_000 },
  ),
  "a small streamed range": single(KV.method.rangeStream, SMALL),
  "a large streamed range": single(KV.method.rangeStream, MANY),
  "a refused streamed range": single(KV.method.rangeStream, {}),
  "an observer": open(
    pathOf(Election.method.observe),
    encode(Election.method.observe, ELECTION),
    1,
  ),
  "a health watch": open(`${HEALTH}/Watch`, EMPTY, 1),
  "a watch without a request": open(pathOf(Watch.method.watch), undefined, 0),
  "no renewal": renewals(0),
  renewals: renewals(BURST),
  "renewals through a small window": renewals(BURST, NARROW),
  "an error after a renewal": malformedLater(Lease.method.leaseKeepAlive, { ID: LEASE }),
  "an error after a watch": malformedLater(Watch.method.watch, {
    requestUnion: { case: "createRequest", value: SMALL },
  }),
  "a watch": watch(),
  "a watch through a small window": watch(NARROW),
  "a compressed watch": watch({ ...GZIP, windowBytes: 100 }),
};

function encode<I extends DescMessage>(method: Method<I>, init: MessageInitShape<I>): Uint8Array {
  return toBinary(method.input, create(method.input, init));
}

function single<I extends DescMessage>(
  method: Method<I>,
  init: MessageInitShape<I>,
  options?: RawCallOptions,
): Call {
  return raw(pathOf(method), encode(method, init), options);
}

/** Sends one request, and reads to the end. */
function raw(path: string, request: Uint8Array, options?: RawCallOptions): Call {
  return async (port) => {
    const call = new RawCall(port, path, options);
    call.send(request, { last: true });
    await call.read();
    // A server adds a reset if it answers before it has noted the request's end, which is a race.
    const count = call.items.length;
    return (await call.close()).slice(0, count);
  };
}

/** The client's half stays open, as when a library sends END_STREAM in a later frame. */
async function endedLate(port: Port): Promise<Item[]> {
  const call = new RawCall(port, pathOf(KV.method.range));
  call.send(encode(KV.method.range, SMALL));
  await call.read();
  return call.close();
}

/** Sends a request, and after its answer one that cannot be decoded. */
function malformedLater<I extends DescMessage>(method: Method<I>, init: MessageInitShape<I>): Call {
  return async (port) => {
    const call = new RawCall(port, pathOf(method));
    call.send(encode(method, init));
    await call.read(1);
    call.send(MALFORMED);
    await call.read();
    return call.close();
  };
}

/** Reads up to `messages` of a stream. Without a request, the client's half stays open. */
function open(
  path: string,
  request: Uint8Array | undefined,
  messages: number,
  options?: RawCallOptions,
): Call {
  return async (port) => {
    const call = new RawCall(port, path, options);
    if (request !== undefined) call.send(request, { last: true });
    await call.read(messages);
    return call.close();
  };
}

function renewals(count: number, options?: RawCallOptions): Call {
  const method = Lease.method.leaseKeepAlive;
  return async (port) => {
    const call = new RawCall(port, pathOf(method), options);
    for (let i = 0; i < count; i++) call.send(encode(method, { ID: LEASE }));
    await call.read(count);
    call.halfClose();
    await call.read();
    return call.close();
  };
}

/** One transaction gives two watchers of a stream a large event each, and two a small one. */
function watch(options?: RawCallOptions): Call {
  const method = Watch.method.watch;
  const puts = [300_000, 1, 300_000, 1].map((bytes, i) => ({
    key: text(`watched/${i}`),
    value: new Uint8Array(bytes),
  }));
  return async (port, client) => {
    const call = new RawCall(port, pathOf(method), options);
    for (const [i, { key }] of puts.entries()) {
      call.send(encode(method, { requestUnion: { case: "createRequest", value: { key } } }));
      await call.read(i + 1);
    }
    const success = puts.map((value) => ({ request: { case: "requestPut" as const, value } }));
    await client.call(KV.method.txn, { success });
    await call.read(2 * puts.length);
    return call.close();
  };
}
