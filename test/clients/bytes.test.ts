/** Each way into the store, each way out, and each filter keeps a value's bytes or says why not. */
import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { createHash, createHmac } from "node:crypto";
import { after, before, test } from "node:test";
import { parseEnv } from "node:util";
import * as fc from "fast-check";
import { parse as parseYaml } from "yaml";
import { bytesOf, hexDraft, textDraft } from "../../src/apps/console-ui/views/value/draft.ts";
import { liquid } from "../../src/apps/language/liquid/liquid.ts";
import { renderBytes } from "../../src/apps/language/testkit.ts";
import { type Client, connect, watchConfig } from "../../src/client/sdk/index.ts";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { bytesToAnyText } from "../../src/common/base/index.ts";
import { ctlProgram } from "../lib/binaries.ts";
import { PATIENT } from "../lib/clients/fixture.ts";
import { type Member, run, startMember } from "../lib/processes.ts";
import { Caller } from "./console/caller.ts";
import { ConsoleProcess } from "./console/process.ts";

const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");
const REPLACEMENT = Buffer.from("\ufffd");
/** Byte order marks, line ends, a surrogate, a cut character, an emoji and U+FFFD itself. */
const PIECES =
  "\xef\xbb\xbf \xff\xfe \r\n \n \0 \xed\xb2\x80 \xc3 \xf0\x9f\x92\xa9 \xef\xbf\xbd ~ %ff";
const VALUES = fc
  .array(fc.oneof(fc.constantFrom(...PIECES.split(" ")).map(latin1), fc.uint8Array()), {
    maxLength: 4,
  })
  .map((pieces): Buffer => Buffer.concat(pieces));
const EXAMPLES: [Buffer][] = [
  [latin1("\xfe\xed\xfe\xed\0\0\0\x02store\x80\xc3\xff")],
  [latin1("gr\xfcn\n")],
  [Buffer.from("\ufeffgrün\r\n")],
  [Buffer.from("\ufeff💩\r\n😀")],
];

let member: Member;
let client: Client;
let web: ConsoleProcess;
let caller: Caller;

