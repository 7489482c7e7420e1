/**
 * Loads that fill the memory of a member on the loopback address, until it refuses. They need only
 * Node.js and little CPU time, because they also run on an emulated machine.
 */
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { createConnection, type Socket } from "node:net";

/** A step adds a batch. It resolves to "", or else to the text of the refusal. */
type Step = () => Promise<string>;

interface Load {
  readonly batch: number;
  start(client: LoadClient, batch: number): Step | Promise<Step>;
}

/** How far a load got. `refusal` is empty if all was accepted. */
export interface Filled {
  readonly count: number;
  readonly refusal: string;
}

export const REFUSED = "etcdserver: too many requests";
export const CLOSED = "the connection was closed";

/** Keys stay in memory, so long ones fill it soonest. */
export const KEY_BYTES = 8000;
const TTL_SECONDS = 86_400;
const LEASE_ID = 7;

const FRAME = { data: 0, headers: 1, settings: 4, windowUpdate: 8 } as const;
const FLAG = { endStream: 1, endHeaders: 4 } as const;
const FRAME_HEAD_BYTES = 9;

export const LOADS = {
  watches: { batch: 2000, start: watches },
  leases: { batch: 1000, start: leases },
  keys: { batch: 7, start: (client, batch) => keys(client, batch, 0) },
  /** Unlike other keys, these are in V8's heap. */
  "leased-keys": {
    batch: 7,
    async start(client, batch) {
      await client.call("Lease/LeaseGrant", field(1, TTL_SECONDS), field(2, LEASE_ID));
      return keys(client, batch, LEASE_ID);
    },
  },
  connections: { batch: 50, start: (client, batch) => () => all(batch, () => client.dial().said) },
  streams: { batch: 200, start: streams },
} as const satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

/** Holds all that its loads have opened, until it is disposed of. */
export class LoadClient {
  readonly #port: number;
  readonly #session: ClientHttp2Session;
  readonly #sockets: Socket[] = [];

  constructor(port: number) {
    this.#port = port;
    this.#session = connect(`http://127.0.0.1:${port}`, { maxSessionMemory: 1000 });
    this.#session.on("error", () => {});
  }

  /** Adds batches up to the first refusal, or until `countMax` things are accepted. */
  async fill(name: LoadName, countMax: number): Promise<Filled> {
    const { batch, start } = LOADS[name];
    const step = await start(this, batch);
    let count = 0;
    for (; count < countMax; count += batch) {
      const refusal = await step();
      if (refusal !== "") return { count, refusal };
    }
    return { count, refusal: "" };
  }

  /** Resolves to "" if the member answers a get. */
  get(): Promise<string> {
    return this.call("KV/Range", field(1, "key"));
  }

  /** Resolves to "" or to the text of the error. */
  call(method: string, ...fields: Buffer[]): Promise<string> {
    return statusOf(
      this.open(method)
        .end(framed(...fields))
        .resume(),
    );
  }

  open(method: string): ClientHttp2Stream {
    return this.#session.request(headersOf(method)).on("error", () => {});
  }

