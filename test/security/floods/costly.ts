/** Single requests within the default size limits that cost a server as much as they can. */
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { gzipSync } from "node:zlib";
import { Flag, FrameType } from "../../../src/wire/http2/frames.ts";
import { frame, literalBlock, REQUEST } from "../../../src/wire/http2/testkit.ts";
import { api, encodeMessage, type Init, Writer } from "../../../src/wire/proto/index.ts";
import { RANGE_FIELDS } from "../../lib/probe.ts";
import type { Ports } from "../../lib/processes.ts";
import { headerFrames, http1, http2, UPGRADE } from "./bytes.ts";

/** Sends a request to this machine, by gRPC with the token. Resolves with how the answer begins. */
type Send = (ports: Ports, token: string) => Promise<string>;

export interface Costly {
  readonly name: string;
  /** Makes the bytes, before anything is measured. */
  readonly prepare: () => Send;
  /** The request is applied in many slices, and later writes wait for it. */
  readonly isLongWrite: boolean;
  /** How many connections send the request at once. */
  readonly connections: number;
}

/** A little less than the limits, in bytes. */
const HEAD = 64_000;
const PEER_HEAD = 15_000;
const ENTRY = 1_500_000;
const MESSAGE = 2_000_000;
const BODY = 4_000_000;
/** Streams do not end, so the client closes them after this time. */
const STREAM_MS = 3000;
const ANSWER_MS = 30_000;

/** Texts are byte strings here. */
const bytesOf = (text: string) => Buffer.from(text, "latin1");
const fill = (part: string, bytes = BODY) => part.repeat(bytes / part.length);
const list = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i));

function raw(request: string | Buffer, ms = ANSWER_MS, port: keyof Ports = "client"): Send {
  const bytes = typeof request === "string" ? bytesOf(request) : request;
  return (ports) =>
    new Promise((resolve, reject) => {
      const socket = connect({ host: "127.0.0.1", port: ports[port] });
      let answer = "";
      socket.once("data", (first) => (answer = /^[ -~]*/.exec(first.toString("latin1"))![0]));
      socket.on("error", reject).on("close", () => resolve(answer));
      socket.write(bytes);
      setTimeout(() => socket.destroy(), ms);
    });
}

const CLOSE = "Connection: close\r\n";
const get = (path: string, fields = "") => raw(http1(path, undefined, CLOSE + fields));
const json = (path: string, body: string, ms?: number) =>
  raw(http1(`/v3/${path}`, body, CLOSE), ms);
const range = (fields: string) => json("kv/range", `{"key":"YQ==",${fields}}`);
const socket = (frames: string) => raw(http1("/v3/kv/range", undefined, UPGRADE) + frames);
const frames = (all: Uint8Array[]) => raw(Buffer.concat([http2([], "default"), ...all]), STREAM_MS);
const block = (rest: string) => Buffer.concat([literalBlock(REQUEST), bytesOf(rest)]);
const peer = (path: string, body: string, fields = "") =>
  raw(http1(path, body, CLOSE + fields).replace("POST", "GET"), ANSWER_MS, "peer");

function call(
  method: string,
  message: string | Uint8Array,
  fields: Record<string, string> = {},
  times = 1,
): Send {
  const bytes = typeof message === "string" ? bytesOf(message) : message;
  const body = Buffer.concat([Buffer.alloc(5), bytes]);
  body[0] = "grpc-encoding" in fields ? 1 : 0;
  body.writeUInt32BE(bytes.length, 1);
  return ({ client }, token) =>
    new Promise((resolve, reject) => {
      const session = connectHttp2(`http://127.0.0.1:${client}`, {
        maxSendHeaderBlockLength: BODY,
      });
      const stream = session.request({
        ...RANGE_FIELDS,
        ":path": `/${method}`,
        ...(token && { token }),
        ...fields,
      });
      let answer = "";
      const read = (got: Record<string, unknown>) => (answer = String(got["grpc-message"] || "OK"));
      session.on("error", reject);
      stream.on("response", read).on("trailers", read).on("error", reject);
      stream
        .on("close", () => resolve(answer))
        .resume()
        .end(Buffer.concat(list(times, () => body)));
      setTimeout(() => session.destroy(), method.endsWith("Watch") ? STREAM_MS : ANSWER_MS);
    });
}

const etcd: typeof call = (method, ...rest) => call(`etcdserverpb.${method}`, ...rest);
const GZIP = { "grpc-encoding": "gzip" };

/** A field of protobuf with these bytes. */
function field(number: number, content: string): string {
  const writer = new Writer();
  writer.messageField(number, bytesOf(content));
  return Buffer.from(writer.view()).toString("latin1");
}

