/**
 * Reads the head of an HTTP/1 response. Health pages are often written by hand, so this accepts
 * what curl or Go accepts; Node's parser is stricter than either. How the body is framed does not
 * matter.
 */
import { quoteText } from "../../../common/base/index.ts";

/** All that a check needs of an answer. */
export interface Head {
  readonly status: number;
  readonly location: string | undefined;
}

/** The limit for the head, together with any 1xx heads before it. */
export const HEAD_BYTES_MAX = 1024 * 1024;
const SHOWN_CHARS_MAX = 40;
const STATUS_LINE = /^HTTP\/(?:\d\.\d|2) +(\d{3})(?!\d)/i;

export class HeadReader {
  #bytes = 0;
  /** The beginning of a line whose end has not arrived. */
  #rest = "";
  /** Undefined before the status line. */
  #head: Head | undefined;

  /**
   * Takes the next bytes as Latin-1 text. Returns the head once it is complete. Throws if it is
   * invalid.
   */
  read(text: string): Head | undefined {
    const lines = text.split("\n");
    lines[0] = this.#rest + lines[0];
    this.#rest = lines.pop()!;
    for (const line of lines) {
      const head = this.#readLine(line.endsWith("\r") ? line.slice(0, -1) : line);
      if (head !== undefined) return head;
    }
    this.#bytes += text.length;
    if (this.#bytes > HEAD_BYTES_MAX) throw new Error("the answer has more than 1 MiB of headers");
    // Fail early if this cannot be HTTP, since another protocol may never send a line end.
    const start = this.#head === undefined ? this.#rest.slice(0, 5).trim().toUpperCase() : "";
    if (!"HTTP/".startsWith(start)) throw notHttp(this.#rest);
    return undefined;
  }

  /**
   * Call when the server has closed the connection. As in curl, the close may replace the empty
   * line that ends the head.
   */
  end(): Head {
    if (this.#head === undefined || isInterim(this.#head)) throw new Error("EOF");
    return this.#head;
  }

  #readLine(line: string): Head | undefined {
    const head = this.#head;
    if (head === undefined) {
      const status = STATUS_LINE.exec(line)?.[1];
      if (status !== undefined) this.#head = { status: Number(status), location: undefined };
      else if (line !== "") throw notHttp(line);
    } else if (line === "" || line.startsWith("\r")) {
      if (!isInterim(head)) return head;
      this.#head = undefined;
    } else if (!isField(line)) {
      // The line is left out, because it may hold a cookie.
      throw new Error("the answer has a malformed header");
    } else if (/^location:/i.test(line)) {
      const location = Buffer.from(line.slice("location:".length), "latin1").toString().trim();
      this.#head = { ...head, location: head.location ?? location };
    }
    return undefined;
  }
}

/** Another answer follows one of 1xx, unless the protocol changes (RFC 9110 §15.2). */
function isInterim({ status }: Head): boolean {
  return status >= 100 && status < 200 && status !== 101;
}

/**
 * Whether a line is a valid header field, or continues the previous field by beginning with a
 * blank. A NUL byte is invalid, and so is a `Content-Length` that is neither empty nor begins with
 * a number.
 */
function isField(line: string): boolean {
  if (line.includes("\0")) return false;
  if (/^content-length:/i.test(line)) return /^[^:]+:[ \t]*(\+?\d|$)/.test(line);
  return line.includes(":") || /^[ \t]/.test(line);
}

function notHttp(line: string): Error {
  return new Error(`the answer is not HTTP: ${quoteText(line.slice(0, SHOWN_CHARS_MAX))}`);
}
