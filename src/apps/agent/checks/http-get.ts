/** One GET on a connection of its own, in the version of HTTP that TLS has agreed on. */
import type { Socket } from "node:net";
import { after } from "../../../common/timers/index.ts";
import { type Head, HEAD_BYTES_MAX, HeadReader } from "./http-head.ts";

export interface Request {
  /** The path and the query, percent-encoded. */
  readonly path: string;
  /** Must include `Host`, spelled exactly so. No name may occur twice. */
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * How long to keep reading a body before the connection is closed. Closing at once would make the
 * service log an error at each run.
 */
const BODY_MS_MAX = 100;
/** HTTP/2 has no such fields (RFC 9113 §8.2.2). */
const ONLY_HTTP1 = /^(host|connection|keep-alive|proxy-connection|te|transfer-encoding|upgrade)$/i;

/**
 * Resolves to the head of the answer, and drops its body. Rejects if the head is invalid, or if the
 * socket closes before the head has arrived.
 */
export async function get(socket: Socket, request: Request): Promise<Head> {
  const { head, ended } = (speaksHttp2(socket) ? getHttp2 : getHttp1)(socket, request);
  await head;
  const late = Promise.withResolvers<void>();
  const timer = after(BODY_MS_MAX, late.resolve);
  await Promise.race([ended, late.promise]);
  timer.stop();
  return head;
}

export function speaksHttp2(socket: Socket): boolean {
  return "alpnProtocol" in socket && socket.alpnProtocol === "h2";
}

interface Exchange {
  readonly head: Promise<Head>;
  /** Resolves after the body. */
  readonly ended: Promise<unknown>;
}

function getHttp1(socket: Socket, { path, headers }: Request): Exchange {
  const { promise, resolve, reject } = Promise.withResolvers<Head>();
  const reader = new HeadReader();
  const attempt = (step: () => Head | undefined): void => {
    try {
      const head = step();
      if (head === undefined) return;
      resolve(head);
    } catch (error) {
      reject(error);
    }
    socket.off("data", read);
  };
  const read = (bytes: Buffer): void => attempt(() => reader.read(bytes.toString("latin1")));
  socket.on("data", read).on("error", reject);
  socket.on("end", () => attempt(() => reader.end()));
  socket.on("close", () => reject(new Error("EOF")));
  const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`GET ${path} HTTP/1.1\r\n${fields.join("")}\r\n`);
  return { head: promise, ended: new Promise((closed) => socket.on("close", closed)) };
}

function getHttp2(socket: Socket, { path, headers }: Request): Exchange {
  const { promise, resolve, reject } = Promise.withResolvers<Head>();
  // The socket is connected, and the request names the host, so this URL only sets the scheme.
  const session = process.getBuiltinModule("node:http2").connect("https://localhost", {
    createConnection: () => socket,
    maxHeaderListPairs: 10_000,
    settings: { enablePush: false, maxHeaderListSize: HEAD_BYTES_MAX },
  });
  session.on("error", reject);
  const fields = Object.entries(headers).filter(([name]) => !ONLY_HTTP1.test(name));
  const stream = session.request(
    { ":path": path, ":authority": headers["Host"], ...Object.fromEntries(fields) },
    { endStream: true },
  );
  stream.on("response", (got) => resolve({ status: got[":status"] ?? 0, location: got.location }));
  stream.on("error", reject).on("close", () => reject(new Error("EOF")));
  stream.resume().on("close", () => session.close());
  return { head: promise, ended: new Promise((closed) => session.on("close", closed)) };
}
