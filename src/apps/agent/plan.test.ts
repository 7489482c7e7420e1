import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../../test/lib/binaries.ts";
import { Pki } from "../../../test/lib/pki.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { makePipe } from "../../common/files/testkit.ts";
import { passwordOf } from "./cluster-settings.ts";
import { type Plan, readPlan, readPlanAgain } from "./plan.ts";

const dir = freshDir();
const file = join(dir, "agent.yaml");

function planOf(contents: string | Uint8Array): Promise<Plan> {
  writeFileSync(file, contents);
  return readPlan(file);
}

const errorOf = (contents: string | Uint8Array): Promise<string> =>
  planOf(contents).then(
    () => "accepted",
    ({ message }: Error) => message.replaceAll(`${dir}/`, ""),
  );

const settingsOf = async (contents: string | Uint8Array): Promise<unknown[]> =>
  (await planOf(contents)).parts.map(({ settings }) => settings);

const API = "services:\n  - name: api\n    address: 10.0.0.7:80\n";
const withCheck = (check: string): string => `${API}    check: ${check}\n`;

const SAMPLE = `${API}    tags: [v2, no]
    metadata:
      version: 1.10
      zone:\t007 # Zürich
    check: {http: /healthz?deep=1, interval: 1m30s}
`;

test("texts stay as typed, and a check has defaults", async () => {
  const metadata = { version: "1.10", zone: "007" };
  const url = "http://10.0.0.7/healthz?deep=1";
  const rules = { statuses: [[200, 299]], followsRedirects: false };
  const target = { kind: "http", url, headers: {}, tls: undefined, ...rules };
  assert.deepEqual(await settingsOf(SAMPLE), [
    {
      offer: { service: "api", address: "10.0.0.7:80", tags: ["v2", "no"], metadata },
      check: { target, intervalMs: 90_000, timeoutMs: 90_000, failures: 2, passes: 2 },
      ttlSeconds: 10,
    },
  ]);
});

test("a block and quotes may hold no-break spaces anywhere", async () => {
  const text = `${API}    metadata:\n      a: |\n        \u00a0b\n      c: "d\n        e:\u00a0f"`;
  assert.equal(await errorOf(text), "accepted");
});

test("the file means the same however an editor has saved it", async () => {
  const expected = await settingsOf(SAMPLE);
  const windows = `\ufeff${SAMPLE.replaceAll("\n", "\r\n")}`;
  const utf16 = (): Buffer => Buffer.from(windows, "utf16le");
  for (const saved of [windows, utf16(), utf16().swap16(), SAMPLE.replaceAll("\n", "\r")]) {
    assert.deepEqual(await settingsOf(saved), expected);
  }
  assert.match(await errorOf(Buffer.from(SAMPLE, "latin1")), /line 7, .* not in UTF-8/);
  assert.match(await errorOf(Buffer.from(API, "utf16le")), /line 1, .* UTF-16 without a byte/);
});

test("services can share a check by an alias, each for its own address", async () => {
  const second = "  - {name: api, address: '[::1]:81', check: *same}\n";
  const settings = await settingsOf(withCheck("&same {tcp: ':9'}") + second);
  assert.partialDeepStrictEqual(settings, [
    { check: { target: { place: { host: "10.0.0.7", port: 9 } } } },
    { check: { target: { place: { host: "::1", port: 9 } } } },
  ]);
});

test("the proxy has the cluster's endpoints and TLS, and paths begin at the file", async () => {
  const text = "cluster: {endpoints: 'a:1, b:2', tls: }\nproxy: {listen-addr: 'h:3', data-dir: d}";
  const endpoints = ["https://a:1", "https://b:2"];
  assert.partialDeepStrictEqual(await settingsOf(text), [
    { endpoints, "advertise-client-url": "h:3", "data-dir": join(dir, "d") },
  ]);
});

test("the proxy does not lend its callers the name in the agent's certificate", async () => {
  const pki = new Pki();
  pki.issue("ada");
  const cluster = `cluster: {tls: {cert: ${pki.path("ada.crt")}, key: ${pki.path("ada.key")}}}`;
  assert.match(await errorOf(`${cluster}\nproxy:`), /:2: proxy: cert has non empty Common Name/);
  assert.equal(await errorOf(`${cluster}\nproxy: {cert: "", key: ""}`), "accepted");
});

test("the files in the manual and in the Debian package are valid", async () => {
  const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
  const manual = read("docs/reference/agent.md") + read("docs/guides/discovery.md");
  const blocks = Array.from(manual.matchAll(/^```yaml\n(?!scrape)([^`]*)/gm), ([, text]) => text!);
  assert.equal(blocks.length, 2);
  for (const text of [...blocks, read("tools/release/debian/agent.yaml")]) await planOf(text);
});

test("no template replaces the agent's file by way of a link", async () => {
  symlinkSync(file, join(dir, "link"));
  assert.match(await errorOf("templates: [{source: a, target: link}]"), /would replace this file/);
});

test("an origin may have its default port, as --cors has it", async () => {
  const settings = await settingsOf("http: {cors: [https://a.example:443, http://a.example:81]}");
  const cors = ["https://a.example", "http://a.example:81"];
  assert.partialDeepStrictEqual(settings, [{ options: { cors } }]);
});

