/**
 * Calls to any member of a cluster, with fail-over. In reading order: `calls/` has the methods of
 * etcd's API and the types of a connection; `channel/` is one connection to one member;
 * `balancer.ts` chooses the member; `client.ts` decides whether a call may be repeated.
 */
export { type ConnectionEvent, UNREACHABLE } from "./balancer.ts";
export { auth } from "./calls/auth.ts";
export { backup } from "./calls/backup.ts";
export { type MessageStream, streaming, type Unary, unary } from "./calls/call.ts";
export { cluster } from "./calls/cluster.ts";
export {
  type ClientConnection,
  type ClientTls,
  type ConnectionInfo,
  type DialOptions,
  StatusError,
} from "./calls/connection.ts";
export { history } from "./calls/history.ts";
export { insight } from "./calls/insight.ts";
export { folderPrefix, FROM_KEY, kv, prefixEnd, prefixRange } from "./calls/kv.ts";
export { lease } from "./calls/lease.ts";
export { health, maintenance } from "./calls/maintenance.ts";
export { dial } from "./channel/dial.ts";
export { checkEndpoint, parseEndpoint, tlsFor } from "./channel/endpoint.ts";
export { fetchPage } from "./channel/page.ts";
export { isTlsRefusal } from "./channel/socket.ts";
export {
  AUTHENTICATE,
  Client,
  type ClientOptions,
  describeError,
  type FailedAttempt,
} from "./client.ts";
export { type CallContext, canceled, within } from "./context.ts";
export { Deadline } from "./deadline.ts";
export { errorNameOf, wasRefused } from "./failure.ts";
export { type Credentials, isStaleToken } from "./login.ts";
export { asStatusError, MemberConnections } from "./member-connections.ts";
export { type Page, pagesOf } from "./pages.ts";
export { pipelined } from "./pipelined.ts";
export { LONG_LIVED_CLIENT } from "./settings.ts";
