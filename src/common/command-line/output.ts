import { writeSync } from "node:fs";
import { errnoText } from "../base/index.ts";
import { system } from "../system/index.ts";
import { EXIT } from "./command.ts";

/** Standard output or standard error of a program. */
export interface Output {
  write(chunk: string | Uint8Array): unknown;
  readonly isTTY?: boolean;
  /** The size of a terminal. */
  readonly columns?: number;
  readonly rows?: number;
  /** Resolves when all is written. Writers of long output await it, to bound their memory. */
  flushed?(): Promise<void>;
}

/** The status that a shell reports for a program that SIGPIPE ended. */
const STATUS_BROKEN_PIPE = 141;

/**
 * Standard output or standard error, written synchronously. Node's own streams do the same, but
 * loading them takes a tenth of the time of a short command. If the descriptor is non-blocking and
 * full, all further output goes through Node's stream. So does all output to a console of Windows.
 */
export class Descriptor implements Output {
  readonly #fd: 1 | 2;
  /** Node's stream, used from the moment when the reader is too slow for synchronous writes. */
  #stream: NodeJS.WriteStream | undefined;

  constructor(fd: 1 | 2) {
    this.#fd = fd;
    if (!system.hasPosixStreams && this.isTTY) this.#useStream();
  }

  get isTTY(): boolean {
    return process.getBuiltinModule("node:tty").isatty(this.#fd);
  }

  get columns(): number {
    return this.#nodeStream().columns;
  }

  get rows(): number {
    return this.#nodeStream().rows;
  }

  write(chunk: string | Uint8Array): void {
    let rest: Uint8Array = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    while (rest.length > 0 && this.#stream === undefined) rest = rest.subarray(this.#some(rest));
    if (rest.length > 0) this.#stream!.write(rest);
  }

  flushed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#stream === undefined) resolve();
      else this.#stream.write("", () => resolve());
    });
  }

  /**
   * Tries one synchronous write, and returns how many bytes are dealt with. If the write would
   * block, it switches to Node's stream and returns 0. Bytes that fail otherwise count as written.
   */
  #some(bytes: Uint8Array): number {
    try {
      return writeSync(this.#fd, bytes);
    } catch (error) {
      const refused = error as NodeJS.ErrnoException;
      if (refused.code !== "EAGAIN") {
        this.#fail(refused);
        return bytes.length;
      }
      this.#useStream();
      return 0;
    }
  }

  #useStream(): void {
    this.#stream = this.#nodeStream();
    this.#stream.on("error", (failed: Error) => this.#fail(failed));
  }

  /**
   * Ends the program with status 141 if the reader of either output is gone. Any other failure ends
   * the program for standard output, and only loses messages for standard error.
   */
  #fail(error: NodeJS.ErrnoException): void {
    if (isGone(error.code)) process.exit(STATUS_BROKEN_PIPE);
    if (this.#fd === 2) return;
    new Descriptor(2).write(`Error: write /dev/stdout: ${errnoText(error)}\n`);
    process.exit(EXIT.io);
  }

  #nodeStream(): NodeJS.WriteStream {
    return this.#fd === 1 ? process.stdout : process.stderr;
  }
}

/** Whether the reader is gone. A socket with unread data is reset, and Windows says EOF. */
function isGone(code: string | undefined): boolean {
  return code === "EPIPE" || code === "ECONNRESET" || code === "EOF";
}
