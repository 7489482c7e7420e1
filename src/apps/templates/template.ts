/** The text of a template: how it is read and checked, and how it becomes the bytes of a file. */
import {
  Context,
  type Emitter,
  LiquidError,
  type Template as Part,
  type Token,
  Tokenizer,
  TypeGuards,
} from "liquidjs";
import { anyTextToBytes, encodingOf } from "../../common/base/index.ts";
import { newLiquid, QUOTING_FILTERS } from "./language.ts";
import { runInSlices } from "./slices.ts";
import { type Snapshot, variablesOf } from "./variables.ts";

const OUTPUT_CHARACTERS_MAX = 2 ** 23;

const liquid = newLiquid();

/** A parsed template. All its errors begin with `FILE:LINE:COLUMN: `. */
export class Template {
  /** The decoded file. */
  readonly text: string;
  readonly #file: string;
  readonly #parts: Part[];

  /** Takes UTF-8, or UTF-16 with a byte order mark. All line ends become LF. */
  constructor(file: string, bytes: Uint8Array) {
    this.#file = file;
    this.text = decode(file, bytes);
    try {
      this.#parts = liquid.parse(this.text);
    } catch (error) {
      throw this.#placed(error);
    }
    const token = findQuotedTwice(this.text);
    if (token !== undefined) throw this.#errorAt(token, QUOTED_TWICE);
  }

  /** Rejects on a missing key, on a value that its place cannot hold, and at the limits. */
  async render(snapshot: Snapshot): Promise<Uint8Array> {
    const variables = await runInSlices(variablesOf(snapshot));
    const context = new Context(variables, liquid.options, {}, { liquid });
    const output = new Output();
    try {
      await runInSlices(liquid.renderer.renderTemplates(this.#parts, context, output));
    } catch (error) {
      throw this.#placed(error);
    }
    return anyTextToBytes(output.buffer);
  }

  #placed(error: unknown): unknown {
    if (!LiquidError.is(error)) return error;
    return this.#errorAt(error.token, error.message.replace(/, line:\d+, col:\d+$/, ""));
  }

  #errorAt(token: Token, cause: string): Error {
    return new Error(`${this.#file}:${token.getPosition().join(":")}: ${cause}`);
  }
}

class Output implements Emitter {
  buffer = "";

  write(text: string): void {
    this.buffer += text;
    if (this.buffer.length <= OUTPUT_CHARACTERS_MAX) return;
    throw new Error(`the file would have more than ${OUTPUT_CHARACTERS_MAX} characters`);
  }
}

/** A shell would take the CR of a line end for a part of the value before it. */
function decode(file: string, bytes: Uint8Array): string {
  const text = new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, "\n");
  const at = text.search(/[\0\ufffd]/);
  if (at < 0) return text;
  const lines = text.slice(0, at).split("\n");
  const place = `${file}:${lines.length}:${lines.at(-1)!.length + 1}`;
  throw new Error(`${place}: the file is neither UTF-8 nor UTF-16 with a byte order mark`);
}

const QUOTED_TWICE =
  "the filter writes its own quotes, which protect nothing inside other quotes or a comment; " +
  "remove those, or add | raw if this is neither";

/** Finds `"{{ keys.x | shell }}"`, where a shell would run a `$(…)` of the value. */
function findQuotedTwice(text: string): Token | undefined {
  let open = "";
  for (const token of new Tokenizer(text).readTopLevelTokens(liquid.options)) {
    if (TypeGuards.isHTMLToken(token)) open = openAfter(open, token.getText());
    if (!TypeGuards.isOutputToken(token)) continue;
    const filter = new Tokenizer(token.content).readFilteredValue().filters.at(-1)?.name ?? "";
    // Only the shell's quotes hold a line end as it is, which would end a comment.
    const isUnsafe = open === "#" ? filter === "shell" : Object.hasOwn(QUOTING_FILTERS, filter);
    if (open !== "" && isUnsafe) return token;
  }
  return undefined;
}

/** The quote or the `#` that is open in the last line of a text; "" if there is none. */
function openAfter(before: string, text: string): string {
  let open = before;
  for (const [mark] of text.matchAll(/\\.|["'\n]|(?<!\S)#/g)) {
    if (mark === "\n" || (mark === open && mark !== "#")) open = "";
    else if (open === "" && mark.length === 1) open = mark;
  }
  return open;
}
