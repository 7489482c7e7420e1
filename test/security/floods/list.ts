/** Floods from clients that attack the server's time or memory, or that are just badly written. */
import { api } from "../../../src/wire/proto/index.ts";
import { grpc, http1, http2, type Http2Request, plain, UPGRADE, type Windows } from "./bytes.ts";

export interface Flood {
  readonly name: string;
  readonly connections: number;
  /** All that a connection sends, as fast as the server takes it. */
  readonly bytes: () => Buffer;
  /** Whether the answers are read. */
  readonly isRead?: true;
  /** Each connection is closed after it has sent its bytes, and a new one is opened. */
  readonly isDropped?: true;
  /** Sends this many bytes at a time, with pauses of 50 ms. */
  readonly trickleBytes?: number;
  /** Limits for a flood that misses the usual ones. docs/reference/bounds.md tells users of each. */
  readonly limits?: { readonly rateMin?: number; readonly growthMibMax?: number };
}

/** What the store holds when a flood begins. */
export const BIG_KEY = Buffer.from("flood/big");
export const BIG_BYTES = 50_000;
/** Keys of this prefix have values of `BIG_BYTES`, too: a list of some megabytes. */
export const LIST = { key: Buffer.from("flood/list/"), rangeEnd: Buffer.from("flood/list0") };
export const LIST_KEYS = 100;

const times = <T>(count: number, value: T): T[] => Array.from({ length: count }, () => value);
const base64 = (text: string | Buffer) => Buffer.from(text).toString("base64");

const RANGE = grpc("KV/Range", [[api.RangeRequest, { key: BIG_KEY }]]);
const LISTING = grpc("KV/Range", [[api.RangeRequest, LIST]]);
const STREAMING = grpc("KV/RangeStream", [[api.RangeRequest, LIST]]);
const SNAPSHOT = grpc("Maintenance/Snapshot", [[api.SnapshotRequest, {}]]);
const READING_TXN = grpc("KV/Txn", [
  [api.TxnRequest, { success: times(128, { requestRange: { key: BIG_KEY } }) }],
]);
const PUT = grpc("KV/Put", [
  [api.PutRequest, { key: Buffer.from("flood/put"), value: Buffer.alloc(256) }],
]);
const PUT_OF_A_MEGABYTE = grpc("KV/Put", [
  [api.PutRequest, { key: Buffer.from("flood/put"), value: Buffer.alloc(1_000_000) }],
]);
const STATUS = grpc("Maintenance/Status", [[api.StatusRequest, {}]]);
const MEMBERS = grpc("Cluster/MemberList", [[api.MemberListRequest, { linearizable: true }]]);
const HASH = grpc("Maintenance/Hash", [[api.HashRequest, {}]]);
const HASH_KV = grpc("Maintenance/HashKV", [[api.HashKVRequest, {}]]);
const LEASES = grpc("Lease/LeaseLeases", [[api.LeaseLeasesRequest, {}]]);
const RENEWALS = grpc(
  "Lease/LeaseKeepAlive",
  times(20_000, [api.LeaseKeepAliveRequest, { ID: 1n }]),
  { ends: false },
);
const WATCHES = grpc(
  "Watch/Watch",
  Array.from({ length: 5000 }, (_, i) => [
    [api.WatchRequest, { createRequest: { ...LIST, watchId: i + 1, prevKv: true } }] as const,
    [api.WatchRequest, { cancelRequest: { watchId: i + 1 } }] as const,
  ]).flat(),
  { ends: false },
);

const many = (count: number, request: Http2Request, windows: Windows) => () =>
  http2(times(count, request), windows);
const reset = (request: Http2Request): Http2Request => ({ ...request, isReset: true });

const HUGE_FIELDS = Array.from({ length: 60 }, (_, i) => [`x-${i}`, "v".repeat(950)] as const);
const hugeField = (i: number) => [["x-huge", `${i}`.padEnd(60_000, "v")]] as const;

const metrics = http1("/metrics");
const range = http1("/v3/kv/range", JSON.stringify({ key: base64(BIG_KEY) }));
const bigPut = http1(
  "/v3/kv/put",
  JSON.stringify({ key: base64("flood/put"), value: base64(Buffer.alloc(1_000_000)) }),
);
const pipelined = (count: number, request: string) => () => Buffer.from(request.repeat(count));

/** A masked text frame. */
function message(text: string): Buffer {
  const head = Buffer.from([0x81, 0x80 | 126, text.length >> 8, text.length & 0xff, 0, 0, 0, 0]);
  return Buffer.concat([head, Buffer.from(text)]);
}

function webSocket(count: number): Buffer {
  const create = message(
    JSON.stringify({ create_request: { key: base64("flood/none"), filters: ["NOPUT"] } }).padEnd(
      126,
    ),
  );
  return Buffer.concat([
    Buffer.from(http1("/v3/watch", undefined, UPGRADE)),
    ...times(count, create),
  ]);
}