type Op = Init<api.RequestOp>;
const key = (i: number) => Uint8Array.of(i >> 16, i >> 8, i);
const put = (i: number): Op => ({ requestPut: { key: key(i) } });
const remove = (i: number): Op => ({ requestDeleteRange: { key: key(i) } });
const txn = (success: Op[]) => etcd("KV/Txn", encodeMessage(api.TxnRequest, { success }));
const addLearner = (peerURLs: string[]) =>
  etcd("Cluster/MemberAdd", encodeMessage(api.MemberAddRequest, { peerURLs, isLearner: true }));

/** `width ** depth` operations. `--max-txn-ops` limits only `width * depth`. */
function tree(width: number, depth: number, leaf: (i: number) => Op, first = 0): Op[] {
  return list(width, (i) =>
    depth === 1
      ? leaf(first + i)
      : { requestTxn: { success: tree(width, depth - 1, leaf, (first + i) * width) } },
  );
}

const below = (depth: number, success: Op[]): Op[] =>
  depth === 0 ? success : [{ requestTxn: { success: below(depth - 1, success) } }];

const REQUESTS: Record<string, () => Send> = {
  "JSON: long fraction": () => range(`"limit":1.${fill("0")}1`),
  "JSON: long integer": () => range(`"limit":"${fill("9")}x"`),
  "JSON: long exponent": () => range(`"limit":1e${fill("9")}`),
  "JSON: lines before an error": () => range(`${fill("\n")}"limit":[]`),
  "JSON: columns before an error": () => range(`${fill(" ")}"key":""`),
  "JSON: unknown fields": () => range(`${fill('"\\n":0,')}"x":0`),
  "JSON: nested arrays": () => range(`"x":[${fill(`${"[".repeat(9000)}${"]".repeat(9000)},`)}0]`),
  "JSON: escapes": () => range(`"range_end":"${fill("\\u0041")}"`),
  "JSON: base64 in lines": () => range(`"range_end":"${fill("A\\n")}"`),
  "JSON: not base64": () => range(`"range_end":"${fill("A")}*"`),
  "JSON: empty compares": () => json("kv/txn", `{"compare":[${fill("{},", 3_000_000)}{}]}`),
  "JSON: a value 490 txns deep": () =>
    json(
      "kv/txn",
      `${'{"success":[{"request_txn":'.repeat(490)}{"compare":[{"key":"${fill("A", MESSAGE)}"}]}${"}]}".repeat(490)}`,
    ),
  "JSON: filters": () =>
    json("watch", `{"create_request":{"filters":[${fill("1e0,")}0]}}`, STREAM_MS),
  "JSON: renewals in one body": () => json("lease/keepalive", fill("{}"), STREAM_MS),
  "JSON: watches in one body": () =>
    json("watch", fill('{"create_request":{"key":"YQ=="}}'), STREAM_MS),
  "HTTP/1: spaces in a field": () => get("/version", `X: a${fill(" ", HEAD)}b\r\n`),
  "HTTP/1: many fields": () => raw(http1("/v3/kv/range", "{}", CLOSE + fill("via:\n", HEAD))),
  "HTTP/1: folded lines": () => get("/version", `X: a\r\n${fill(" b\n", HEAD)}`),
  "HTTP/1: Accept-Encoding": () => get("/metrics", `Accept-Encoding: ${fill("a; ,", HEAD)}\r\n`),
  "HTTP/1: escapes in a path": () => get(`//${fill("%ff", HEAD)}`),
  "HTTP/1: long query": () =>
    get(`/readyz?verbose${list(5000, (i) => `&exclude=${i.toString(36)}`).join("")}`),
  "HTTP/1: chunks of a byte": () =>
    raw(
      `POST /v3/kv/range HTTP/1.1\r\nHost: a\r\n${CLOSE}Transfer-Encoding: chunked\r\n\r\n${"1\r\n \r\n".repeat(BODY)}0\r\n\r\n`,
    ),
  "WebSocket: fragments of a byte": () =>
    socket(`\x01\x80\0\0\0\0${"\0\x81\0\0\0\0 ".repeat(BODY)}\x80\x80\0\0\0\0`),
  "HTTP/2: CONTINUATIONs of a byte": () =>
    frames([
      frame(FrameType.headers, 0, 1, block("")),
      ...list(140_000, (i) =>
        frame(FrameType.continuation, i === 139_999 ? Flag.endHeaders : 0, 1, Uint8Array.of(0x90)),
      ),
    ]),
  "HTTP/2: a long name by its index": () =>
    frames(
      headerFrames(1, block(`\x40\x7f\x80\x1e${"n".repeat(3967)}\0${fill("\x7e\0", 140_000)}`), 0),
    ),
  "HTTP/2: Huffman": () =>
    frames(headerFrames(1, block(`\0\x01x\xff\x81\x80\x08${fill("\0", 131_200)}`), 0)),
  "gRPC: binary metadata": () => etcd("KV/Range", "", { "x-bin": `${fill("/", HEAD)}*` }),
  "gRPC: long token": () => etcd("KV/Range", field(1, "a"), { token: `a.${fill("9", HEAD)}` }),
  "gRPC: gzip of 200 MB": () => etcd("KV/Range", gzipSync(Buffer.alloc(100 * MESSAGE)), GZIP),
  "gRPC: empty members of gzip": () =>
    etcd("KV/Range", fill(gzipSync("").toString("latin1"), MESSAGE), GZIP),
  "gRPC: a stream of gzip": () =>
    etcd("Watch/Watch", gzipSync(fill("\x0a\0\x12\0", MESSAGE)), GZIP, 30),
  "protobuf: a key again and again": () => etcd("KV/Range", fill(field(1, "a"), MESSAGE)),
  "protobuf: a lease again and again": () =>
    etcd("KV/Put", field(1, "a") + fill("\x18\x01", ENTRY)),
  "protobuf: a name again and again": () => etcd("Auth/Authenticate", fill(field(1, "a"), MESSAGE)),
  "protobuf: groups": () => etcd("KV/Range", fill("\x7b\x7c", MESSAGE)),
  "protobuf: filters": () => etcd("Watch/Watch", field(1, field(5, fill("\x01", MESSAGE)))),
  "protobuf: a union by turns": () => etcd("Watch/Watch", fill("\x0a\0\x12\0", MESSAGE)),
  "long key of a range": () => etcd("KV/Range", field(1, fill("\xff", MESSAGE))),
  "long key of a put": () => etcd("KV/Put", field(1, fill("\xff", ENTRY))),
  "long name of a role": () => etcd("Auth/RoleAdd", field(1, fill("\x01", ENTRY))),
  "long name of a lock": () => call("v3lockpb.Lock/Lock", field(1, fill("\xff", ENTRY / 6))),
  "long name of a service": () =>
    call("grpc.health.v1.Health/Check", field(1, fill("\x01", MESSAGE))),
  "member: many URLs": () => addLearner(list(60_000, (i) => `unix:none${i}:1`)),
  "member: empty URLs": () => etcd("Cluster/MemberAdd", fill("\x0a\0", MESSAGE)),
  "member: long URL": () => addLearner([`http://a:${fill("é", MESSAGE / 2)}`]),
  "txn: empty compares": () => etcd("KV/Txn", fill("\x0a\0", MESSAGE)),
  "txn: empty ranges": () => etcd("KV/Txn", fill(field(2, "\x0a\0"), MESSAGE)),
  "txn: empty puts, 400 txns deep": () =>
    txn(
      below(
        400,
        list(300_000, () => ({ requestPut: {} })),
      ),
    ),
  "txn: keys with a long prefix": () =>
    txn(
      tree(30, 2, (i) => ({
        [i % 2 ? "requestPut" : "requestDeleteRange"]: { key: bytesOf(`${i}`.padStart(1500)) },
      })),
    ),
  "txn: only reads, 128 megabytes": () => {
    const write = txn([{ requestPut: { key: key(0), value: Buffer.alloc(1e6) } }]);
    const read = txn(list(128, () => ({ requestRange: { key: key(0) } })));
    return (...target) => write(...target).then(() => read(...target));
  },
  "peer: long revision": () => peer("/members/hashkv", `{"revision":${fill("9", HEAD)}}`),
  "peer: nested JSON": () => peer("/members/hashkv", fill("[", HEAD / 2) + fill("]", HEAD / 2)),
  "peer: long version": () =>
    peer("/raft/stream/message/1", "", `X-Server-Version: 3.7.${fill("0", PEER_HEAD)}\r\n`),
};