test("a password file may have a byte order mark and a line end", async () => {
  writeFileSync(join(dir, "secret"), Buffer.from("\ufeff sésame \r\n", "utf16le"));
  const { cluster } = await planOf(`${API}cluster: {user: ada, password-file: secret}`);
  assert.equal(await passwordOf(cluster.user!), " sésame ");
});

test("a password file is refused for its encoding, also if it changes later", async () => {
  const file = `${API}cluster: {user: ada, password-file: secret}`;
  for (const bytes of [Buffer.from("grün\r\n", "latin1"), Buffer.from("green", "utf16le")]) {
    writeFileSync(join(dir, "secret"), "grün");
    const { cluster } = await planOf(file);
    writeFileSync(join(dir, "secret"), bytes);
    await assert.rejects(passwordOf(cluster.user!), /secret: line 1, .* UTF-8/);
    assert.match(await errorOf(file), /secret: line 1, .* UTF-8/);
  }
});

const MISTAKES: readonly (readonly [text: string, error: string])[] = [
  ["", "1: the file has none of the sections"],
  [`${API}service:`, "4: service: unknown key; the keys here are cluster, state-dir,"],
  [`${API}    tag: a`, "4: services[0].tag: unknown key; the keys here are name, address, tags,"],
  [`${API}    name: b`, "4: services[0].name: duplicate key"],
  [`${API}\ttags: a`, "4: YAML is indented with spaces, not with tabs"],
  [
    API.replace("name: ", "name:\u00a0"),
    "2: a no-break space (U+00A0) is used in place of a space",
  ],
  [`${API}    metadata: {a:\u00a0b}`, "4: a no-break space (U+00A0) is used in place of a space"],
  [
    `${API}    metadata:\n      a.b:\u00a0c`,
    "5: a no-break space (U+00A0) is used in place of a space",
  ],
  [`${API}---\n${API}`, "4: the file has more than one document"],
  [API + API.slice(10), "4: services[1]: the service api at 10.0.0.7:80 is a duplicate"],
  ["services:\n  name: api", "1: services: expected a list, found a map"],
  ["services:\n  - name: api", "2: services[0]: the key address is missing"],
  [API.replace("api", "My_Api"), "2: services[0].name: the name of a service has 1 to 63"],
  [API.replace(":80", ""), "3: services[0].address: an address is host:port"],
  [API.replace("10.0.0.7", "0.0.0.0"), "2: services[0]: 0.0.0.0:80 is an address to listen on"],
  [`${API}    metadata: {a: [1]}`, "4: services[0].metadata.a: expected one value, found a list"],
  [withCheck("{}"), "4: services[0].check: a check has exactly one of the keys http, tcp,"],
  [withCheck("{htp: /}"), "4: services[0].check.htp: unknown key"],
  [withCheck("{tcp: true, http: /}"), "4: services[0].check: a check has exactly one"],
  [withCheck("{tcp: true, headers: {}}"), "4: services[0].check.headers: unknown key"],
  [withCheck("{tcp: true, interval: 5}"), "4: services[0].check.interval: expected a duration"],
  [withCheck("{tcp: true, interval: -1s}"), "4: services[0].check.interval: expected at least"],
  [withCheck("{tcp: true, failures: 0}"), "4: services[0].check.failures: expected a whole number"],
  [withCheck("{command: test -f up}"), "4: services[0].check.command: expected a program and"],
  [
    withCheck("{http: /, status: [200, 399-300]}"),
    "4: services[0].check.status: expected statuses",
  ],
  [withCheck("{http: /, status: []}"), "4: services[0].check.status: the list is empty"],
  [withCheck("{http: healthz}"), "4: services[0].check.http: expected a path such as /healthz"],
  [withCheck('{http: /, headers: {A: "1\\nB: 2"}}'), "4: services[0].check.headers.A: a header is"],
  [withCheck("{http: /, tls: {cacert: no.crt}}"), "4: services[0].check.tls: open no.crt: no such"],
  [`${API}cluster: {tls: {certs: /}}`, "4: cluster.tls: / has no root.crt"],
  [`${API}cluster: {tls: {cacert: agent.yaml}}`, "4: cluster.tls.cacert: the file holds no cert"],
  [`${API}cluster: {endpoints: [db]}`, "4: cluster.endpoints: the endpoint db has no port"],
  [`${API}cluster: {user: ada}`, "4: cluster.user: the key password or password-file is missing"],
  [`${API}cluster: {user: a, password-file: no}`, "4: cluster.password-file: open no: no such"],
  [`${API}log-level: loud`, "4: log-level: expected debug or info or warn or error"],
  ["http:\n  listen: [':1', '8500']", '2: http.listen[1]: expected host:port, found "8500"'],
  ["http:\n  listen: unix:agent.yaml", "2: http.listen: agent.yaml exists, and is not a socket"],
  ["http:\n  cors: '*'", "2: http.cors: expected an origin"],
  [
    "http:\n  listen: [::1]:8500",
    "2: a string that begins with [ or a quotation mark needs quotes",
  ],
  [
    withCheck("{command: [cat, {file}]}"),
    "4: services[0].check.command[1]: expected one value, found a map; a string that begins with { needs quotes",
  ],
  [`${API}state-dir: ~/state`, "4: state-dir: only a shell knows ~"],
  [
    "templates:\n  - {source: a, target: agent.yaml}",
    "2: templates[0].target: the target would replace this file",
  ],
  ["templates:\n  - {source: no, target: b}", "2: templates[0]: no: no such file"],
  ["templates:\n  - {source: a, target: b, mode: 999}", "2: templates[0].mode: expected perm"],
  ["proxy:\n  auto-tls: maybe", '2: proxy.auto-tls: expected true or false, found "maybe"'],
  ["proxy:\n  resolver-prefix: a", "1: proxy: invalid resolver-ttl 0"],
];

