import type { ReadStream } from "node:tty";
import { columnsOf, type Io } from "../../../common/command-line/index.ts";
import { system } from "../../../common/system/index.ts";
import type { Line } from "./layout.ts";

/**
 * `ENTER` switches to the alternate screen, hides the cursor and turns off line wrapping. `LEAVE`
 * undoes that.
 */
const ENTER = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE = "\x1b[?7h\x1b[?25h\x1b[?1049l";
const HOME = "\x1b[H";
const CLEAR_LINE = "\x1b[K";
const REVERSE = "\x1b[7m";
const PLAIN = "\x1b[m";

const CTRL_C = "\x03";
const CTRL_Z = "\x1a";
const END_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const;

export interface ScreenOptions {
  /** The lines to show. Those that do not fit are cut. */
  readonly content: (height: number) => readonly Line[];
  readonly onKey: (key: string) => void;
  /** Called for `q`, Ctrl-C and signals that ask the program to end. */
  readonly onQuit: () => void;
}

/** Takes over the terminal, and gives it back at `close`, at Ctrl-Z and when the process exits. */
export class Screen {
  readonly #io: Io;
  readonly #options: ScreenOptions;
  readonly #keyboard: ReadStream | undefined;
  #isOpen = false;

  constructor(io: Io, options: ScreenOptions) {
    this.#io = io;
    this.#options = options;
    const stdin = io.stdin as ReadStream;
    this.#keyboard = stdin.isTTY ? stdin : undefined;
    this.#keyboard?.on("data", (keys: Buffer) => {
      for (const key of String(keys)) this.#pressed(key);
    });
    for (const signal of END_SIGNALS) process.on(signal, options.onQuit);
    process.on("SIGWINCH", () => this.draw());
    process.on("exit", () => this.close());
    this.#open();
  }

  draw(): void {
    if (!this.#isOpen) return;
    const { stdout } = this.#io;
    // A terminal that does not know its size reports 0.
    const [width, height] = [stdout.columns || 80, stdout.rows || 24];
    const lines = this.#options.content(height);
    const rows = Array.from({ length: height }, (_, i) => {
      const { text = "", isHeading = false } = lines[i] ?? {};
      const shown = cut(text, width);
      return CLEAR_LINE + (isHeading ? REVERSE + shown.padEnd(width) + PLAIN : shown);
    });
    stdout.write(HOME + rows.join("\r\n"));
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#io.stdout.write(LEAVE);
    this.#keyboard?.setRawMode(false);
  }

  #open(): void {
    this.#keyboard?.setRawMode(true);
    this.#isOpen = true;
    this.#io.stdout.write(ENTER);
    this.draw();
  }

  #pressed(key: string): void {
    if (key === "q" || key === CTRL_C) this.#options.onQuit();
    else if (key === CTRL_Z && system.hasJobControl) this.#suspend();
    else this.#options.onKey(key);
  }

  /**
   * Handles Ctrl-Z, which a terminal in raw mode does not. `kill` returns when the job continues.
   */
  #suspend(): void {
    this.close();
    process.kill(0, "SIGTSTP");
    this.#open();
  }
}

function cut(text: string, width: number): string {
  if (columnsOf(text) <= width) return text;
  let used = 0;
  return `${[...text].filter((rune) => (used += columnsOf(rune)) < width).join("")}…`;
}