export const FLOODS: readonly Flood[] = [
  { name: "metrics, unread", connections: 20, bytes: pipelined(2000, metrics) },
  { name: "metrics, read", connections: 20, bytes: pipelined(200, metrics), isRead: true },
  {
    name: "metrics with gzip, unread",
    connections: 20,
    bytes: pipelined(2000, http1("/metrics", undefined, "Accept-Encoding: gzip\r\n")),
  },
  { name: "health, unread", connections: 20, bytes: pipelined(2000, http1("/health")) },
  { name: "readyz, unread", connections: 20, bytes: pipelined(2000, http1("/readyz?verbose")) },
  { name: "debug vars, unread", connections: 20, bytes: pipelined(2000, http1("/debug/vars")) },
  { name: "gateway ranges, unread", connections: 20, bytes: pipelined(2000, range) },
  { name: "gateway ranges, read", connections: 20, bytes: pipelined(100, range), isRead: true },
  { name: "gateway puts of a megabyte", connections: 20, bytes: pipelined(20, bigPut) },
  { name: "WebSocket messages, unread", connections: 20, bytes: () => webSocket(5000) },
  {
    name: "HTTP/2 metrics, unread",
    connections: 8,
    bytes: many(2000, plain("/metrics"), "default"),
  },
  {
    name: "HTTP/2 metrics, windows of a byte",
    connections: 8,
    bytes: many(2000, plain("/metrics"), "one byte"),
  },
  {
    name: "HTTP/2 metrics, endless windows, unread",
    connections: 8,
    bytes: many(2000, plain("/metrics"), "endless"),
  },
  { name: "ranges, reset", connections: 8, bytes: many(1200, reset(RANGE), "default") },
  { name: "ranges, unread", connections: 8, bytes: many(1200, RANGE, "default") },
  { name: "ranges, windows of a byte", connections: 8, bytes: many(1200, RANGE, "one byte") },
  { name: "ranges, endless windows, unread", connections: 8, bytes: many(1200, RANGE, "endless") },
  { name: "ranges, read", connections: 8, bytes: many(1200, RANGE, "endless"), isRead: true },
  {
    name: "ranges, connection dropped",
    connections: 8,
    bytes: many(300, RANGE, "endless"),
    isDropped: true,
  },
  { name: "lists of 5 MB, reset", connections: 8, bytes: many(900, reset(LISTING), "default") },
  { name: "lists of 5 MB, unread", connections: 8, bytes: many(300, LISTING, "default") },
  {
    name: "lists in streams, reset",
    connections: 8,
    bytes: many(900, reset(STREAMING), "default"),
  },
  { name: "lists in streams, unread", connections: 8, bytes: many(300, STREAMING, "default") },
  { name: "snapshots, reset", connections: 8, bytes: many(900, reset(SNAPSHOT), "default") },
  { name: "snapshots, unread", connections: 8, bytes: many(300, SNAPSHOT, "default") },
  {
    name: "txns of 128 ranges, reset",
    connections: 8,
    bytes: many(900, reset(READING_TXN), "default"),
  },
  { name: "txns of 128 ranges, unread", connections: 8, bytes: many(300, READING_TXN, "default") },
  {
    name: "watches made and cancelled, unread",
    connections: 8,
    bytes: many(1, WATCHES, "default"),
  },
  {
    name: "watches made and cancelled, read",
    connections: 8,
    bytes: many(1, WATCHES, "endless"),
    isRead: true,
  },
  { name: "renewals, unread", connections: 8, bytes: many(1, RENEWALS, "default") },
  { name: "renewals, read", connections: 8, bytes: many(1, RENEWALS, "endless"), isRead: true },
  { name: "puts, unread", connections: 8, bytes: many(5000, PUT, "default") },
  { name: "puts, read", connections: 8, bytes: many(5000, PUT, "endless"), isRead: true },
  {
    name: "puts of a megabyte",
    connections: 8,
    bytes: many(40, PUT_OF_A_MEGABYTE, "default"),
    // The sender ignores flow control, so its 305 MiB may wait in memory beside the usual growth.
    limits: { growthMibMax: 605 },
  },
  {
    name: "1.5 GB of puts on one connection",
    connections: 1,
    bytes: many(1500, PUT_OF_A_MEGABYTE, "default"),
    // The bound per connection must keep five times the input within the limit of the flood above.
    limits: { growthMibMax: 605 },
  },
  { name: "member lists, unread", connections: 8, bytes: many(5000, MEMBERS, "default") },
  { name: "status, unread", connections: 8, bytes: many(5000, STATUS, "default") },
  { name: "lease lists, unread", connections: 8, bytes: many(5000, LEASES, "default") },
  { name: "hashes, unread", connections: 8, bytes: many(500, HASH, "default") },
  { name: "hashes, reset", connections: 8, bytes: many(900, reset(HASH), "default") },
  { name: "hashes of revisions, unread", connections: 8, bytes: many(500, HASH_KV, "default") },
  {
    name: "hashes of revisions, reset",
    connections: 8,
    bytes: many(900, reset(HASH_KV), "default"),
  },
  {
    name: "lists of huge fields",
    connections: 8,
    bytes: () =>
      http2(
        Array.from({ length: 300 }, (_, i) => plain("/version", hugeField(i))),
        "default",
      ),
  },
  {
    name: "many fields",
    connections: 20,
    bytes: pipelined(
      500,
      http1(
        "/version",
        undefined,
        HUGE_FIELDS.map(([name, value]) => `${name}: ${value}\r\n`).join(""),
      ),
    ),
  },
  {
    name: "connections opened and dropped",
    connections: 50,
    bytes: () => Buffer.alloc(0),
    isDropped: true,
  },
  {
    name: "connections with one request",
    connections: 50,
    bytes: pipelined(1, metrics),
    isDropped: true,
    // This flood fills every turn of the event loop, and a put needs several turns.
    limits: { rateMin: 0.1 },
  },
  { name: "slow bodies", connections: 500, bytes: pipelined(1, bigPut), trickleBytes: 100 },
];