before(async () => {
  member = await startMember("quord");
  client = connect({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  web = await ConsoleProcess.start([`--endpoints=${member.endpoint}`]);
  caller = await Caller.of(await web.link());
});
after(() => Promise.all([client.close(), web.stop(), member.stop()]));

const wordsOf = (line: string): string[] =>
  [`--endpoints=${member.endpoint}`, ...PATIENT].concat(line.split(" "));

async function ctl(line: string, stdin: string | Buffer = ""): Promise<Buffer> {
  const { status, out, err } = await runCtl(wordsOf(line), { stdin });
  if (status !== 0) throw new Error(err);
  return out;
}

async function ask(server: Caller, line: string, body: string | Buffer = ""): Promise<Buffer> {
  const { status, bytes, text } = await server.ask(line, { body });
  if (status >= 300) throw new Error(text);
  return bytes;
}

const v1 = (): Caller => new Caller(`http://${member.endpoint}`);
const stored = async (key = "b/A"): Promise<Uint8Array> => (await client.get(key))!.bytes;
const yamlOf = (value: Buffer): string => `A: !!binary "${value.toString("base64")}"`;
const filtered = (filters: string, a: Buffer): Promise<Buffer> =>
  renderBytes(`{{ keys.a | ${filters} | raw }}`, { a });

/** Reads an export with another parser than quord's. JSON is YAML, too. */
function valueIn(file: Buffer, format: string): Buffer {
  if (format === "env") return Buffer.from(parseEnv(`${file}`)["A"]!);
  const { A: value } = parseYaml(`${file}`);
  const isTyped = typeof value !== "string" && !(value instanceof Uint8Array);
  return Buffer.from(isTyped ? JSON.stringify(value) : value);
}

/** Each stores the value under `b/A`. None may refuse. */
const WAYS_IN: Readonly<Record<string, (value: Buffer) => Promise<unknown>>> = {
  client: (value) => client.put("b/A", value),
  put: (value) => runCtl([...wordsOf("put -- b/A"), bytesToAnyText(value)]),
  import: (value) => ctl("import - --prefix=b/", yamlOf(value)),
  "/v1/": (value) => ask(v1(), "PUT /v1/keys/b/A", value),
  "the console's editor": (value) =>
    ask(caller, "PUT /v1/keys/b/A", Buffer.from(bytesOf(textDraft(value)))),
  "the console's hex editor": (value) =>
    ask(caller, "PUT /v1/keys/b/A", Buffer.from(bytesOf(hexDraft(value)))),
  async "the console's import"(value) {
    const { revision } = await client.put("tick", "");
    await ask(caller, `POST /api/import?prefix=b/&seen=${revision}`, yamlOf(value));
  },
};

type WayOut = readonly [name: string, read: (value: Buffer) => Promise<Uint8Array>, cause?: RegExp];

const NOT_UTF8 = /not (?:in )?UTF-8/;
const FORMATS = [
  ["yaml", /^$/],
  ["json", NOT_UTF8],
  ["env", /not UTF-8|NUL|not read alike/],
] as const;

/** Each gives the value of `b/A` back, or may refuse it with its cause. */
const WAYS_OUT: readonly WayOut[] = [
  ["get", async () => (await ctl("get b/A --print-value-only")).subarray(0, -1)],
  ["/v1/", () => ask(v1(), "GET /v1/keys/b/A")],
  ["a list of /v1/", listed],
  ["watchConfig", configured, NOT_UTF8],
  ...FORMATS.flatMap(([format, cause]): WayOut[] => {
    const file = (): Promise<Buffer> => ctl(`export b/ --format=${format}`);
    const download = (): Promise<Buffer> =>
      ask(caller, `GET /api/export?prefix=b/&format=${format}`).then((json) =>
        Buffer.from(JSON.parse(`${json}`).text),
      );
    const copy = async (): Promise<unknown> => ctl("import - --prefix=c/", await file());
    return [
      [`export as ${format}`, async () => valueIn(await file(), format), cause],
      [`the console's ${format}`, async () => valueIn(await download(), format), cause],
      [`export and import as ${format}`, () => copy().then(() => stored("c/A")), cause],
    ];
  }),
  ...[
    "raw",
    "base64_encode | base64_decode",
    'split: "" | join: ""',
    'prepend: "x" | slice: 1, 99',
    'prepend: "x" | regex_replace: "(?s)^x(.*)", "$1"',
  ].map((filters): WayOut => [filters, (value) => filtered(filters, value)]),
  ...["json | parse_json", "url_encode | url_decode"].map(
    (filters): WayOut => [filters, (value) => filtered(filters, value), NOT_UTF8],
  ),
];

async function listed(): Promise<Buffer> {
  const [{ value, valueBase64 }] = JSON.parse(`${await ask(v1(), "GET /v1/keys?prefix=b/")}`).keys;
  return value === undefined ? Buffer.from(valueBase64, "base64") : Buffer.from(value);
}

async function configured(): Promise<Buffer> {
  const validate = (value: unknown) => ({ value });
  const schema = { "~standard": { version: 1, vendor: "test", validate } } as const;
  await using config = await watchConfig(client, "b/", schema, { values: "text" });
  return Buffer.from((config.value as { A: string }).A);
}

async function variable(): Promise<Buffer> {
  const words = [...wordsOf("run --env=b/ -- sh -c"), 'printf %s "$A" | base64'];
  const { code, stdout, stderr } = await run(ctlProgram("quord"), words);
  if (code !== 0) throw new Error(stderr);
  return Buffer.from(stdout, "base64");
}

/** The ways out that give a copy. All others give a setting. */
const COPIES = /^get$|\/v1\/|^export and import|(?:as|'s) (?:yaml|json)$/;

/** One line of UTF-8 text loses its line end. */
function settingOf(value: Buffer): Buffer {
  const line = isUtf8(value) ? /^((?:\t|\P{Cc})*)\r?\n$/u.exec(`${value}`)?.[1] : undefined;
  return line === undefined ? value : Buffer.from(line);
}

async function checkWayOut([name, read, cause = /^$/]: WayOut, value: Buffer): Promise<void> {
  const wanted = COPIES.test(name) ? value : settingOf(value);
  await read(value).then(
    (bytes) => assert.deepEqual(Buffer.from(bytes), wanted, name),
    ({ message }: Error) => {
      assert.match(message, cause, `${name}: ${message}`);
      if (isUtf8(value)) assert.doesNotMatch(message, NOT_UTF8, name);
    },
  );
}

/**
 * Covers all filters, also those that a new version of Liquid brings. A lossy one shows itself by
 * a U+FFFD that the value lacked. An encoding or a hash would hide that, so each has an oracle.
 */
async function checkFilters(value: Buffer): Promise<void> {
  const setting = settingOf(value);
  for (const [filter, wanted] of [
    ["base64_encode", setting.toString("base64")],
    ["sha256", createHash("sha256").update(setting).digest("hex")],
    ["hmac_sha256: keys.a", createHmac("sha256", setting).update(setting).digest("hex")],
  ] as const)
    assert.equal(`${await filtered(filter, value)}`, wanted, filter);
  if (value.includes(REPLACEMENT)) return;
  for (const name of Object.keys(liquid.filters)) {
    for (const filter of [name, `${name}: "1"`, `${name}: "1", keys.a`]) {
      await filtered(filter, value).then(
        (file) => assert.ok(!file.includes(REPLACEMENT), filter),
        ({ message }: Error) => assert.match(message, /^t:1:\d+: (?!URI malformed)/, filter),
      );
    }
  }
}

test("any bytes pass unchanged, or are refused with the cause", async () => {
  const property = fc.property(VALUES, async (value) => {
    for (const [name, write] of Object.entries(WAYS_IN)) {
      await client.delete("b/A");
      await write(value);
      assert.deepEqual(Buffer.from(await stored()), value, name);
    }
    for (const way of WAYS_OUT) await checkWayOut(way, value);
    await checkWayOut(["run", variable, /not UTF-8|NUL/], value);
    await checkFilters(value);
  });
  await fc.assert(property, { numRuns: 7, examples: EXAMPLES, endOnFailure: true });
});
