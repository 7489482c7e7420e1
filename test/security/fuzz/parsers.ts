/** The parsers that see bytes of a client, a peer or a file, each with a valid sample. */
import { bytesToKey, EMPTY_BYTES, urlProblem } from "../../../src/common/base/index.ts";
import { toEnd } from "../../../src/common/base/testkit.ts";
import {
  GoTextError,
  parseDurationMs,
  parseInt64,
} from "../../../src/common/command-line/go-text.ts";
import { parseUrlsMap } from "../../../src/state/cluster/urls.ts";
import { Http1Connection } from "../../../src/wire/http1/index.ts";
import { ConnectionError } from "../../../src/wire/http2/frames.ts";
import { HpackDecoder } from "../../../src/wire/http2/hpack/hpack.ts";
import { HEADER_BLOCK_BYTES, HEADER_LIST_BYTES } from "../../../src/wire/http2/limits.ts";
import { Target } from "../../../src/server/grpc-and-json/exchange.ts";
import { FrameReader } from "../../../src/server/grpc-and-json/web-socket-frames.ts";
import { parseAddress } from "../../../src/wire/sockets/addresses.ts";
import { ResponseParser } from "../../../src/consensus/peer/http/response-parser.ts";
import {
  api,
  decodeMessage,
  decodeTxnRequest,
  decodeWatchRequest,
  jsonToProtobuf,
  ProtoError,
  Reader,
  readRaftMessage,
} from "../../../src/wire/proto/index.ts";
import {
  checkComplete,
  decodePem,
  parseCertificate,
  revokedSerials,
} from "../../../src/wire/x509/index.ts";
import { CERTIFICATE, REVOCATION_LIST } from "./der.ts";
import { type Part, row, split, wrapped } from "./inputs.ts";

export interface Parser {
  readonly name: string;
  readonly sample: Part;
  /** The size limit of an input, with default flags. */
  readonly bytesMax: number;
  /** Whether the input is accepted. Throws only for a bug. */
  readonly accepts: (input: Buffer) => boolean;
}

const KIB = 1024;
const MIB = 1024 * KIB;
/** Linux's limit on the length of one argument of a command. */
const ARGUMENT_BYTES = 128 * KIB;
/** OpenSSL's limit on the size of the certificates in a handshake. */
const CHAIN_BYTES = 100 * KIB;

/** For a parser that refuses by throwing errors of exactly these classes. */
function throwing(
  refusals: readonly unknown[],
  parse: (input: Buffer) => unknown,
): Parser["accepts"] {
  return (input) => {
    try {
      parse(input);
      return true;
    } catch (error) {
      if (refusals.includes((error as Error).constructor)) return false;
      throw error;
    }
  };
}

const byte = String.fromCharCode;
const varint = (n: number): string => (n < 128 ? byte(n) : byte(128 | (n & 127)) + varint(n >> 7));
const uint32 = (n: number) => byte(n >>> 24, (n >> 16) & 255, (n >> 8) & 255, n & 255);
const between = (open: string, close: string, ...parts: Part[]) =>
  wrapped((content) => open + content + close, ...parts);

// --- JSON and protobuf ---

const JSON_TXN = between(
  '{"success":[{"request_txn":',
  "}]}",
  split('{| |\n|"":0,|"|x|\\u00e9|\xc3\xa9|":'),
  between("[", "]", "true,", '"",', between('{"a":', "}", "null")),
  split(',"compare":[|{},|{"target":"|MOD|","key":"|QUJD|\\n|","version":-|1|0|.|0|e|0|1|}],'),
  split('"failure":[{"request_range":{"limit":"1.|0|5e2"}}]}'),
);

const tagged = (number: number, content: string) =>
  varint(number * 8 + 2) + varint(content.length) + content;
const field = (number: number, ...parts: Part[]) =>
  wrapped((content) => tagged(number, content), ...parts);

const PROTOBUF_TXN = wrapped(
  (txn) => tagged(2, tagged(4, txn)),
  field(1, "\x08\x01", field(3, "k"), split("\x20|\xff|\x01")),
  field(2, field(2, field(1, "k"), "\x18\x07")),
  field(3, field(1)),
  between("\x7b", "\x7c", "\x0d1234"),
);

// --- HTTP ---

const CHUNKS = split("1\r\na\r\n|0|1|;x| |\r\nb\r\n0\r\n|T: v\r\n|\r\n");
const HTTP1_REQUEST = row(
  split("POST| |/|a/|%41|?|q=1&| HTTP/1.1\r\nHost: |h|:|1|\r\n|X|:| |a|\t|b| |\r|\n| c\r\n|Y:\r\n"),
  split("Connection: |a,| |b\r\nTrailer: |T,|U\r\n|Content-Length: 1\r\n"),
  "Transfer-Encoding: chunked\r\n\r\n",
  CHUNKS,
);

function acceptsHttp1(input: Buffer): boolean {
  let isServed = false;
  const connection = new Http1Connection({
    onRequest: (request) => {
      request.onEnd = (problem) => {
        isServed = problem === undefined && new Target(request.head.target).path !== undefined;
        request.respond(200, {}, EMPTY_BYTES);
        connection.left();
      };
    },
    wantsFlush: () => {},
    date: () => "",
    unsentBytes: () => 0,
  });
  for (let at = 0; at < input.length; at += 100) {
    connection.receive(input.subarray(at, at + 100));
    while (connection.canStep) connection.step();
  }
  return isServed;
}

const HUFFMAN = 0x80;
const hpackText = (flag: number, ...parts: Part[]) =>
  wrapped(
    (text) =>
      (text.length < 127
        ? byte(flag | text.length)
        : byte(flag | 127) + varint(text.length - 127)) + text,
    ...parts,
  );

