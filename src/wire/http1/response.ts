import type { Refusal } from "./head.ts";

export type Fields = Readonly<Record<string, string>>;

/** Texts of the status codes that quord sends. */
const REASONS: Readonly<Record<number, string>> = {
  200: "OK",
  304: "Not Modified",
  307: "Temporary Redirect",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  408: "Request Timeout",
  409: "Conflict",
  410: "Gone",
  412: "Precondition Failed",
  413: "Content Too Large",
  415: "Unsupported Media Type",
  417: "Expectation Failed",
  421: "Misdirected Request",
  422: "Unprocessable Content",
  429: "Too Many Requests",
  499: "status code 499",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
  504: "Gateway Timeout",
  507: "Insufficient Storage",
};

export function statusText(status: number): string {
  return REASONS[status] ?? "Unknown";
}

export interface ResponseHead {
  readonly status: number;
  readonly fields: Fields;
  readonly date: string;
  /** The request's minor version of HTTP/1. */
  readonly minor: number;
  /** Bytes of the body, if known. */
  readonly length: number | undefined;
  readonly isChunked: boolean;
  readonly connection: "close" | "keep-alive" | undefined;
}

/**
 * The head of a response. Go's server writes the handler's fields first, sorted by name, then its
 * own.
 */
export function responseHead(head: ResponseHead): string {
  const { status, fields, date, minor, length, isChunked, connection } = head;
  const own: readonly (readonly [string, string | undefined])[] = [
    ["Date", date],
    // A 304 gets no Content-Length, because there it would have to be the length of the body that
    // is not sent (RFC 9110 §8.6).
    ["Content-Length", status === 304 ? undefined : length?.toString()],
    ["Connection", connection],
    ["Transfer-Encoding", isChunked ? "chunked" : undefined],
  ];
  const given = Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1));
  const lines = [...given, ...own]
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}: ${value!.replaceAll(/[\r\n]/g, " ")}\r\n`);
  const version = minor > 0 ? "HTTP/1.1" : "HTTP/1.0";
  return `${version} ${status} ${statusText(status)}\r\n${lines.join("")}\r\n`;
}

/** The answer to a malformed request. The connection is closed after it. */
export function refusalText({ status, reason, body }: Refusal): string {
  const fields = "Content-Type: text/plain; charset=utf-8\r\nConnection: close";
  return `HTTP/1.1 ${status} ${reason}\r\n${fields}\r\n\r\n${body}`;
}
