/** Random requests from a seed: near misses of valid ones, and some that are damaged on the wire. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { Prng } from "../../common/base/index.ts";
import type { ApiClient } from "../../../test/lib/clients/api-client.ts";

const METHODS = ["GET", "PUT", "DELETE", "HEAD", "POST", "OPTIONS"];
const NUMBERS = [
  "0",
  "1",
  "2",
  "3",
  "60",
  "1000",
  "-1",
  "1e3",
  "0x10",
  "9000000001",
  "9".repeat(30),
  String(Number.MAX_SAFE_INTEGER),
  ..."now 5m+ago 00:00Z 1999-01-01T00:00:00+01:00 0000-00-00".split(" "),
];
const WORDS = [
  ..."a a/ a/b b / // .. . + keep true false any api a:1 [::1]:80 __proto__ constructor".split(" "),
  ..."%00 %ff %2f %25 %0d%0aX-Forged:1 %1b[2J %e2%80%a8 %ed%a0%80 %3cscript%3e %c2%9b".split(" "),
  "",
  ..."5.0.0.. 5.1.2.YQ. 9.0.0..AAA 9999999999999999.0.0..".split(" "),
  "k".repeat(3000),
];
const TAGS = ["*", '"2"', '"3", "4"', 'W/"2"', '""', "2", '"', ",", '"1",'.repeat(100)];
const BODIES = [
  ..."|v|{}|null|[|\ufeff{}|\r\n\r\nevent: x|<html><script>".split("|"),
  '{"tags":["a"],"metadata":{"__proto__":"\\ud800"}}',
  '{"health":"failing","reason":"\\u001b"}',
  '{"__proto__":{},"tags":0}',
  "[".repeat(20_000),
  Uint8Array.of(0xff, 0xfe, 0),
];
/** A method, a path and its parameters. `*` stands for a word. */
const ROUTES = [
  "GET keys/* rev at",
  "PUT keys/* ttl",
  "PUT keys/*/* ttl",
  "DELETE keys/*",
  "GET keys prefix delimiter after limit rev at values",
  "PUT keys key ttl",
  "DELETE keys key prefix",
  "GET watch prefix key since",
  "GET history prefix key since until by limit values previous cursor",
  "GET diff prefix key from to limit values after",
  "GET revision at",
  "GET services",
  "GET services/* health tag",
  "PUT services/api/a:1 ttl",
  "PUT services/*/* ttl",
  "DELETE services/api/*",
  "GET * *",
];
const FIELDS_SENT = new Set(
  (
    "allow cache-control connection content-length content-security-policy content-type date etag " +
    "cross-origin-resource-policy retry-after transfer-encoding www-authenticate " +
    "quord-revision x-accel-buffering x-content-type-options"
  ).split(" "),
);

/** Resolves with how often each status came. `ApiClient` checks each response against OpenAPI. */
export async function fuzz(
  api: ApiClient,
  seed: number,
  count: number,
): Promise<Map<number, number>> {
  const random = new Prng(seed);
  const statuses = new Map<number, number>();
  for (let n = 0; n < count; n++) {
    const request = randomRequest(random);
    const { method, path, headers } = request;
    try {
      const status = await (random.oneIn(10)
        ? sendDamaged(api, request, random)
        : send(api, request));
      assert.ok(status < 500 || status === 501 || status === 505, `status ${status}`);
      statuses.set(status, (statuses.get(status) ?? 0) + 1);
    } catch (cause) {
      const shown = `${method} ${path.slice(0, 300)} ${JSON.stringify(headers)}`;
      throw new Error(`request ${n} of the seed ${seed}: ${shown}`, { cause });
    }
  }
  assert.equal((await api.put("keys/after", "1")).status, 200);
  return statuses;
}

type Request = ReturnType<typeof randomRequest>;

function randomRequest(random: Prng) {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
  const [usual, route, ...names] = pick(ROUTES).split(" ");
  const isNumber = (name: string) =>
    /ttl|^rev|limit|since|at|until|from|^to/.test(name) !== random.oneIn(10);
  const query = names
    .filter(() => random.oneIn(2))
    .map((name) => `${name}=${pick(isNumber(name) ? NUMBERS : WORDS)}`);
  const path = `${route}?${query.join("&")}`.replaceAll("*", () => pick(WORDS));
  const fields = {
    "if-match": pick(TAGS),
    "if-none-match": pick(TAGS),
    "last-event-id": pick([...NUMBERS, "é"]),
    authorization: pick(["Basic YTpi", "Basic /w==", "Bearer a.1", "Bearer é", "x"]),
  };
  const headers = Object.fromEntries(Object.entries(fields).filter(() => random.oneIn(8)));
  return { method: random.oneIn(8) ? pick(METHODS) : usual!, path, headers, body: pick(BODIES) };
}

async function send(api: ApiClient, { method, path, headers, body }: Request): Promise<number> {
  if (method === "GET" && path.startsWith("watch?")) {
    const response = await api.with(headers).open(method, path);
    response.destroy();
    return response.statusCode!;
  }
  const answer = await api.with(headers).ask(method, path, body);
  for (const name of Object.keys(answer.headers)) assert.ok(FIELDS_SENT.has(name), name);
  const isJson = answer.json !== undefined;
  if (isJson) assert.doesNotMatch(answer.text.slice(0, -1), /[\p{Cc}\u2028\u2029]/u);
  return answer.status;
}

/**
 * Sends the request with some bytes changed, and half-closes the connection. Resolves with the
 * status, or with 0 if the server closes without one.
 */
async function sendDamaged(api: ApiClient, { method, path, body }: Request, random: Prng) {
  const head = `${method} /v1/${path} HTTP/1.1\r\nHost: localhost\r\n`;
  const length = `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n`;
  const bytes = Buffer.concat([Buffer.from(head + length), Buffer.from(body)]);
  for (let n = random.below(3); n >= 0; n--) {
    bytes[random.below(head.length + length.length)] = random.oneIn(3) ? 0x25 : random.below(256);
  }
  const [host, port] = api.address.split(":");
  const answer = await text(connect(Number(port), host).end(bytes)).catch(() => "");
  return Number(/^HTTP\/1\.[01] (\d+)/.exec(answer)?.[1] ?? 0);
}
