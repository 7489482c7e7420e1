import type { MessageStream, Unary } from "../../../client/core/index.ts";
import type { Message } from "../../../wire/grpc/index.ts";
import type { Exchange } from "../../grpc-and-json/index.ts";

export type Method = Unary<unknown, unknown>;
export type StreamMethod = Omit<Method, "retry">;
export type EncodedStream = MessageStream<Uint8Array, Message>;

/** The HTTP client for whom a call is made. */
export interface Requester {
  /** Address of the client, empty on a Unix socket. */
  readonly peer: string;
  /** See `RequestHead.connection`. */
  readonly connection?: string | undefined;
  /**
   * The token that the call carries. Undefined if the client has sent no credentials, and empty if
   * it has sent a password while the cluster had no users.
   */
  readonly token: string | undefined;
  /**
   * The common name in the client's verified certificate. Only a member's backend uses it as the
   * user.
   */
  readonly commonName: string | undefined;
  /** Aborts when the client has gone, which cancels the call. */
  readonly signal: AbortSignal;
  /**
   * Runs work that builds a reply once the client's connection has room for it. If undefined, the
   * work runs at once.
   */
  readonly whenCapacity: Exchange["whenCapacity"] | undefined;
}

/**
 * Carries calls of etcd's API to the cluster, as encoded messages. Calls reject with `StatusError`.
 */
export interface Backend {
  /** Whether a call can move to another member when its own has no leader. */
  readonly canFailOver: boolean;
  readonly isClosed: boolean;
  unary(method: Method, request: Uint8Array, requester: Requester): Promise<Message>;
  stream(method: StreamMethod, requester: Requester): Promise<EncodedStream>;
  close(): void;
}
