import { argBytes, bytesAsText, type Io } from "../../common/command-line/index.ts";
import type { Ctl } from "./ctl.ts";

/** Asks for a password, without showing it at a terminal. Blanks around it are dropped. */
export async function askPassword(ctl: Ctl, prompt: string): Promise<string> {
  const { io, questions } = ctl;
  questions.write(prompt);
  const terminal = io.stdin as Partial<NodeJS.ReadStream>;
  try {
    const typed = terminal.isTTY === true ? await readHidden(io) : await pipedLine(ctl);
    return withoutBlanks(typed);
  } finally {
    questions.write("\n");
  }
}

/** The next line of standard input, without blanks around it. etcdctl takes only its first word. */
export async function scanPassword(ctl: Ctl): Promise<string> {
  const line = await pipedLine(ctl);
  return ctl.isEtcdctl ? (WORD.exec(line)?.[0] ?? "") : withoutBlanks(line);
}

/** A file's byte order mark is no part of the password in it. etcdctl keeps the mark. */
async function pipedLine({ lines, isEtcdctl }: Ctl): Promise<string> {
  const line = await lines.lastOrNext();
  return isEtcdctl ? line : line.replace(/^\uFEFF/, "");
}

/**
 * Matches a word as Go delimits it, by Unicode's white space. JavaScript's `trim` and `\s` would
 * differ: they lack U+0085, and include the byte order mark.
 */
const WORD = /\P{White_Space}+/u;

function withoutBlanks(text: string): string {
  const characters = Array.from(text);
  const isKept = (character: string): boolean => WORD.test(character);
  return characters
    .slice(characters.findIndex(isKept), characters.findLastIndex(isKept) + 1)
    .join("");
}

/**
 * Reads a line from the terminal without echoing it. That needs raw mode, in which this function
 * has to handle backspace, Ctrl-C and Ctrl-D itself.
 */
function readHidden({ stdin }: Io): Promise<string> {
  const terminal = stdin as NodeJS.ReadStream;
  const { promise, resolve } = Promise.withResolvers<string>();
  const typed: string[] = [];
  const read = (chunk: Buffer) => {
    // The last chunk may have ended within a character, so all is decoded again.
    const text = bytesAsText(Buffer.concat([argBytes(typed.splice(0).join("")), chunk]));
    for (const character of text) {
      if ("\r\n\u0004".includes(character)) return resolve(typed.join(""));
      if (character === "\u0003") {
        terminal.setRawMode(false);
        process.kill(process.pid, "SIGINT");
      } else if (character === "\u007f") typed.pop();
      else typed.push(character);
    }
  };
  terminal.setRawMode(true);
  terminal.on("data", read);
  terminal.resume();
  return promise.finally(() => {
    terminal.off("data", read);
    terminal.setRawMode(false);
    terminal.pause();
  });
}