const HPACK_BLOCK = row(
  split("\x3f\xe1\x1f|\x82|\x86|\x84"),
  row("\x40", hpackText(0, "n"), hpackText(HUFFMAN, "\0\0\0\0\0", "\xf8")),
  split("\xbe|\x7e\0"),
  row("\x10", hpackText(0, "x"), hpackText(0, "v", " ")),
);

const socketFrame = (first: number, ...parts: Part[]) =>
  wrapped(
    (payload) => {
      const { length } = payload;
      return `${byte(first)}${length < 126 ? byte(128 | length) : `\xff\0\0\0\0${uint32(length)}`}mask${payload}`;
    },
    ...parts,
  );

function acceptsFrames(input: Buffer): boolean {
  let isValid = true;
  const violation = () => (isValid = false);
  new FrameReader({ data() {}, ping() {}, close() {}, violation }).push(input);
  return isValid;
}

const URL = split(" |h|ttp:|/|/|u|%41|:|@|[|::|1|%25|e|]|:|2|?|q|#|f");

export const PARSERS: readonly Parser[] = [
  {
    name: "JSON",
    sample: JSON_TXN,
    bytesMax: 4 * MIB,
    accepts: (input) => toEnd(jsonToProtobuf(api.TxnRequest, input)).kind === "message",
  },
  {
    name: "protobuf by tables",
    sample: PROTOBUF_TXN,
    bytesMax: 2 * MIB,
    accepts: throwing([ProtoError], (input) => decodeMessage(api.TxnRequest, input)),
  },
  {
    name: "protobuf of txns",
    sample: PROTOBUF_TXN,
    bytesMax: 2 * MIB,
    accepts: throwing([ProtoError], (input) => toEnd(decodeTxnRequest(new Reader(input)))),
  },
  {
    name: "protobuf of watches",
    sample: field(1, field(1, "k"), field(5, "\x01"), "\x28\0", "\x38\x01"),
    bytesMax: 2 * MIB,
    accepts: throwing([ProtoError], decodeWatchRequest),
  },
  {
    name: "protobuf of raft",
    sample: row(
      "\x08\x03",
      "\x10\x01",
      field(7, "\x10\x01", field(4, "d")),
      field(9, field(2, field(1, "\x08\x01"))),
    ),
    bytesMax: 2 * MIB,
    accepts: throwing([ProtoError], (input) => readRaftMessage(new Reader(input))),
  },
  { name: "HTTP/1 requests", sample: HTTP1_REQUEST, bytesMax: 64 * KIB, accepts: acceptsHttp1 },
  {
    name: "HTTP/1 responses",
    sample: row(
      split(
        "HTTP/1.1 100\r\n\r\n|HTTP/1.1 200| |OK\r\n|X|: a| |b|\r|\n|Y:\r\n|Transfer-Encoding: chunked\r\n\r\n",
      ),
      CHUNKS,
    ),
    bytesMax: 64 * KIB,
    accepts: throwing([Error], (input) =>
      new ResponseParser({ head() {}, body() {}, end() {} }).feed(input),
    ),
  },
  {
    name: "HPACK",
    sample: HPACK_BLOCK,
    bytesMax: HEADER_BLOCK_BYTES,
    accepts: throwing([ConnectionError], (input) =>
      new HpackDecoder({ listBytesMax: HEADER_LIST_BYTES })
        .decode(input, 0, input.length)
        .isRequest(),
    ),
  },
  {
    name: "WebSocket",
    sample: row(
      socketFrame(1, "a"),
      socketFrame(0),
      socketFrame(0x89, "p"),
      socketFrame(0x80, "b"),
      socketFrame(0x88),
    ),
    bytesMax: 4 * MIB,
    accepts: acceptsFrames,
  },
  {
    name: "DER of certificates",
    sample: CERTIFICATE,
    bytesMax: CHAIN_BYTES,
    accepts: throwing([Error], parseCertificate),
  },
  {
    name: "DER of revocation lists",
    sample: REVOCATION_LIST,
    bytesMax: MIB,
    accepts: throwing([Error], revokedSerials),
  },
  {
    name: "PEM",
    sample: split(
      "x|\n|-----BEGIN A-----\n|-|----BEGIN |B|-----| |\r|\n|N: v\n|QUJD| |QUJD\n|QQ=|=|\n|-----END B-----\n",
    ),
    bytesMax: MIB,
    accepts: throwing([Error], (input) => checkComplete(decodePem(input))),
  },
  {
    name: "URLs",
    sample: URL,
    bytesMax: ARGUMENT_BYTES,
    accepts: (input) => urlProblem(input.toString()) === undefined,
  },
  {
    name: "addresses",
    sample: split("http://|u|@|a.|%41|:|2|/|?|#"),
    bytesMax: ARGUMENT_BYTES,
    accepts: throwing([Error, URIError], (input) => parseAddress(input.toString())),
  },
  {
    name: "lists of members",
    sample: split("a=http://a:1,|,|b|=| |http://b:1"),
    bytesMax: ARGUMENT_BYTES,
    accepts: (input) => parseUrlsMap(input.toString()).size === 2,
  },
  {
    name: "durations",
    sample: split("-|0|1|.|0|5|h|1ns|2|\xc2\xb5|s"),
    bytesMax: ARGUMENT_BYTES,
    accepts: throwing([GoTextError], (input) => parseDurationMs(input.toString())),
  },
  {
    name: "integers",
    sample: split("-|1|_0|0|9"),
    bytesMax: ARGUMENT_BYTES,
    accepts: throwing([GoTextError], (input) => parseInt64(bytesToKey(input), 0)),
  },
];