const LONG_WRITES: Record<string, () => Send> = {
  "txn: 160,000 nested puts": () => txn(tree(20, 4, put)),
  "txn: 160,000 nested puts and deletes": () =>
    txn(tree(20, 4, (i) => (i < 80_000 ? remove(i) : put(i)))),
  "txn: 100,000 puts, 80 txns deep": () => txn(below(75, tree(10, 5, put))),
  "txn: 127 ranges of a megabyte": () =>
    txn([
      { requestPut: { key: key(0), value: Buffer.alloc(1e6) } },
      ...list(127, () => ({ requestRange: { key: key(0) } })),
    ]),
  "txn: 8,000 ranges of a megabyte": () =>
    txn([
      { requestPut: { key: key(0), value: Buffer.alloc(1e6) } },
      ...tree(20, 3, () => ({ requestRange: { key: key(0) } })),
    ]),
  "txn: 330,000 empty txns": () => txn(tree(24, 4, () => ({ requestTxn: {} }))),
  "txn: 160,000 nested ranges": () => txn(tree(20, 4, (i) => ({ requestRange: { key: key(i) } }))),
};

export const COSTLY: readonly Costly[] = [
  ...Object.entries({ ...REQUESTS, ...LONG_WRITES }).map(([name, prepare]) => ({
    name,
    prepare,
    isLongWrite: name in LONG_WRITES,
    connections: 1,
  })),
  {
    name: "txn: empty compares, 40 at once",
    prepare: REQUESTS["txn: empty compares"]!,
    isLongWrite: false,
    connections: 40,
  },
];
