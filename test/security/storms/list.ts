/** The storms of `npm run suite -- storms`. */
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { Duplex } from "node:stream";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, createSecureContext, type TLSSocket } from "node:tls";
import { create, toBinary } from "@bufbuild/protobuf";
import { AuthenticateRequestSchema } from "../../lib/api.ts";
import { pki } from "../../compatibility/tls/certificates.ts";
import { call } from "../../compatibility/tls/probes.ts";

export interface Storm {
  readonly name: string;
  readonly needsUsers?: boolean;
  /** Hits a local port. */
  blow(port: number, windowEnd: Promise<unknown>): Promise<Outcome>;
}

export interface Outcome {
  /** How the storm's clients fared. */
  readonly text: string;
  /** Honest clients without an answer, and stalled connections that the server has left open. */
  readonly failed: number;
}

/** This limit only ends a run that hangs. */
const PATIENCE_MS = 300_000;
const DIALS_PER_TURN = 50;

const host = "127.0.0.1";
const secureContext = createSecureContext({
  cert: pki.read("rsa.crt"),
  key: pki.read("rsa.key"),
  ca: [],
});

/** The clients do not verify the server, because that would take CPU time away from the members. */
function dial(port: number, protocol: string): TLSSocket {
  return connectTls({
    host,
    port,
    secureContext,
    rejectUnauthorized: false,
    ALPNProtocols: [protocol],
  });
}

/** Resolves with whether the client has had an answer. */
function askVersion(socket: TLSSocket): Promise<boolean> {
  socket.write("GET /version HTTP/1.1\r\nHost: a\r\n\r\n");
  socket.on("error", () => {}).setTimeout(PATIENCE_MS, () => socket.destroy());
  return new Promise((resolve) => {
    socket.once("data", () => resolve(true)).once("close", () => resolve(false));
  });
}

/** Connects clients as fast as this process can, and tells when each has had an answer. */
async function handshakes(port: number, count: number): Promise<Outcome> {
  const startedAt = performance.now();
  const sockets: TLSSocket[] = [];
  const answers: Promise<boolean>[] = [];
  while (sockets.length < count) {
    sockets.push(dial(port, "http/1.1"));
    answers.push(askVersion(sockets.at(-1)!));
    // A hello leaves in a later turn. On a busy machine one turn for all dials would keep the first
    // clients silent for longer than the 10 s that a server waits.
    if (sockets.length % DIALS_PER_TURN === 0) await nextTurn();
  }
  const failed = (await Promise.all(answers)).filter((isServed) => !isServed).length;
  for (const socket of sockets) socket.destroy();
  return { text: `${count - failed} served in ${since(startedAt)}`, failed };
}

const since = (ms: number): string => `${((performance.now() - ms) / 1000).toFixed(1)} s`;

/** The first message of a real client. */
function clientHello(): Promise<Buffer> {
  return new Promise((write) => {
    connectTls({ secureContext, socket: new Duplex({ read: () => {}, write }) });
  });
}

/** A third of the connections send nothing, a third half a hello, and a third a whole one. */
async function stalls(port: number): Promise<Outcome> {
  const hello = await clientHello();
  const startedAt = performance.now();
  let open = 500;
  const closings = Array.from({ length: open }, (_, i) => {
    const socket = connect({ host, port }).on("error", () => {});
    socket.resume().write(hello.subarray(0, (hello.length * (i % 3)) / 2));
    return new Promise((resolve) => socket.on("close", () => resolve(open--)));
  });
  await sleep(5_000);
  const honest = await handshakes(port, 1);
  await Promise.race([Promise.all(closings), sleep(60_000)]);
  const text = `meanwhile ${honest.text}; ${open} open after ${since(startedAt)}`;
  return { text, failed: honest.failed + open };
}

/** Each password is wrong in its own way, so that the member has to hash each one. */
async function logIns(port: number, windowEnd: Promise<unknown>): Promise<Outcome> {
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
  return { text: `answers so far: ${JSON.stringify(counts)}`, failed: 0 };
}

const handshakesOf = (count: number) => (port: number) => handshakes(port, count);

export const STORMS: readonly Storm[] = [
  { name: "1,000 handshakes", blow: handshakesOf(1000) },
  { name: "1,900 handshakes", blow: handshakesOf(1900) },
  { name: "500 stalled connections", blow: stalls },
  { name: "1,000 log-ins", needsUsers: true, blow: logIns },
];