  /** Opens a connection of HTTP/2. `said` resolves to "" when the member has sent its settings. */
  dial(): { socket: Socket; said: Promise<string> } {
    const socket = createConnection(this.#port, "127.0.0.1").on("error", () => {});
    this.#sockets.push(socket);
    const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    socket.write(Buffer.concat([preface, frame(FRAME.settings, 0, 0, Buffer.alloc(0))]));
    const said = new Promise<string>((resolve) => {
      socket.once("data", () => resolve("")).once("close", () => resolve(CLOSED));
    });
    return { socket, said };
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
    for (const socket of this.#sockets) socket.destroy();
  }
}

function watches(client: LoadClient, batch: number): Step {
  let next = 0;
  return () => {
    const creates = times(batch, () => framed(field(1, field(1, `devices/${next++}/settings`))));
    const stream = client.open("Watch/Watch");
    stream.write(Buffer.concat(creates));
    return Promise.race([statusOf(stream), answersOf(stream, batch)]);
  };
}

/** Each stream of renewals gets one answer, and then stays idle. */
function streams(client: LoadClient, batch: number): Step {
  return () =>
    all(batch, () => {
      const stream = client.open("Lease/LeaseKeepAlive");
      stream.write(framed(field(1, LEASE_ID)));
      return Promise.race([statusOf(stream), answersOf(stream, 1)]);
    });
}

/** The transactions are below 64 KiB, so they are among the last requests to be refused. */
function keys(client: LoadClient, batch: number, leaseId: number): Step {
  const prefix = `${process.hrtime.bigint()}/`;
  let next = 0;
  const key = (): string => `${prefix}${next++}/`.padEnd(KEY_BYTES, "x");
  const put = (): Buffer => field(2, field(2, Buffer.concat([field(1, key()), field(3, leaseId)])));
  return () => client.call("KV/Txn", ...times(batch, put));
}

/**
 * Node's client takes several times as long for a grant as the member does. So the batch is written
 * as frames, whose answers are only counted, and one more grant shows whether the member refuses.
 */
async function leases(client: LoadClient, batch: number): Promise<Step> {
  const { socket, said } = client.dial();
  await said;
  socket.write(frame(FRAME.windowUpdate, 0, 0, Buffer.from([0x40, 0, 0, 0])));
  // These are literal fields without indexing: RFC 7541, section 6.2.2.
  const literals = Object.entries(headersOf("Lease/LeaseGrant")).map(
    ([name, value]) =>
      String.fromCharCode(0, name.length) + name + String.fromCharCode(value.length) + value,
  );
  const [headers, grant] = [Buffer.from(literals.join("")), framed(field(1, TTL_SECONDS))];
  let [sent, ended, rest] = [0, 0, Buffer.alloc(0)];
  socket.on("data", (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= FRAME_HEAD_BYTES) {
      const length = FRAME_HEAD_BYTES + rest.readUIntBE(0, 3);
      if (rest.length < length) break;
      if (rest[3] === FRAME.headers && rest[4]! & FLAG.endStream) ended++;
      rest = rest.subarray(length);
    }
    if (ended === sent) socket.emit("idle");
  });
  socket.on("close", () => socket.emit("idle"));
  const request = (id: number): Buffer[] => [
    frame(FRAME.headers, FLAG.endHeaders, id, headers),
    frame(FRAME.data, FLAG.endStream, id, grant),
  ];
  return async () => {
    if (socket.destroyed) return CLOSED;
    socket.write(Buffer.concat(times(batch - 1, () => request(2 * sent++ + 1)).flat()));
    await once(socket, "idle");
    return client.call("Lease/LeaseGrant", field(1, TTL_SECONDS));
  };
}

function headersOf(method: string): Record<string, string> {
  return {
    ":method": "POST",
    ":scheme": "http",
    ":path": `/etcdserverpb.${method}`,
    ":authority": "127.0.0.1",
    "content-type": "application/grpc",
    te: "trailers",
  };
}

function statusOf(stream: ClientHttp2Stream): Promise<string> {
  return new Promise((resolve) => {
    const read = (fields: Record<string, unknown>): void => {
      if ("grpc-status" in fields) resolve(decodeURIComponent(`${fields["grpc-message"] ?? ""}`));
    };
    stream.on("response", read).on("trailers", read);
    stream.on("close", () => resolve(CLOSED));
  });
}

/** Resolves to "" after so many messages, or to `REFUSED` if one of them has that text. */
function answersOf(stream: ClientHttp2Stream, count: number): Promise<string> {
  let rest = Buffer.alloc(0);
  return new Promise((resolve) => {
    stream.on("data", (bytes: Buffer) => {
      rest = Buffer.concat([rest, bytes]);
      if (rest.includes(REFUSED)) resolve(REFUSED);
      for (; rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1); count--)
        rest = rest.subarray(5 + rest.readUInt32BE(1));
      if (count === 0) resolve("");
    });
  });
}

/** Runs `count` attempts at once, and resolves to the first refusal or to "". */
async function all(count: number, attempt: () => Promise<string>): Promise<string> {
  return (await Promise.all(times(count, attempt))).find((text) => text !== "") ?? "";
}

function times<T>(length: number, make: () => T): T[] {
  return Array.from({ length }, make);
}

function frame(type: number, flags: number, streamId: number, payload: Buffer): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 0]);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt32BE(streamId, 5);
  return Buffer.concat([head, payload]);
}

/** A message of gRPC with these fields. */
function framed(...fields: Buffer[]): Buffer {
  const message = Buffer.concat([Buffer.alloc(5), ...fields]);
  message.writeUInt32BE(message.length - 5, 1);
  return message;
}

/** A field of protobuf: a number as a varint, and all else with its length. */
function field(id: number, value: number | string | Buffer): Buffer {
  if (typeof value === "number") return Buffer.from([id * 8, ...varint(value)]);
  const bytes = Buffer.from(value);
  return Buffer.concat([Buffer.from([id * 8 + 2, ...varint(bytes.length)]), bytes]);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}