test("a mistake is named with its line and its key", async () => {
  for (const [text, error] of MISTAKES) {
    const expected = `agent.yaml:${error}`;
    assert.equal((await errorOf(text)).slice(0, expected.length), expected);
  }
});

test("no error quotes a password", async () => {
  const typed = ["*s3cret", "!s3cret", "&s3cret", "|s3cret", "[s3cret]", '"a"s3cret', "a: s3cret"];
  const texts = [
    ...typed.map((password) => `${API}cluster:\n  user: ada\n  password: ${password}\n`),
    `${API}cluster: {endpoints: ["http://ada:s3cret@db:2379"]}`,
    `${API}cluster: {tls: {cert: a, key: "-----BEGIN s3cret"}}`,
    withCheck("{http: 'ftp://ada:s3cret@db/'}"),
    `${API}cluster: {user: ada, password:s3cret}`,
    withCheck("{http: /, headers: {Authorization:Bearer s3cret}}"),
    withCheck("{command: [mysqladmin -ps3cret ping]}"),
  ];
  for (const text of texts) {
    const error = await errorOf(text);
    assert.match(error, /^agent\.yaml:[46]: /);
    assert.doesNotMatch(error, /s3cret/);
  }
});

test("a reload opens no file that the metadata of an instance names", async (t) => {
  const pipe = makePipe();
  t.after(() => closeSync(openSync(pipe, "r+")));
  writeFileSync(file, `${API}    metadata: {log-file: ${pipe}}\n`);
  assert.equal((await readPlanAgain(file, { stateDir: undefined })).parts.length, 1);
});

test("a null is an empty list or map, and is refused where a text is expected", async () => {
  const withValue = (word: string): string => `${API}    tags: ${word}\n    metadata: ${word}\n`;
  for (const word of ["~", "null", "NULL"]) {
    assert.deepEqual(await settingsOf(withValue(word)), await settingsOf(withValue("")));
    const refused = planOf(`${API}    metadata: {b: "${word}", a: ${word}}`);
    await assert.rejects(refused, /:4: services\[0\].metadata.a: a null is no value here/);
  }
});

const copyWith = (more: string): string => `templates:\n  - {key: a, target: out, ${more}}\n`;

test("stages implies a report, and the address of healthy is one of this host", async () => {
  const [settings] = await settingsOf(copyWith("stages: true, healthy: {http: ':8080/health'}"));
  const [{ options, healthySettings }] = settings as [
    {
      options: { report: boolean };
      healthySettings: { target: { url: string }; withinMs: number };
    },
  ];
  assert.deepEqual(
    [options.report, healthySettings.target.url, healthySettings.withinMs],
    [true, "http://127.0.0.1:8080/health", 60_000],
  );
});

test("a mistake in stages or healthy is refused with the way out", async () => {
  for (const [text, error] of [
    [copyWith("stages: true, report: false"), /remove report: false/],
    [
      "templates:\n  - {source: t, target: out, stages: true}",
      /stages needs a key or a prefix to report on: add the prefix/,
    ],
    ["templates:\n  - {source: t, target: out, report: true}", /to report on: add the prefix/],
    [copyWith("healthy: {tcp: ':80'}"), /healthy: needs report: true or stages: true/],
    [copyWith("stages: true, healthy: {http: /health}"), /no port .* as in :8080\/health/],
    [copyWith("stages: true, healthy: {tcp: true}"), /no port .* as in :8080$/],
    [copyWith("stages: true, healthy: {grpc: true}"), /no port/],
    [copyWith("stages: true, healthy: {tcp: ':80', within: 2s}"), /within is too short/],
    [copyWith("stages: [canary, prod]"), /stages: expected true or false, found a list/],
    [`${copyWith("")}stages: true`, /:3: stages: belongs in an entry of templates/],
    [`${copyWith("")}healthy: {tcp: ':80'}`, /:3: healthy: belongs in an entry of templates/],
    [copyWith("stages: true, healthy: 'http://localhost/'"), /healthy: .* such as \{http: /],
    [copyWith("stages: true, healthy: {command: ['grep -q a b']}"), /commas between the words/],
    [withCheck("{tcp: true, within: 5s}"), /within: unknown key/],
  ] as const)
    assert.match(await errorOf(text), error);
});
