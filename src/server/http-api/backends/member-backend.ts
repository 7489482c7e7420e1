import {
  type Caller,
  type CallHandler,
  type Message,
  Metadata,
  type MethodStats,
} from "../../../wire/grpc/index.ts";
import type { Backend, EncodedStream, Method, Requester, StreamMethod } from "./backend.ts";
import { LocalCall } from "./local-call.ts";

const NO_METADATA = new Metadata([]);
/** Makes a member without a leader end its streams, whose readers would otherwise wait in vain. */
const NEEDS_LEADER = new Metadata([["hasleader", "true"]]);

export interface MemberBackendOptions {
  readonly onCall: CallHandler;
  readonly stats: ReadonlyMap<string, MethodStats>;
  /** Whether authentication is on, and no user has this name. */
  readonly lacksUser: (name: string) => boolean;
}

/** Calls the member's own dispatcher, so that rights, limits and metrics are those of gRPC. */
export class MemberBackend implements Backend {
  readonly canFailOver = false;
  /** Always false: a member that stops closes the connections of its clients instead. */
  readonly isClosed = false;
  readonly #options: MemberBackendOptions;

  constructor(options: MemberBackendOptions) {
    this.#options = options;
  }

  unary({ path }: Method, request: Uint8Array, requester: Requester): Promise<Message> {
    const call = this.#begin(path, NO_METADATA, requester);
    call.receive(request);
    call.halfClose();
    return call.next() as Promise<Message>;
  }

  async stream({ path }: StreamMethod, requester: Requester): Promise<EncodedStream> {
    const call = this.#begin(path, NEEDS_LEADER, requester);
    return {
      send: (request) => call.receive(request),
      end: () => call.halfClose(),
      next: () => call.next(),
      cancel: call.cancel,
      report: () => false,
    };
  }

  close(): void {}

  #begin(path: string, metadata: Metadata, requester: Requester): LocalCall {
    const { onCall, stats } = this.#options;
    const caller = this.#callerOf(requester);
    const call = new LocalCall({ path, metadata, caller, requester, stats: stats.get(path) });
    if (requester.signal.aborted) call.cancel();
    else onCall(call);
    return call;
  }

  #callerOf({ peer, connection, token, commonName }: Requester): Caller {
    const address = peer || "@";
    // A certificate that names no user is ignored, so that the client gets the status 401. Many
    // clients send their password only after a 401.
    if (commonName === undefined || this.#options.lacksUser(commonName)) {
      return { address, connection, token: token || undefined };
    }
    // An empty token is kept, so that the password is checked as soon as the cluster has users.
    return { address, connection, token, commonName };
  }
}
