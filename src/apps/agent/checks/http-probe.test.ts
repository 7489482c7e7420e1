import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { constants, createSecureServer } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Server } from "node:net";
import { test, type TestContext } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { Pki } from "../../../../test/lib/pki.ts";
import { run as runProgram } from "../../../../test/lib/processes.ts";
import { findProgram } from "../../../../test/lib/system-programs.ts";
import { Setting } from "../setting.ts";
import { HeadReader } from "./http-head.ts";
import { probeOf } from "./probes.ts";
import { readCheck } from "./read-check.ts";

function run(check: string, port: number): Promise<string> {
  const setting = Setting.parse("agent.yaml", Buffer.from(`{${check}}`));
  const probe = probeOf(readCheck(setting, { host: "127.0.0.1", port }).target);
  return probe(AbortSignal.timeout(60_000)).then(
    () => "passes",
    ({ message }: Error) => message,
  );
}

async function listen(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  return (server.address() as AddressInfo).port;
}

const OK = "HTTP/1.1 200 OK\r\n";
const withField = (field: string): string => `${OK}${field}\r\n\r\nok`;

/** Responses that curl or Go accepts. */
const TAKEN = [
  "HTTP/1.1 200 OK\nContent-Type: text/plain\n\nok\n",
  "HTTP/1.0 200 OK\r\nA: b\n\r\n",
  ...[
    "HTTP/1.1 200",
    "HTTP/1.1 200 ",
    "HTTP/1.1  200  OK",
    "HTTP/1.1 200 Gr\xfc\xdfe",
    "HTTP/1.1 299 x",
    "HTTP/2 200",
    "HTTP/2.0 200 OK",
    "HTTP/1.2 200 OK",
  ].map((line) => `${line}\r\n\r\n`),
  OK,
  `${OK}A: b\r\n`,
  `${OK}A: b\r\n\r\r\nok\n`,
  `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\nLink: </a>\n\n${OK}\r\n`,
  `${OK}Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n2\r\nok\r\n0\r\n\r\n`,
  "HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\nok",
  ...[
    "Content-Length: 2\r\nContent-Length: 2",
    "Content-Length: 2, 2",
    "Content-Length: 1",
    "Content-Length: 9",
    "Content-Length : 2",
    "Transfer-Encoding: identity",
    "A: b\r\n  folded",
    "A b: c",
    "A: \x01\x7f\xff",
    "A:",
    ": b",
    `A: ${"a".repeat(90_000)}`,
    Array(3_000).fill("Set-Cookie: a=b").join("\r\n"),
  ].map(withField),
];

/** Responses that curl and Go both refuse. */
const REFUSED = [
  ["", /^EOF$/],
  ["ok", /^the answer is not HTTP: "ok"$/],
  ["SSH-2.0-x\r\n", /not HTTP: "SSH-2.0-x"/],
  ["HTTP/1.1 OK\r\n\r\n", /not HTTP/],
  ["HTTP/1.1 2000 OK\r\n\r\n", /not HTTP/],
  ["HTTP/1.1 100 Continue\r\n\r\n", /^EOF$/],
  ["HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 No\n\n", /status 503/],
  [`HTTP/1.1 500 No\r\n\r\n${OK}\r\n`, /status 500/],
  [withField("no colon"), /malformed header/],
  [withField("A: \0"), /malformed header/],
  [withField("Content-Length: -1"), /malformed header/],
  [withField("Content-Length: two"), /malformed header/],
] as const;

/** Serves `answers`. A request's path is the index of its answer in the list. */
function serve(t: TestContext, answers: readonly string[]): Promise<number> {
  const server = createTcpServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", (request) =>
      socket.end(answers[Number(/\d+/.exec(`${request}`))]!, "latin1"),
    );
  });
  return listen(t, server);
}

test("odd answers pass as in curl and Go, also when they arrive byte by byte", async (t) => {
  const port = await serve(t, TAKEN);
  for (const [at, answer] of TAKEN.entries()) {
    assert.equal(await run(`http: /${at}`, port), "passes", answer.slice(0, 80));
    const reader = new HeadReader();
    for (const byte of answer.slice(0, 2_000)) if (reader.read(byte)) break;
    assert.match(`${reader.end().status}`, /^2/, answer.slice(0, 80));
  }
});

test("what is no answer fails with its cause, as do endless headers", async (t) => {
  const endless = [OK + "A: b\r\n".repeat(200_000), /more than 1 MiB of headers/] as const;
  const all = [...REFUSED, endless];
  const port = await serve(
    t,
    all.map(([answer]) => answer),
  );
  for (const [at, [, reason]] of all.entries())
    assert.match(await run(`http: /${at}`, port), reason);
});

