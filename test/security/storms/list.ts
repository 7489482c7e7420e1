/** The storms of `npm run suite -- storms`. */
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, createSecureContext, type TLSSocket } from "node:tls";
import { create, toBinary } from "@bufbuild/protobuf";
import { AuthenticateRequestSchema } from "../../lib/api.ts";
import { pki } from "../../compatibility/tls/certificates.ts";
import { call } from "../../compatibility/tls/probes.ts";

export interface Storm {
  readonly name: string;
  readonly needsUsers?: boolean;
  /** The share of their rate that the writers must keep. */
  readonly rateKeptMin: number;
  /** How long the storm may last, on a slow machine with two cores for everything. */
  readonly secondsMax?: number;
  /** Hits a local port, and tells how its clients fared. Rejects if an honest client is refused. */
  blow(port: number, windowEnd: Promise<unknown>): Promise<string>;
}

const host = "127.0.0.1";
const secureContext = createSecureContext({
  cert: pki.read("rsa.crt"),
  key: pki.read("rsa.key"),
  ca: [],
});

/** The clients do not verify the server, because they take their CPU time from the members. */
function dial(port: number, protocol: string): TLSSocket {
  return connectTls({
    host,
    port,
    secureContext,
    rejectUnauthorized: false,
    ALPNProtocols: [protocol],
  });
}

/** Connects clients all at once, and tells when each has had an answer. */
async function handshakes(port: number, count: number): Promise<string> {
  const startedAt = performance.now();
  const sockets = Array.from({ length: count }, () => dial(port, "http/1.1"));
  const answers = sockets.map((socket) => {
    socket.write("GET /version HTTP/1.1\r\nHost: a\r\n\r\n");
    return once(socket, "data", { signal: AbortSignal.timeout(60_000) });
  });
  await Promise.all(answers);
  for (const socket of sockets) socket.destroy();
  return `${count} served in ${(performance.now() - startedAt).toFixed(0)} ms`;
}

/** The first message of a real client. */
function clientHello(): Promise<Buffer> {
  return new Promise((write) => {
    connectTls({ secureContext, socket: new Duplex({ read: () => {}, write }) });
  });
}

/** A third of the connections send nothing, a third half a hello, and a third a whole one. */
async function stalls(port: number): Promise<string> {
  const hello = await clientHello();
  const startedAt = performance.now();
  const closings = Array.from({ length: 500 }, (_, i) => {
    const socket = connect({ host, port }).on("error", () => {});
    socket.resume().write(hello.subarray(0, (hello.length * (i % 3)) / 2));
    return new Promise((resolve) => socket.on("close", resolve));
  });
  await sleep(5_000);
  const honest = await handshakes(port, 1);
  await Promise.race([Promise.all(closings), sleep(30_000)]);
  return `meanwhile ${honest}; over after ${(performance.now() - startedAt).toFixed(0)} ms`;
}

/** Each password is wrong in its own way, so that the member has to hash each one. */
async function logIns(port: number, windowEnd: Promise<unknown>): Promise<string> {
  const createConnection = (): TLSSocket => dial(port, "h2");
  const sessions = Array.from({ length: 10 }, () =>
    connectHttp2("https://localhost", { createConnection }),
  );
  const counts: Record<string, number> = {};
  for (let i = 0; i < 1000; i++) {
    const request = create(AuthenticateRequestSchema, { name: "root", password: `guess ${i}` });
    const message = toBinary(AuthenticateRequestSchema, request);
    const frame = Uint8Array.of(0, 0, 0, 0, message.length, ...message);
    const fields = { ":path": "/etcdserverpb.Auth/Authenticate" };
    void call(sessions[i % sessions.length]!, fields, frame).then((answer) => {
      counts[answer] = (counts[answer] ?? 0) + 1;
    });
  }
  await windowEnd;
  for (const session of sessions) session.destroy();
  return `answers so far: ${JSON.stringify(counts)}`;
}

const handshakesOf = (count: number) => (port: number) => handshakes(port, count);

export const STORMS: readonly Storm[] = [
  { name: "1,000 handshakes", rateKeptMin: 1 / 3, secondsMax: 15, blow: handshakesOf(1000) },
  { name: "1,900 handshakes", rateKeptMin: 1 / 3, secondsMax: 28, blow: handshakesOf(1900) },
  { name: "500 stalled connections", rateKeptMin: 0.8, blow: stalls },
  { name: "1,000 log-ins", rateKeptMin: 0.8, needsUsers: true, blow: logIns },
];
