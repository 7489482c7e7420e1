import { after, type Timer } from "../../../common/timers/index.ts";
import { type CallContext, type Client, Deadline } from "../../../client/core/index.ts";
import type { Backend, EncodedStream, Method, Requester, StreamMethod } from "./backend.ts";

/** Time for one call, with its retries. A member gives up a write after 7 s by default. */
const CALL_MS = 10_000;
/**
 * How long a stream may go unread. A member closes a connection with much unread output after a
 * minute, and this stays well below that.
 */
const UNREAD_MS_MAX = 5000;
/**
 * Options of the anonymous client, which has no user and no certificate. It waits only briefly for
 * a connection, so that a caller soon learns of an outage, and it reports no connection events to
 * the owner's log.
 */
const ANONYMOUS_OPTIONS = { connectWaitMs: 2000, onConnection: undefined };

/**
 * Calls a cluster, quord or etcd, over the network. Calls go over connections that carry no
 * identity, so each caller has only the rights of its own credentials.
 */
export class ClientBackend implements Backend {
  readonly canFailOver = true;
  readonly #own: Client;
  readonly #lendsIdentity: boolean;
  #anonymous: Client | undefined;

  /** With `lendsIdentity`, a caller without credentials gets the user and certificate of `own`. */
  constructor(own: Client, { lendsIdentity }: { lendsIdentity: boolean }) {
    this.#own = own;
    this.#lendsIdentity = lendsIdentity;
  }

  unary(method: Method, request: Uint8Array, requester: Requester): Promise<Uint8Array> {
    const context = { ...contextOf(requester), deadline: Deadline.in(CALL_MS) };
    return this.#clientFor(requester).forward(method, request, context);
  }

  async stream(method: StreamMethod, requester: Requester): Promise<EncodedStream> {
    const context = { ...contextOf(requester), requireLeader: true };
    return endingUnread(await this.#clientFor(requester).forwardStream(method, context));
  }

  get isClosed(): boolean {
    return this.#own.isClosed || this.#anonymous?.isClosed === true;
  }

  /**
   * Closes the anonymous client, and leaves the client given to the constructor open. The anonymous
   * client is created if need be, so that a late request finds it closed and dials nothing.
   */
  close(): void {
    this.#anonymousClient().close();
  }

  #clientFor({ token }: Requester): Client {
    return token === undefined && this.#lendsIdentity ? this.#own : this.#anonymousClient();
  }

  #anonymousClient(): Client {
    return (this.#anonymous ??= this.#own.forkAnonymous(ANONYMOUS_OPTIONS));
  }
}

/**
 * Wraps a stream so that it ends when nobody reads it; the watch resumes when its reader is back.
 * All callers share the connections, and a member cuts off a connection on which the events of many
 * streams pile up.
 */
function endingUnread(stream: EncodedStream): EncodedStream {
  let timer: Timer | undefined;
  let isEnded = false;
  const cancel = (): void => {
    timer?.stop();
    isEnded = true;
    stream.cancel();
  };
  const next = async () => {
    timer?.stop();
    if (isEnded) return undefined;
    const message = await stream.next();
    timer = after(UNREAD_MS_MAX, cancel).unref();
    return message;
  };
  return { ...stream, next, cancel };
}

function contextOf({ token, signal }: Requester): CallContext {
  return { signal, metadata: token ? { token } : undefined };
}
