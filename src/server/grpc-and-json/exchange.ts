import { bytesToText, textToBytes } from "../../common/base/index.ts";
import type { PlainCall } from "../../wire/grpc/index.ts";
import type { Fields, Http1Request } from "../../wire/http1/index.ts";
import { plainAddress, splitHostPort } from "../../wire/sockets/index.ts";
import type { TlsClient } from "../../wire/tls/index.ts";
import { Body } from "./body.ts";

export type { Fields } from "../../wire/http1/index.ts";

/** The head of a request. */
export interface RequestHead {
  readonly method: string;
  /** The path with its escapes decoded; undefined if they are malformed. */
  readonly path: string | undefined;
  readonly query: URLSearchParams;
  /** The path as the client sent it. */
  readonly rawPath: string;
  readonly rawQuery: string;
  /** Address of the client, empty for unix sockets. */
  readonly peer: string;
  /** Address and port of the client, which tell its connections apart; "@" for unix sockets. */
  readonly connection?: string | undefined;
  /** Undefined if the connection has no TLS. */
  readonly tls?: TlsClient | undefined;
  /** The value of a field. `name` is in lower case. Several values are joined. */
  field(name: string): string | undefined;
  /** All fields. Their names are in lower case. */
  fields(): Iterable<readonly [string, string]>;
}

/** One HTTP request and its response, over any version of HTTP. */
export interface Exchange extends RequestHead {
  /** Bytes of the response that were not sent yet. */
  readonly bufferedBytes: number;
  /** Called once if the client disconnects before the response has ended. */
  onGone: () => void;
  /** The response's bytes that waited have been sent. */
  onDrain: () => void;
  /** The client has ended its half of the connection: it waits for the answer, or it is gone. */
  onHalfClosed: () => void;
  /**
   * Collects the body. `done` is called with the body, or with a text that says why there is none,
   * for example that it is longer than `bytesMax`, or `TOO_MANY_BODIES`.
   */
  readBody(bytesMax: number, done: (body: Uint8Array | string) => void): void;
  /**
   * Calls `feed` with each part of the body, and `end` after the last one. Over HTTP/2 the response
   * may begin before the request has ended; over HTTP/1.1 `feed` is called once, with all of the
   * body. A part is valid during the call. `problem` says why the body is incomplete.
   */
  readStream(
    bytesMax: number,
    feed: (bytes: Uint8Array) => void,
    end: (problem?: string) => void,
  ): void;
  /**
   * Call this for a request that has been read, and whose response may take any time. Its body no
   * longer counts towards the limit for all bodies, and the request no longer counts among the few
   * answers that its connection works on at a time. Once its response has begun, a stopping server
   * of HTTP/1 does not wait for it.
   */
  releaseCapacity(): void;
  /**
   * Runs `work`, which makes an answer, when the connection has capacity for it: at once, or in a
   * later turn. It may never run if the client disconnects. Several pieces of work may wait at
   * once.
   */
  whenCapacity(work: () => void): void;
  /** The whole response. */
  respond(status: number, fields: Fields, body: string | Uint8Array): void;
  /**
   * Begins a response in parts. Call `write` for each part, then `end`. The bytes of a part must
   * not change any more.
   */
  begin(status: number, fields: Fields): void;
  write(part: string | Uint8Array): void;
  end(): void;
}

function bytesOf(part: string | Uint8Array): Uint8Array {
  return typeof part === "string" ? textToBytes(part) : part;
}

/** The parts of a request's target. */
export class Target {
  /** The host, if the target is a whole URL. Proxies send those. */
  readonly host: string | undefined;
  readonly rawPath: string;
  readonly rawQuery: string;
  readonly path: string | undefined;

  constructor(url: string) {
    const [origin = "", host] = /^https?:\/\/([^/?]*)/i.exec(url) ?? [];
    this.host = host;
    const target = url.slice(origin.length) || "/";
    const mark = target.indexOf("?");
    this.rawPath = mark < 0 ? target : target.slice(0, mark);
    this.rawQuery = mark < 0 ? "" : target.slice(mark + 1);
    this.path = unescape(this.rawPath);
  }

  get query(): URLSearchParams {
    return new URLSearchParams(this.rawQuery);
  }
}

