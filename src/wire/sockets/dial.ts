import type { LookupAddress } from "node:dns";
import { isIP, type NetConnectOpts, type OnReadOpts, type Socket } from "node:net";
import { after, type Timer } from "../../common/timers/index.ts";
import { joinHostPort, PORT_MAX } from "./addresses.ts";
import { keepAlive } from "./keep-alive.ts";
import { type LookUp, systemLookUp } from "./names/look-up.ts";

/** If an address has not answered after this time, the next one is tried as well, as in Go. */
const STEP_MS = 300;

/** A port of a host, or a unix socket. */
export type Place = { readonly host: string; readonly port: number } | { readonly path: string };

export interface DialOptions {
  /** The limit for looking up the name and trying all of its addresses. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The buffer for input, see Node's `onread`. */
  readonly onread?: OnReadOpts | undefined;
  /** The IP address to connect from. Only addresses of its family are tried. */
  readonly localAddress?: string | undefined;
  readonly lookUp?: LookUp | undefined;
  readonly connect?: Connect | undefined;
}

/** Begins to connect, like `connect` of `node:net`. */
type Connect = (where: NetConnectOpts) => Socket;

const systemConnect: Connect = (where) => process.getBuiltinModule("node:net").connect(where);

/**
 * Connects to the first address of a host that answers. An address that has not answered yet is not
 * given up when the next one is tried. (Node itself gives up an address after 250 ms if there is
 * another, even if the network is slower.) Rejects with Node's error for the first address that
 * failed, or with Go's text for a timeout.
 */
export async function dial(place: Place, options: DialOptions): Promise<Socket> {
  const { timeoutMs, signal, onread, lookUp = systemLookUp, connect = systemConnect } = options;
  const race = new Race((where) => connect({ ...where, noDelay: true, ...(onread && { onread }) }));
  const timer = after(timeoutMs, () => race.end(timeoutOf(place)));
  const abort = (): void => race.end(signal?.reason);
  signal?.addEventListener("abort", abort);
  if (signal?.aborted === true) abort();
  const over = new AbortController();
  placesOf(place, (host) => lookUp(host, over.signal))
    .then((places) => from(options.localAddress, places))
    .then(
      (places) => race.begin(places),
      (error: Error) => race.end(error),
    );
  try {
    const socket = await race.winner;
    keepAlive(socket);
    return socket;
  } finally {
    timer.stop();
    over.abort(null);
    signal?.removeEventListener("abort", abort);
  }
}

function timeoutOf(place: Place): Error {
  const where =
    "path" in place ? `unix ${place.path}` : `tcp ${joinHostPort(place.host, place.port)}`;
  return new Error(`dial ${where}: i/o timeout`);
}

/**
 * Where to connect, for each address. IPv4 and IPv6 alternate, because a machine may have no
 * connectivity in one of the two.
 */
async function placesOf(place: Place, lookUp: LookUp): Promise<NetConnectOpts[]> {
  if ("path" in place) return [{ path: place.path }];
  const { host, port } = place;
  if (port > PORT_MAX) throw new Error(`dial tcp: address ${port}: invalid port`);
  if (isIP(host) !== 0) return [{ host, port }];
  const found = await lookUp(host || "localhost");
  const rank = (one: LookupAddress): number =>
    found.filter(({ family }) => family === one.family).indexOf(one);
  return found
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ address }) => ({ host: address, port }));
}

function from(localAddress: string | undefined, places: NetConnectOpts[]): NetConnectOpts[] {
  if (localAddress === undefined) return places;
  const suitable = places.filter((one) => "path" in one || isIP(one.host!) === isIP(localAddress));
  if (suitable.length > 0) return suitable.map((one) => Object.assign(one, { localAddress }));
  throw new Error(`dial tcp: address ${joinHostPort(localAddress, 0)}: no suitable address found`);
}

/** Connects to several addresses of one host. The first connection that succeeds is kept. */
class Race {
  readonly #connect: Connect;
  readonly #finish = Promise.withResolvers<Socket>();
  readonly #runners = new Set<Socket>();
  #left: NetConnectOpts[] = [];
  #step: Timer | undefined;
  #problem: Error | undefined;
  #isOver = false;

  constructor(connect: Connect) {
    this.#connect = connect;
  }

  get winner(): Promise<Socket> {
    return this.#finish.promise;
  }

  begin(places: NetConnectOpts[]): void {
    this.#left = places;
    this.#next();
  }

  /** Stops the attempts. Rejects with `reason` if none has succeeded. */
  end(reason: unknown): void {
    this.#stop();
    this.#finish.reject(reason);
  }

  #next(): void {
    this.#step?.stop();
    const place = this.#isOver ? undefined : this.#left.shift();
    if (place === undefined) return;
    if (this.#left.length > 0) this.#step = after(STEP_MS, () => this.#next());
    try {
      this.#run(this.#connect(place));
    } catch (error) {
      // Deno throws at once if the program lacks the permission for an address.
      this.#fail(error as Error);
    }
  }

  #run(socket: Socket): void {
    this.#runners.add(socket);
    const fail = (error: Error): void => {
      this.#runners.delete(socket);
      this.#fail(error);
    };
    socket.once("error", fail);
    socket.once("connect", () => {
      socket.off("error", fail);
      this.#runners.delete(socket);
      this.#stop();
      this.#finish.resolve(socket);
    });
  }

  #fail(error: Error): void {
    this.#problem ??= error;
    this.#next();
    if (this.#runners.size === 0) this.end(this.#problem);
  }

  #stop(): void {
    this.#isOver = true;
    this.#step?.stop();
    for (const socket of this.#runners) socket.destroy();
  }
}
