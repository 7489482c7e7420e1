import {
  argBytes,
  boolFlag,
  EXIT,
  Exit,
  type FlagValues,
  GoTextError,
  type Page,
  parseDurationMs,
  parseInt64,
  stringFlag,
} from "../../../common/command-line/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import type { Client, Deadline } from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, callOrExit, commandDeadline, define } from "../define.ts";
import { overLimit, RAISE_LIMIT, readInput } from "../input.ts";
import type { AnswerLines } from "../printers/fields.ts";
import { keyValueLines, type KeyValueStyle } from "../printers/simple.ts";
import { messageView } from "../printers/view.ts";
import { putMistake } from "./put-mistakes.ts";

export const putFlags = {
  lease: stringFlag("delete the key when the lease with this ID ends", "0"),
  "prev-kv": boolFlag("also print the key and the value that was there before"),
  "ignore-value": boolFlag("keep the value, and change only the lease"),
  "ignore-lease": boolFlag("keep the lease, and change only the value"),
  force: boolFlag("store a value that is no settings file in a key such as app.yaml"),
} as const;

export const put = define({
  use: "put [options] <key> <value> (<value> can also be given from stdin)",
  long: `
Without <value>, the command reads the value from standard input. Write --
before a key or a value that begins with a dash.

A key that is named like a settings file, such as app.yaml, does not take a
value that is clearly none, such as a file's name or an HTML page.

With --ttl, the key gets a new lease of its own, and is deleted when that ends.`,
  example: `
quordctl put greeting hello
quordctl put maintenance on --ttl 10m
date | quordctl put started`,
  flags: {
    ...putFlags,
    ttl: stringFlag("delete the key after this time: seconds, or a duration such as 5m"),
  },
  run: async ({ args, context: ctl }, flags) => {
    const ttlSeconds = ctl.given("ttl") ? ttlOf(flags) : undefined;
    const request = await putRequest(args, flags, ctl, () => pipedValue(ctl));
    const deadline = await commandDeadline(ctl);
    const { kv } = await import("../../../client/core/index.ts");
    const client = await ctl.connect();
    const answer =
      ttlSeconds === undefined
        ? await callOrExit(client, kv.put, request, { deadline })
        : await putWithTtl(client, request, ttlSeconds, deadline);
    ctl.show(
      messageView(api.PutResponse, answer, {
        simple: (page) => putLines(page, answer, { hex: ctl.flags.hex }),
        fields: (lines) => putFields(lines, answer),
      }),
    );
  },
});

/** Puts a key on a new lease, and revokes the lease if the put is refused. Throws `Exit`. */
async function putWithTtl(
  client: Client,
  request: Init<api.PutRequest>,
  ttlSeconds: number,
  deadline: Deadline,
): Promise<api.PutResponse> {
  const { kv, lease, StatusError, wasRejected } = await import("../../../client/core/index.ts");
  const { ID } = await callOrExit(client, lease.grant, { TTL: ttlSeconds }, { deadline });
  let isRefused = false;
  const describe = (reason: string, error: Error): string => {
    // After other failures the put may be applied, and a revocation would delete the key.
    isRefused = error instanceof StatusError && wasRejected(error);
    return reason;
  };
  try {
    return await callOrExit(client, kv.put, { ...request, lease: ID }, { deadline, describe });
  } finally {
    // If the revocation fails too, the empty lease expires by itself.
    if (isRefused) await client.call(lease.revoke, { ID }, { deadline }).catch(() => undefined);
  }
}

/** The seconds of `--ttl`. Throws `Exit`. */
function ttlOf(flags: FlagValues<typeof putFlags> & { readonly ttl: string }): number {
  if (leaseOf(flags.lease) !== 0n || flags["ignore-lease"]) {
    badArgs("--ttl makes a new lease, so it cannot be used with --lease or --ignore-lease");
  }
  try {
    const seconds = /^\d+$/.test(flags.ttl) ? Number(flags.ttl) : parseDurationMs(flags.ttl) / 1000;
    if (Number.isSafeInteger(seconds) && seconds > 0) return seconds;
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
  }
  return badArgs("--ttl must be whole seconds above 0, such as 30, 90s, 5m or 24h");
}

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

/**
 * `readValue` gives the value if the arguments have none. Throws `Exit`, also for a value that the
 * user cannot have meant.
 */
export async function putRequest(
  args: readonly string[],
  flags: FlagValues<typeof putFlags>,
  { isEtcdctl }: Pick<Ctl, "isEtcdctl">,
  readValue: () => Promise<Uint8Array> = () => badArgs(USAGE),
): Promise<Init<api.PutRequest>> {
  if (args.length === 0) badArgs(USAGE);
  const ignoreValue = flags["ignore-value"];
  if (ignoreValue && args.length > 1) {
    badArgs("put command needs only 1 argument when 'ignore-value' is set");
  }
  const value = ignoreValue ? new Uint8Array(0) : await valueOf(args, readValue);
  const mistake = isEtcdctl || ignoreValue ? undefined : putMistake(args, value, flags);
  if (mistake !== undefined) throw mistake;
  return {
    key: argBytes(args[0]!),
    value,
    lease: leaseOf(flags.lease),
    prevKv: flags["prev-kv"],
    ignoreValue,
    ignoreLease: flags["ignore-lease"],
  };
}

async function valueOf(
  args: readonly string[],
  readValue: () => Promise<Uint8Array>,
): Promise<Uint8Array> {
  return args.length > 1 ? argBytes(args[1]!) : readValue();
}

/** Up to this size, a value that is too large gets etcdctl's error, which names its whole size. */
const READ_BYTES_MIN = 16_000_000;

/** A value that is too large gets the status 1, as it does from etcdctl. */
async function pipedValue({ io, sendBytesMax }: Ctl): Promise<Uint8Array> {
  const value = await readInput(io, "-", Math.max(sendBytesMax, READ_BYTES_MIN));
  if (value === undefined) {
    const problem = overLimit("standard input", sendBytesMax);
    throw new Exit(EXIT.error, `nothing was stored: ${problem}. ${RAISE_LIMIT}`);
  }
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