/**
 * Decodes the `%` escapes of a path; undefined if one is malformed. Bytes that are not UTF-8 become
 * U+FFFD, which no known path contains.
 */
function unescape(text: string): string | undefined {
  if (!text.includes("%")) return text;
  if (/%(?![0-9a-f]{2})/i.test(text)) return undefined;
  const bytes = text.replaceAll(/%(..)/g, (_, hex) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return bytesToText(Buffer.from(bytes, "latin1"));
}

export class Http1Head implements RequestHead {
  readonly method: string;
  readonly path: string | undefined;
  readonly rawPath: string;
  readonly rawQuery: string;
  readonly peer: string;
  connection: string | undefined;
  readonly request: Http1Request;
  readonly #host: string | undefined;

  /** `method` replaces the method that the client sent. */
  constructor(request: Http1Request, peer: string, method = request.head.method) {
    this.method = method;
    this.request = request;
    this.peer = plainAddress(peer);
    const { target: url } = request.head;
    // The target of CONNECT is a host, which has no path.
    const target = new Target(method === "CONNECT" && !url.startsWith("/") ? "/" : url);
    ({ path: this.path, rawPath: this.rawPath, rawQuery: this.rawQuery } = target);
    this.#host = target.host;
  }

  get query(): URLSearchParams {
    return new URLSearchParams(this.rawQuery);
  }

  field(name: string): string | undefined {
    if (name === "host" && this.#host !== undefined) return this.#host;
    const values = this.request.head.fields.filter(([other]) => other === name);
    return values.length === 0 ? undefined : values.map(([, value]) => value).join(", ");
  }

  fields(): Iterable<readonly [string, string]> {
    return this.request.head.fields;
  }
}

export class Http1Exchange extends Http1Head implements Exchange {
  onGone = (): void => {};
  onDrain = (): void => {};
  onHalfClosed = (): void => {};
  /** Called once, when the socket has sent the whole response or is closed. */
  onOver = (): void => {};
  /** Closes the connection at once, and drops what it has not sent. */
  disconnect = (): void => {};

  readonly tls: TlsClient | undefined;
  readonly whenCapacity: Exchange["whenCapacity"];
  #body: Body | undefined;
  #isHalfClosed = false;

  constructor(
    request: Http1Request,
    options: Pick<Exchange, "peer" | "connection" | "tls" | "whenCapacity">,
  ) {
    super(request, options.peer);
    this.connection = options.connection;
    this.tls = options.tls;
    this.whenCapacity = options.whenCapacity;
    request.onGone = () => {
      this.#body?.release();
      this.onGone();
    };
    request.onDrain = () => this.onDrain();
    request.onHalfClosed = () => {
      this.#isHalfClosed = true;
      this.onHalfClosed();
    };
  }

  get bufferedBytes(): number {
    return this.request.bufferedBytes;
  }

  readBody(bytesMax: number, done: (body: Uint8Array | string) => void): void {
    const body = (this.#body = new Body(bytesMax, {
      pause: (ready) => {
        this.request.pause();
        ready();
      },
      resume: () => this.request.resume(),
    }));
    const take = (): void => {
      done(body.whole());
      // Repeats a half-close that came while the body waited, before a handler was listening.
      if (this.#isHalfClosed) this.onHalfClosed();
    };
    this.request.onData = (bytes) => body.add(bytes);
    this.request.onEnd = (problem) => (problem === undefined ? body.end(take) : done(problem));
    this.request.read();
  }

  readStream(
    bytesMax: number,
    feed: (bytes: Uint8Array) => void,
    end: (problem?: string) => void,
  ): void {
    this.readBody(bytesMax, (body) => {
      if (typeof body === "string") return end(body);
      feed(body);
      end();
    });
  }

  releaseCapacity(): void {
    this.request.isLongLived = true;
    this.#body?.release();
  }

  respond(status: number, fields: Fields, body: string | Uint8Array): void {
    this.#body?.release();
    this.request.respond(status, fields, bytesOf(body));
  }

  begin(status: number, fields: Fields): void {
    this.#body?.release();
    this.request.begin(status, fields);
  }

  write(part: string | Uint8Array): void {
    this.request.write(bytesOf(part));
  }

  end(): void {
    this.request.end();
  }
}

export class Http2Exchange implements Exchange {
  readonly method: string;
  readonly path: string | undefined;
  readonly rawPath: string;
  readonly rawQuery: string;
  onGone = (): void => {};
  onDrain = (): void => {};
  onHalfClosed = (): void => {};
  readonly tls: TlsClient | undefined;
  readonly #call: PlainCall;
  #body: Body | undefined;
  /**
   * Whether this request is one of the few answers that the connection works on at a time. It stays
   * so until its end, `releaseCapacity`, or a stall of its body.
   */
  #hasCapacity = false;
  /** Work that waits until `#hasCapacity` is true. */
  readonly #waiting: (() => void)[] = [];

  constructor(call: PlainCall, tls?: TlsClient) {
    this.tls = tls;
    this.method = call.method;
    ({ path: this.path, rawPath: this.rawPath, rawQuery: this.rawQuery } = new Target(call.path));
    this.#call = call;
    call.onCancel = () => {
      this.#body?.release();
      this.onGone();
    };
    call.onDrain = () => this.onDrain();
  }

  get query(): URLSearchParams {
    return new URLSearchParams(this.rawQuery);
  }

  get connection(): string {
    return this.#call.remote;
  }

  get peer(): string {
    const { remote } = this.#call;
    return remote === "@" ? "" : (splitHostPort(remote)?.host ?? remote);
  }

  get bufferedBytes(): number {
    return this.#call.bufferedBytes;
  }

  field(name: string): string | undefined {
    const wanted = name === "host" ? ":authority" : name;
    const lines = this.#call.fields.filter((field) => field.name === wanted);
    return lines.length === 0 ? undefined : lines.map(({ value }) => value).join(", ");
  }

  *fields(): Iterable<readonly [string, string]> {
    for (const { name, value } of this.#call.fields) if (name[0] !== ":") yield [name, value];
  }

  readBody(bytesMax: number, done: (body: Uint8Array | string) => void): void {
    const body: Body = (this.#body = new Body(bytesMax, {
      pause: (ready) => {
        this.#call.pause();
        this.whenCapacity(() => {
          ready();
          body.whenStalled(() => this.#yieldCapacity());
        });
      },
      resume: () => this.#call.resume(),
    }));
    this.#call.onData = (bytes) => body.add(bytes);
    const take = (): void => done(body.whole());
    // A long body is taken only when the connection has capacity, which never happens if the client
    // reads no answers. Until then, the body can be dropped in favour of others.
    this.#call.onEnd = () => (body.isLong ? body.end(() => this.whenCapacity(take)) : take());
  }

  readStream(
    _bytesMax: number,
    feed: (bytes: Uint8Array) => void,
    end: (problem?: string) => void,
  ): void {
    this.#call.onData = feed;
    this.#call.onEnd = () => end();
  }

  releaseCapacity(): void {
    this.#body?.release();
    if (!this.#hasCapacity) return;
    this.#hasCapacity = false;
    this.#call.releaseCapacity();
  }

  /** A proxy may carry stalled uploads and the requests of other clients on one connection. */
  #yieldCapacity(): void {
    this.#hasCapacity = false;
    this.#call.yieldCapacity();
  }

  whenCapacity(work: () => void): void {
    if (!this.#call.isOpen) return;
    if (this.#hasCapacity) return work();
    if (this.#waiting.push(work) > 1) return;
    this.#call.whenCapacity(() => {
      this.#hasCapacity = true;
      for (const each of this.#waiting.splice(0)) each();
    });
  }

  respond(status: number, fields: Fields, body: string | Uint8Array): void {
    const bytes = bytesOf(body);
    const length = status === 304 ? {} : { "Content-Length": String(bytes.length) };
    this.begin(status, { ...fields, ...length });
    if (this.method !== "HEAD") this.#call.write(bytes, "owned");
    this.end();
  }

  begin(status: number, fields: Fields): void {
    this.#body?.release();
    const lower = Object.entries(fields).map(
      ([name, value]) => [name.toLowerCase(), value] as const,
    );
    this.#call.respond(status, lower);
  }

  write(part: string | Uint8Array): void {
    this.#call.write(bytesOf(part), "owned");
  }

  end(): void {
    this.#call.end();
  }
}
