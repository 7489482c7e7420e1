/**
 * A client of etcd's API: typed calls over gRPC to any member of a cluster, with watches and lease
 * keep-alives that survive a lost connection.
 */
export { auth } from "./auth.ts";
export { type ConnectionEvent, UNREACHABLE } from "./balancer.ts";
export { type MessageStream, type Streaming, type Unary, unary } from "./call.ts";
export { Client, type ClientOptions, describeError, type FailedAttempt } from "./client.ts";
export { cluster } from "./cluster.ts";
export { type CallContext, within } from "./context.ts";
export { Deadline } from "./deadline.ts";
export { dial } from "./dial.ts";
export { observeLeader } from "./election.ts";
export { parseEndpoint } from "./endpoint.ts";
export { insight } from "./insight.ts";
export { FROM_KEY, kv, prefixEnd } from "./kv.ts";
export { keepAlive, keepAliveOnce } from "./keep-alive.ts";
export { lease } from "./lease.ts";
export { type Credentials, isStaleToken } from "./login.ts";
export { health, maintenance } from "./maintenance.ts";
export { Mutex, SessionExpired } from "./mutex.ts";
export { followTlsFiles, readTlsFiles } from "../net/index.ts";
export { fetchPage } from "./page.ts";
export {
  decodeEndpoint,
  encodeEndpoint,
  Registration,
} from "./registration.ts";
export { attemptMsFor, Session } from "./session.ts";
export { isTlsRefusal } from "./socket.ts";
export {
  type ClientTls,
  type Dial,
  type DialOptions,
  type ConnectionInfo,
  StatusError,
  type ClientConnection,
} from "./connection.ts";
export { oldestOf, queueOf, waitForDelete, waitWhile } from "./waiting.ts";
export { NO_RESUME, Watch, whyCanceled } from "./watch.ts";
export { type WatchAnswer, WatchClient } from "./watch-client.ts";
