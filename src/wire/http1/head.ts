import { parseProblem, trimEnd } from "../../common/base/index.ts";

/**
 * Parses request heads by the rules of Go's server, as etcd does. Texts are byte strings: one
 * character for each byte.
 */

/** The answer to a malformed request, after which the connection is closed. */
export interface Refusal {
  readonly status: number;
  /** The text after the code in the status line. */
  readonly reason: string;
  readonly body: string;
}

/** The length of the body in bytes. The length of a chunked body is known at its end. */
export type BodyLength = number | "chunked";

export interface RequestHead {
  readonly method: string;
  /** The target as the client sent it. */
  readonly target: string;
  /** Minor version of HTTP/1. */
  readonly minor: number;
  /** Names in lower case, in the order in which they came. */
  readonly fields: readonly (readonly [string, string])[];
  readonly bodyLength: BodyLength;
  /** The client asks to close the connection after the answer. */
  readonly closes: boolean;
  /**
   * What the field `Expect` asks for. With "continue", the client sends the body only after a
   * response of status 100. A request with "something else" is answered with status 417.
   */
  readonly expects: "nothing" | "continue" | "something else";
}

const badRequest = (cause = ""): Refusal => {
  const reason = `Bad Request${cause}`;
  return { status: 400, reason, body: `400 ${reason}` };
};
export const BAD_REQUEST = badRequest();
const NO_SUCH_VERSION: Refusal = {
  status: 505,
  reason: "HTTP Version Not Supported: unsupported protocol version",
  body: "505 HTTP Version Not Supported: unsupported protocol version",
};
const NO_SUCH_ENCODING: Refusal = {
  status: 501,
  reason: "Not Implemented",
  body: "Unsupported transfer encoding",
};
export const HEAD_TOO_LONG: Refusal = {
  status: 431,
  reason: "Request Header Fields Too Large",
  body: "431 Request Header Fields Too Large",
};

export interface RequestLine {
  readonly method: string;
  readonly target: string;
  readonly major: number;
  readonly minor: number;
}

const TOKEN = /^[\w!#$%&'*+\-.^`|~]+$/;

export function parseRequestLine(line: string): RequestLine | Refusal {
  const [method = "", target = "", ...rest] = line.split(" ");
  const version = /^HTTP\/(\d)\.(\d)$/.exec(rest.join(" "));
  if (version === null || !TOKEN.test(method) || !isTarget(method, target)) return BAD_REQUEST;
  return { method, target, major: Number(version[1]), minor: Number(version[2]) };
}

function isTarget(method: string, target: string): boolean {
  if (target === "*") return true;
  // A target that begins with two slashes is a path here, not a host.
  if (target.startsWith("/")) return parseProblem(target.replace(/^\/+/, "/")) === undefined;
  // The target of CONNECT is a host with a port.
  const url = method === "CONNECT" ? `http://${target}` : target;
  return /^[A-Za-z][A-Za-z0-9+.-]*:/.test(url) && parseProblem(url) === undefined;
}

type Fields = [string, string][];

/** Parses the lines after the first one. `lines` are without their line ends. */
export function parseHead(first: RequestLine, lines: readonly string[]): RequestHead | Refusal {
  const fields = parseFields(lines);
  if (fields === undefined) return BAD_REQUEST;
  const values = (wanted: string) =>
    fields.filter(([name]) => name === wanted).map(([, value]) => value);
  const hosts = values("host");
  if (hosts.length > 1) return BAD_REQUEST;
  const isChunkable = first.major > 1 || (first.major === 1 && first.minor > 0);
  const bodyLength = bodyLengthOf(values, isChunkable);
  if (typeof bodyLength === "object") return bodyLength;
  if (first.major !== 1) return NO_SUCH_VERSION;
  const refusal = refuseHost(first, hosts[0]);
  if (refusal !== undefined) return refusal;
  if (fields.some(([name]) => name.includes(" "))) return badRequest(": invalid header name");
  const { method, target, minor } = first;
  const closes = hasToken(values("connection"), "close");
  const keepsAlive = minor > 0 || hasToken(values("connection"), "keep-alive");
  return {
    method,
    target,
    minor,
    fields,
    bodyLength,
    closes: closes || !keepsAlive,
    expects: expectation(values("expect"), minor > 0 && bodyLength !== 0),
  };
}

function expectation(values: readonly string[], canWait: boolean): RequestHead["expects"] {
  if (hasToken(values, "100-continue")) return canWait ? "continue" : "nothing";
  return (values[0] ?? "") === "" ? "nothing" : "something else";
}

/** The fields of a head or a trailer; undefined if one is malformed. */
export function parseFields(lines: readonly string[]): Fields | undefined {
  const fields = unfolded(lines).map(parseField);
  return fields.every((field) => field !== undefined) ? fields : undefined;
}

/** Joins folded lines: a line that begins with white space continues the value before it. */
function unfolded(lines: readonly string[]): string[] {
  const whole: string[] = [];
  for (const line of lines) {
    const isRest = whole.length > 0 && /^[ \t]/.test(line);
    if (isRest) whole.push(`${whole.pop()} ${trimmed(line)}`);
    else whole.push(/^[ \t]/.test(line) ? "" : trimmed(line));
  }
  return whole;
}

const trimmed = (text: string) => trimEnd(text.replace(/^[ \t]+/, ""), " \t");

/**
 * Splits a line into name and value; undefined if it is malformed. A space in the name passes here,
 * because `parseHead` refuses it later with another text, as Go does.
 */
function parseField(line: string): [string, string] | undefined {
  const colon = line.indexOf(":");
  const name = line.slice(0, colon);
  const value = line.slice(colon + 1);
  if (colon < 1 || !TOKEN.test(name.replaceAll(" ", "-"))) return undefined;
  if (/[^\t -~\x80-\xff]/.test(value)) return undefined;
  return [name.toLowerCase(), trimmed(value)];
}

/**
 * The length of the body by `Transfer-Encoding` or `Content-Length`; chunks win if both are given.
 * Refuses other heads whose length two servers might read differently (request smuggling).
 */
function bodyLengthOf(
  values: (name: string) => readonly string[],
  isChunkable: boolean,
): BodyLength | Refusal {
  const encodings = isChunkable ? values("transfer-encoding") : [];
  if (encodings.length > 1) return NO_SUCH_ENCODING;
  if (encodings.length === 1 && encodings[0]!.toLowerCase() !== "chunked") return NO_SUCH_ENCODING;
  const lengths = new Set(values("content-length"));
  const [length = "0"] = lengths;
  if (lengths.size > 1 || !/^\d+$/.test(length) || Number(length) >= 2 ** 63) return BAD_REQUEST;
  if (encodings.length === 0) return Number(length);
  const forbidden = /^(transfer-encoding|trailer|content-length)$/i;
  const trailers = values("trailer").flatMap((list) => list.split(","));
  return trailers.some((name) => forbidden.test(name.trim())) ? BAD_REQUEST : "chunked";
}

/** The characters of host names, ports and IP addresses. */
const HOST = /^[\w!$%&'()*+,\-.:;=@[\]~]*$/;

function refuseHost({ method, minor }: RequestLine, host: string | undefined): Refusal | undefined {
  if (host === undefined) {
    const isNeeded = minor > 0 && method !== "CONNECT";
    return isNeeded ? badRequest(": missing required Host header") : undefined;
  }
  return HOST.test(host) ? undefined : badRequest(": malformed Host header");
}

function hasToken(values: readonly string[], token: string): boolean {
  return values.some((value) =>
    value.split(",").some((part) => part.trim().toLowerCase() === token),
  );
}
