import { after, type Timer } from "../../../common/timers/index.ts";
import { type CallContext, type Client, Deadline } from "../../../client/core/index.ts";
import type { Backend, EncodedStream, Method, Requester, StreamMethod } from "./backend.ts";

/** Time for one call, with its retries. A member gives up a write after 7 s by default. */
const CALL_MS = 10_000;
/** Well below the minute after which a member closes a connection with much unread output. */
const UNREAD_MS_MAX = 5000;
/** A caller learns soon that no member takes the connection, and the owner's log does not. */
const STRANGER = { connectWaitMs: 2000, onConnection: undefined };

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

  /** Leaves the given client open. A late request finds a closed client, and dials nothing. */
  close(): void {
    this.#stranger().close();
  }

  #clientFor({ token }: Requester): Client {
    return token === undefined && this.#lendsIdentity ? this.#own : this.#stranger();
  }

  #stranger(): Client {
    return (this.#anonymous ??= this.#own.forkAnonymous(STRANGER));
  }
}

/**
 * Ends a stream that nobody reads; its watch resumes when the reader is back. All callers share the
 * connections, and a member cuts off a connection on which the events of many streams pile up.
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
