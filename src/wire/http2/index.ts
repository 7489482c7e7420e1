/**
 * HTTP/2 (RFC 9113) and HPACK (RFC 7541) as a state machine over bytes, for servers and clients.
 * Give a `Connection` what the socket received: it calls its handler, and keeps the output until
 * `takeOutput`. It uses no sockets and no clock.
 */
export { Connection } from "./connection.ts";
export { ErrorCode, errorName } from "./frames.ts";
export type {
  CloseReason,
  ConnectionHandler,
  ConnectionOptions,
  ResetOrigin,
} from "./handler.ts";
export { HeaderField, HeaderList } from "./headers.ts";
export { EncodedField } from "./hpack/hpack.ts";
export type { KeepaliveOptions, PingPolicy } from "./keepalive.ts";
export { BufferPool } from "./output.ts";
export { type Message, messageLength, type Ownership } from "./sender.ts";
export type { Stream } from "./stream.ts";
export { RateLimit } from "./limits.ts";
