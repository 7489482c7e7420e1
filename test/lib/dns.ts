/** A DNS server for tests. It answers over UDP from a table, and records the questions. */
import { createSocket } from "node:dgram";
import { once } from "node:events";

const TYPES: Readonly<Record<string, number>> = { A: 1, AAAA: 28, SRV: 33 };

/**
 * Records by type and name. The key `A a.test` holds addresses, and the key
 * `SRV _etcd-client._tcp.a.test` holds texts of the form `port host`.
 */
export type Zone = Readonly<Record<string, readonly string[]>>;

export interface DnsServer {
  /** Types and names, in the order in which they were asked for. */
  readonly asked: string[];
  /**
   * Names that get SERVFAIL after a delay in milliseconds, as if their authoritative server were
   * down. With `Infinity` no answer comes.
   */
  readonly failing: Map<string, number>;
  readonly port: number;
  close(): void;
}

const ANSWER = 0x8580;
const SERVER_FAILURE = 2;
const NO_SUCH_NAME = 3;
const HEAD_BYTES = 12;

export async function serveDns(zone: Zone, address: string, port: number = 53): Promise<DnsServer> {
  const socket = createSocket("udp4");
  const asked: string[] = [];
  const failing = new Map<string, number>();
  let isOpen = true;
  socket.on("message", (query, from) => {
    const { name, type, end } = questionOf(query);
    asked.push(`${type} ${name}`);
    const delayMs = failing.get(name);
    if (delayMs === Infinity) return;
    const records = delayMs === undefined ? (zone[`${type} ${name}`] ?? []) : [];
    const isKnown = Object.keys(zone).some((key) => key.endsWith(` ${name}`));
    const code = delayMs !== undefined ? SERVER_FAILURE : isKnown ? 0 : NO_SUCH_NAME;
    const head = numbers(ANSWER | code, 1, records.length, 0, 0);
    const question = query.subarray(HEAD_BYTES, end);
    const answers = records.map((record) => answerOf(type, record));
    const message = Buffer.concat([query.subarray(0, 2), head, question, ...answers]);
    const send = () => isOpen && socket.send(message, from.port, from.address);
    if (delayMs === undefined) send();
    else setTimeout(send, delayMs).unref();
  });
  socket.bind(port, address);
  await once(socket, "listening");
  const close = () => {
    isOpen = false;
    socket.close();
  };
  return { asked, failing, port: socket.address().port, close };
}

/** Encodes each value in two bytes, big-endian. */
function numbers(...values: number[]): Buffer {
  const bytes = Buffer.alloc(2 * values.length);
  for (const [i, value] of values.entries()) bytes.writeUInt16BE(value, 2 * i);
  return bytes;
}

function questionOf(query: Buffer): { name: string; type: string; end: number } {
  const labels: string[] = [];
  let at = HEAD_BYTES;
  for (let length = query[at]!; length > 0; length = query[at]!) {
    labels.push(query.toString("latin1", at + 1, at + 1 + length).toLowerCase());
    at += 1 + length;
  }
  const number = query.readUInt16BE(at + 1);
  const type = Object.keys(TYPES).find((one) => TYPES[one] === number) ?? String(number);
  return { name: labels.join("."), type, end: at + 5 };
}

/** Encodes an answer record. Its name is a pointer to the question, which follows the header. */
function answerOf(type: string, record: string): Buffer {
  const data = type === "SRV" ? placeBytes(record) : Buffer.from(record.split(".").map(Number));
  const [pointer, internet, ttlSeconds] = [0xc000 | HEAD_BYTES, 1, 1];
  return Buffer.concat([
    numbers(pointer, TYPES[type]!, internet, 0, ttlSeconds, data.length),
    data,
  ]);
}

function placeBytes(record: string): Buffer {
  const [port = "", host = ""] = record.split(" ");
  const labels = host.split(".").flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]);
  return Buffer.concat([numbers(0, 0, Number(port)), ...labels, Buffer.of(0)]);
}