const curl = findProgram("curl");
test("a check passes wherever curl gets 2xx", { skip: !curl && "curl is missing" }, async (t) => {
  const all = [...TAKEN, ...REFUSED.map(([answer]) => answer)];
  const port = await serve(t, all);
  let taken = 0;
  for (const at of all.keys()) {
    const flags = ["-qs", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"];
    const { code, stdout } = await runProgram(curl!, [...flags, `127.0.0.1:${port}/${at}`]);
    if (code !== 0 || stdout[0] !== "2") continue;
    taken++;
    assert.equal(await run(`http: /${at}`, port), "passes", all[at]!.slice(0, 80));
  }
  assert.ok(taken > TAKEN.length / 2);
});

/** Answers with the status in the path. The query gives the target of a redirect. */
const byPath: RequestListener = ({ url = "" }, response) => {
  const location = decodeURIComponent(url.slice(5)) || url;
  response.writeHead(Number(url.slice(1, 4)), { location }).end();
};

test("status says which statuses are healthy", async (t) => {
  const port = await listen(t, createServer(byPath));
  for (const [status, passing, failing] of [
    ["401", 401, 200],
    ["[2xx, 429]", 429, 430],
    ['"200-399, 503"', 302, 400],
  ]) {
    assert.equal(await run(`http: /${passing}, status: ${status}`, port), "passes");
    assert.match(await run(`http: /${failing}, status: ${status}`, port), /: status \d+$/);
  }
});

test("redirects are followed on request, and only on the instance's host", async (t) => {
  const [port, other] = [
    await listen(t, createServer(byPath)),
    await listen(t, createServer(byPath)),
  ];
  for (const [path, result] of Object.entries({
    "/301?/308?200": "passes",
    [`/302?http://127.0.0.1:${other}/200`]: "passes",
    "/302?http://shop/200": "passes",
    "/307?/503?secret": "GET /503: status 503",
    "/302": "GET /302: status 302 to /302; stopped after 10 redirects",
    "/302?//a:secret@127.0.0.2/200":
      "GET /302: status 302 to http://127.0.0.2/200; a check does not follow to another host",
    [`/302?//127.0.0.2/${"a".repeat(5_000)}`]: `GET /302: status 302 to http://127.0.0.2/${"a".repeat(83)}...; a check does not follow to another host`,
    "/302?mailto:a": "GET /302: status 302",
  })) {
    const check = `http: "${path}", follow-redirects: true, headers: {host: shop}`;
    assert.equal(await run(check, port), result);
  }
});

test("a URL may have a user, another port, no scheme, and any characters", async (t) => {
  let seen = "";
  const server = createServer(({ url, headers }, response) => {
    seen = `${url} ${atob(headers.authorization?.slice(6) ?? "")}`.trim();
    response.end();
  });
  const port = await listen(t, server);
  for (const [url, expected] of Object.entries({
    [`:${port}/a`]: "/a",
    [`http://:${port}`]: "/",
    [`127.0.0.1:${port}?a=$1`]: "/?a=$1",
    [`HTTP://ada:p%40ss%@127.0.0.1:${port}//a%2Fb#c`]: "//a%2Fb ada:p@ss%",
    [`:${port}/a b/ü?x=[1]|%`]: "/a%20b/%C3%BC?x=[1]|%",
  })) {
    assert.deepEqual([await run(`http: "${url}"`, 1), seen], ["passes", expected]);
  }
});

test("a service that speaks only HTTP/2 over TLS passes", async (t) => {
  const pki = new Pki();
  pki.issue("service");
  const server = createSecureServer({
    cert: pki.read("service.crt"),
    key: pki.read("service.key"),
  });
  server.on("request", byPath);
  const port = await listen(t, server);
  const more = "tls: {insecure-skip-tls-verify: true}, follow-redirects: true";
  assert.equal(await run(`http: "/302?/200", ${more}`, port), "passes");
  assert.equal(await run(`http: /503, ${more}`, port), "GET /503: status 503");
  assert.match(await run(`http: "/302?http://127.0.0.1/200", ${more}`, port), /not leave TLS/);
});

test("a service that chooses HTTP/2 and then fails in it is asked in HTTP/1.1", async (t) => {
  const pki = new Pki();
  pki.issue("service");
  const files = { cert: pki.read("service.crt"), key: pki.read("service.key") };
  const demanding = createSecureServer({ ...files, allowHTTP1: true }, (request, response) => {
    if (request.httpVersion === "1.1") response.end();
    else request.stream.close(constants.NGHTTP2_HTTP_1_1_REQUIRED);
  });
  // A proxy that ends TLS may offer more than the service behind it speaks.
  const proxy = createTlsServer({ ...files, ALPNProtocols: ["h2", "http/1.1"] }, (socket) => {
    socket.on("error", () => {}).once("data", () => socket.end(`${OK}\r\n`));
  });
  const broken = createSecureServer(files, ({ stream }) =>
    stream.close(constants.NGHTTP2_INTERNAL_ERROR),
  );
  const check = "http: /, tls: {insecure-skip-tls-verify: true}";
  assert.equal(await run(check, await listen(t, demanding)), "passes");
  assert.equal(await run(check, await listen(t, proxy)), "passes");
  assert.match(await run(check, await listen(t, broken)), /INTERNAL_ERROR/);
});
