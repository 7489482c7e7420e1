import { formatBytes } from "../base/index.ts";
import type { Output } from "./output.ts";
import type { Format } from "./view.ts";

/** Work that takes less than this shows no progress. */
const SILENT_MS = 1_000;
const EVERY_MS = 200;
const LOGGED_EVERY_MS = 5_000;
/** The width that is assumed if the terminal's width is unknown. */
const COLUMNS = 80;

export interface ProgressOptions {
  /** Standard error. */
  readonly out: Output;
  /**
   * The format of the command's result. Progress is shown beside `simple`, the format for people.
   * Beside other formats it is shown only if `isLogged` is set and `out` is not a terminal, because
   * standard output and standard error may be the same terminal.
   */
  readonly format: Format;
  readonly what: string;
  /** The amount of work, if it is known. */
  readonly total: number | undefined;
  /**
   * If the output is not a terminal that can overwrite a line, writes a new line every few seconds.
   */
  readonly isLogged?: boolean;
  /** Turns an amount into text; by default it is bytes. */
  readonly show?: ((amount: number) => string) | undefined;
}

/**
 * Shows the progress of long work on one line of a terminal. Each update overwrites the line, and
 * `clear` removes it before other output. The terminal needs to know only the carriage return.
 */
export class Progress {
  readonly #options: ProgressOptions;
  #nextAt: number;
  /** How many columns the line takes. */
  #width = 0;

  constructor(options: ProgressOptions) {
    this.#options = options;
    const isShown = options.format === "simple" || (options.isLogged && !options.out.isTTY);
    this.#nextAt = isShown ? performance.now() + SILENT_MS : Infinity;
  }

  /**
   * Shows how much is done. Does nothing in the first second, too soon after the last update, or if
   * the options and the kind of output rule out a display.
   */
  update(done: number): void {
    const now = performance.now();
    if (now < this.#nextAt) return;
    const { out, isLogged = false } = this.#options;
    if (!canRewrite(out)) {
      this.#nextAt = isLogged ? now + LOGGED_EVERY_MS : Infinity;
      if (isLogged) out.write(`${this.#text(done)}\n`);
      return;
    }
    this.#nextAt = now + EVERY_MS;
    // A line that wraps could not be overwritten.
    const text = this.#text(done).slice(0, (out.columns || COLUMNS) - 1);
    out.write(`\r${text.padEnd(this.#width)}`);
    this.#width = text.length;
  }

  #text(done: number): string {
    const { what, total, show = formatBytes } = this.#options;
    if (total === undefined) return `${what}: ${show(done)}`;
    const share = total === 0 ? 100 : Math.floor((100 * done) / total);
    return `${what}: ${show(done)} of ${show(total)} (${share}%)`;
  }

  /** Removes the line. */
  clear(): void {
    if (this.#width > 0) this.#options.out.write(`\r${" ".repeat(this.#width)}\r`);
    this.#width = 0;
  }
}

function canRewrite(out: Output): boolean {
  const terminal = process.env["TERM"] ?? "dumb";
  return out.isTTY === true && terminal !== "dumb";
}
