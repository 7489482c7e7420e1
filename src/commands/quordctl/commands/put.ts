import {
  argBytes,
  boolFlag,
  type FlagValues,
  GoTextError,
  type Io,
  type Page,
  parseInt64,
  readAll,
  stringFlag,
} from "../../../common/command-line/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import { badArgs, callOrExit, commandDeadline, define } from "../define.ts";
import type { AnswerLines } from "../printers/fields.ts";
import { keyValueLines, type KeyValueStyle } from "../printers/simple.ts";
import { messageView } from "../printers/view.ts";

export const putFlags = {
  lease: stringFlag("delete the key when the lease with this ID ends", "0"),
  "prev-kv": boolFlag("also print the key and the value that was there before"),
  "ignore-value": boolFlag("keep the value, and change only the lease"),
  "ignore-lease": boolFlag("keep the lease, and change only the value"),
} as const;

export const put = define({
  use: "put [options] <key> <value> (<value> can also be given from stdin)",
  long: `
Without <value>, the command reads the value from standard input. Write --
before a key or a value that begins with a dash.`,
  example: `
quordctl put greeting hello
date | quordctl put started`,
  flags: putFlags,
  run: async ({ args, context: ctl }, flags) => {
    const request = await putRequest(args, flags, ctl.io);
    const deadline = await commandDeadline(ctl);
    const { kv } = await import("../../../client/core/index.ts");
    const answer = await callOrExit(await ctl.connect(), kv.put, request, { deadline });
    ctl.show(
      messageView(api.PutResponse, answer, {
        simple: (page) => putLines(page, answer, { hex: ctl.flags.hex }),
        fields: (lines) => putFields(lines, answer),
      }),
    );
  },
});

export function putLines(
  page: Page,
  answer: api.Nested<api.PutResponse>,
  style: KeyValueStyle,
): void {
  page.line("OK");
  if (answer.prevKv !== undefined) keyValueLines(page, answer.prevKv, style);
}

export function putFields(lines: AnswerLines, answer: api.Nested<api.PutResponse>): void {
  lines.header(answer.header);
  if (answer.prevKv !== undefined) lines.keyValue("Prev", answer.prevKv);
}

const USAGE = "put command needs 1 argument and input from stdin or 2 arguments";

/** Reads the value from standard input if the arguments have none. Throws `Exit`. */
export async function putRequest(
  args: readonly string[],
  flags: FlagValues<typeof putFlags>,
  io: Io,
): Promise<Init<api.PutRequest>> {
  if (args.length === 0) badArgs(USAGE);
  const ignoreValue = flags["ignore-value"];
  if (ignoreValue && args.length > 1) {
    badArgs("put command needs only 1 argument when 'ignore-value' is set");
  }
  const value = ignoreValue ? new Uint8Array(0) : await valueOf(args, io);
  return {
    key: argBytes(args[0]!),
    value,
    lease: leaseOf(flags.lease),
    prevKv: flags["prev-kv"],
    ignoreValue,
    ignoreLease: flags["ignore-lease"],
  };
}

async function valueOf(args: readonly string[], io: Io): Promise<Uint8Array> {
  if (args.length > 1) return argBytes(args[1]!);
  const value = await readAll(io);
  return value.length === 0 ? badArgs(USAGE) : value;
}

function leaseOf(text: string): bigint {
  try {
    return parseInt64(text, 16);
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
    return badArgs(`bad lease ID (${error.message}), expecting ID in Hex`);
  }
}
