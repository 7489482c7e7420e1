import type { ServerResponse } from "node:http";

export type Fields = Readonly<Record<string, string>>;

/** Sends a response with the same fields as Go's server. Without a body it has no length either. */
export function respond(
  response: ServerResponse,
  status: number,
  fields: Fields,
  body?: string | Uint8Array,
): void {
  const bytes = typeof body === "string" ? Buffer.from(body) : body;
  const length = bytes === undefined ? {} : { "Content-Length": bytes.length };
  head(response, status, { ...fields, ...length });
  response.end(bytes);
}

/** Sends an error as Go's `http.Error` does. */
export function refuse(
  response: ServerResponse,
  status: number,
  text: string,
  fields: Fields = {},
): void {
  respond(response, status, { ...ERROR_FIELDS, ...fields }, `${text}\n`);
}

/**
 * Sends an error, and closes the connection without ending the chunked body. etcd does the same,
 * because its handler panics after writing the error.
 */
export function refuseAndCut(response: ServerResponse, status: number, text: string): void {
  head(response, status, { ...ERROR_FIELDS, "Transfer-Encoding": "chunked" });
  response.write(`${text}\n`, () => response.socket?.destroySoon());
}

export function notAllowed(response: ServerResponse, allow?: string): void {
  refuse(response, 405, "Method Not Allowed", allow === undefined ? {} : { Allow: allow });
}

/** Sends the head of a response whose body has no end. */
export function begin(response: ServerResponse, fields: Fields): void {
  head(response, 200, { ...fields, "Transfer-Encoding": "chunked" });
  response.flushHeaders();
}

const ERROR_FIELDS: Fields = {
  "Content-Type": "text/plain; charset=utf-8",
  "X-Content-Type-Options": "nosniff",
};

function head(
  response: ServerResponse,
  status: number,
  fields: Readonly<Record<string, string | number>>,
): void {
  // Go's server sends the field `Connection` only if it closes the connection.
  if (response.shouldKeepAlive) response.removeHeader("connection");
  response.writeHead(status, fields);
}
