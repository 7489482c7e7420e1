/**
 * The server's side of HTTP/1 (RFC 9112) as a state machine over bytes, with the same answers as
 * Go's server. Give an `Http1Connection` what the socket received and call `step`. It hands over
 * one request at a time, and keeps the output until `takeOutput`. It uses no sockets and no clock.
 */
export { Http1Connection, type Http1Options } from "./connection.ts";
export type { Http1Request } from "./request.ts";
export { type Fields, statusText } from "./response.ts";
export { cleanPath, escapeHtml, redirection } from "./go-mux.ts";
