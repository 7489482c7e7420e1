import {
  boolFlag,
  type Command,
  EXIT,
  Exit,
  findCommand,
  FlagSet,
  flagsOf,
  lazy,
  nameOf,
  type Page,
  RawJson,
  UsageError,
  usageText,
} from "../../../common/command-line/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import { messageJson } from "../../keys/index.ts";
import { parseComparison, TxnSyntaxError } from "../comparison.ts";
import type { LineReader } from "../line-reader.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, callOrExit, define } from "../define.ts";
import { splitArguments } from "../go-scan.ts";
import type { AnswerLines } from "../printers/fields.ts";
import { rangeFields } from "../printers/range.ts";
import { keyValueLines } from "../printers/simple.ts";
import { messageView } from "../printers/view.ts";
import { deleteFields, deleteLines, deleteRequest, del } from "./del.ts";
import { get, type GetFlags, getFlags, rangeRequest } from "./get.ts";
import { put, putFields, putLines, putRequest } from "./put.ts";

export const txn = define({
  use: "txn [options]",
  long: `
The command reads three lists from standard input: conditions, the requests to
run if all conditions hold, and the requests to run otherwise. A list has one
entry on each line, and ends with an empty line.

A condition compares the value, version, create (first revision), mod (last
revision) or lease of a key by =, !=, < or >, for example:

  mod("greeting") > "0"

Requests are get, put and del, written as on the command line.`,
  example: `
printf 'version("a") = "0"\\n\\nput a 1\\n\\nget a\\n\\n' | quordctl txn`,
  flags: { interactive: boolFlag("say which list is to be typed next", false, "i") },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 0) badArgs("txn command does not accept argument");
    const client = await ctl.connect();
    const request = await readTransaction(ctl, flags.interactive);
    const { kv } = await import("../../../client/core/index.ts");
    showTxn(ctl, await callOrExit(client, kv.txn, request));
  },
});

async function readTransaction(ctl: Ctl, interactive: boolean): Promise<Init<api.TxnRequest>> {
  const { lines } = ctl;
  const prompt = (text: string) => {
    if (interactive) ctl.questions.write(`${text}\n`);
  };
  prompt("compares:");
  const compare = await readBlock(lines, async (line) => parseComparison(line));
  prompt("success requests (get, put, del):");
  const success = await readBlock(lines, (line) => parseRequest(ctl, line));
  prompt("failure requests (get, put, del):");
  const failure = await readBlock(lines, (line) => parseRequest(ctl, line));
  return { compare, success, failure };
}

/**
 * Reads and parses lines up to the next empty line. Throws `Exit` if a line is malformed, or if the
 * input ends first.
 */
async function readBlock<T>(lines: LineReader, parse: (line: string) => Promise<T>): Promise<T[]> {
  const parsed: T[] = [];
  for (;;) {
    const line = (await lines.next())?.trim();
    if (line === undefined) throw new Exit(EXIT.invalidInput, "EOF");
    if (line === "") return parsed;
    try {
      parsed.push(await parse(line));
    } catch (error) {
      if (!(error instanceof TxnSyntaxError)) throw error;
      throw new Exit(EXIT.invalidInput, error.message);
    }
  }
}

/** The commands that a transaction may contain, written as on the command line. */
const REQUESTS: Command<Ctl> = {
  use: "",
  short: "",
  flags: {},
  commands: [
    lazy("put", "", async () => put),
    lazy("get", "", async () => ({ ...get, flags: getFlags })),
    lazy("del", "", async () => del),
  ],
};

const STYLE = { ownName: "quordctl", groups: [], rootFlagsShown: false, helpFooter: "" };

async function parseRequest(ctl: Ctl, line: string): Promise<Init<api.RequestOp>> {
  const words = splitArguments(line);
  if (words === undefined) throw new TxnSyntaxError("invalid syntax");
  if (words.length < 2) throw new TxnSyntaxError(`invalid txn compare request: ${line}`);
  const found = await findCommand(REQUESTS, words);
  const command = found?.path[1];
  if (found === undefined || command === undefined) {
    throw new TxnSyntaxError(`invalid txn request: ${line}`);
  }
  const flags = new FlagSet(flagsOf(found.path));
  try {
    flags.parse(found.rest);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const { example: _, ...shown } = command;
    ctl.err(`${usageText([REQUESTS, shown], STYLE)}\n`);
    throw new TxnSyntaxError(`invalid txn request: ${line}`);
  }
  if (flags.values.help === true) throw new TxnSyntaxError(`invalid txn request: ${line}`);
  return requestOf(ctl, command, flags);
}

async function requestOf(
  ctl: Ctl,
  command: Command<Ctl>,
  { args, values }: FlagSet,
): Promise<Init<api.RequestOp>> {
  if (nameOf(command) === "get") return { requestRange: rangeRequest(args, values as GetFlags) };
  if (nameOf(command) === "del") {
    return { requestDeleteRange: await deleteRequest(args, values as never, ctl) };
  }
  // Standard input holds the transaction, so `put` cannot read a value from it.
  return { requestPut: await putRequest(args, values as never, ctl) };
}

// --- Showing the answer ---

function showTxn(ctl: Ctl, answer: api.TxnResponse): void {
  ctl.show({
    ...messageView(api.TxnResponse, answer, {
      simple: (page) => txnLines(page, answer, ctl.flags.hex),
      fields: (lines) => txnFields(lines, answer),
    }),
    json: () => txnJson(answer),
  });
}

function txnLines(page: Page, answer: api.TxnResponse, hex: boolean): void {
  page.line(answer.succeeded ? "SUCCESS" : "FAILURE");
  for (const response of answer.responses) {
    page.line();
    if (response.responseDeleteRange !== undefined) {
      deleteLines(page, response.responseDeleteRange, { hex });
    } else if (response.responsePut !== undefined) putLines(page, response.responsePut, { hex });
    else for (const kv of response.responseRange?.kvs ?? []) keyValueLines(page, kv, { hex });
  }
}

function txnFields(lines: AnswerLines, answer: api.TxnResponse): void {
  lines.header(answer.header);
  lines.add("Succeeded", answer.succeeded);
  for (const response of answer.responses) {
    if (response.responseDeleteRange !== undefined) {
      deleteFields(lines, response.responseDeleteRange);
    } else if (response.responsePut !== undefined) putFields(lines, response.responsePut);
    else if (response.responseRange !== undefined) rangeFields(lines, response.responseRange);
  }
}

/** As in etcd's client, each answer is wrapped in an object with the field `Response`. */
function txnJson(answer: api.Nested<api.TxnResponse>): unknown {
  const { header, succeeded, responses } = answer;
  return {
    header: header === undefined ? undefined : messageJson(api.ResponseHeader, header),
    succeeded: succeeded || undefined,
    responses:
      responses.length === 0
        ? undefined
        : responses.map((response) => ({ Response: responseJson(response) })),
  };
}

function responseJson(response: api.ResponseOp): unknown {
  const { responseRange, responsePut, responseDeleteRange, responseTxn } = response;
  if (responseTxn !== undefined) return { response_txn: txnJson(responseTxn) };
  if (responseRange !== undefined) {
    return { response_range: messageJson(api.RangeResponse, responseRange) };
  }
  if (responsePut !== undefined) {
    return { response_put: messageJson(api.PutResponse, responsePut) };
  }
  if (responseDeleteRange === undefined) return new RawJson("{}");
  return { response_delete_range: messageJson(api.DeleteRangeResponse, responseDeleteRange) };
}
