import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse as parseYaml } from "yaml";
import { readKeyFile } from "../../wire/key-files/testkit.ts";
import { FILTERS } from "./liquid/filters.ts";
import { dictionary } from "./liquid/values.ts";
import { instance, render } from "./testkit.ts";

const KEYS = {
  "db/host": "h",
  "db/pool.size": "4",
  "a.b/c": "d",
  "log/file": "f",
  tls: "false",
  hosts: '["10.0.0.11","b"]',
  none: "[]",
  broken: '{"a":',
  document: "a: 1\n",
  app: '{"id":12345678901234567890,"v":1.10,"n":2592000,"on":false,"list":[{"w":10},{"w":9}]}',
  nulls: '{"db":null,"list":[null]}',
  password: "a$$b$&$1",
  one: "1",
  nine: "9",
  ten: "10",
  time: "30s",
  yes: "True",
  word: "auto",
  nothing: "",
};
const API = [
  instance("a:80", { tags: ["x", "y"], metadata: { weight: "10", backup: "true" } }),
  instance("b:81", { tags: ["y"], metadata: { weight: "9" } }),
];

/** Maps each source to its output or its error. A source without braces is one expression. */
function claim(name: string, cases: Readonly<Record<string, string | RegExp>>): void {
  test(name, async () => {
    for (const [source, wanted] of Object.entries(cases)) {
      const file = render(/\{[%{]/.test(source) ? source : `{{ ${source} }}`, KEYS, API);
      if (typeof wanted === "string") assert.equal(await file.catch(String), wanted, source);
      else await assert.rejects(file, wanted, source);
    }
  });
}

claim("a dotted name finds a key in a folder, a key with dots, and a field of JSON", {
  'keys.db.host | default: "localhost"': "h",
  'keys.db.port | default: "5432"': "5432",
  '{{ keys["/db/host"] }} {{ keys | under: "/db/" | size }}': "h 2",
  "keys.db.pool.size": "4",
  "keys.a.b.c": "d",
  "keys.app.list[1].w": "9",
  "keys.db | json": '{"host":"h","pool.size":"4"}',
  '{% assign n = "host" %}{% if keys.db %}{{ keys.db[n] }}{% endif %}': "h",
  '{% assign db = keys.db | default: "" %}{{ db.host }}': "h",
  'keys.log | default: "info"': "info",
  '{{ keys.log | default: "" }}{{ keys.log | default: "" | json }}': '""',
  'keys.log | default: "" | size': "1",
  'keys.tls.cert | default: "none"': "none",
  "keys.broken.a | default: 1": /keys.broken is text, and not a list or a map of JSON/,
  "keys.document.a | default: 2": /keys.document is text/,
});

claim("after an empty default, a folder is empty text unless it is read as a map", {
  'keys.log | default: "" | split: "," | size': "0",
  'keys.log | default: "" | upcase | append: "x"': "x",
  '{{ keys.log | default: "" | slice: 0, 7 }}{{ keys.log | default: "" | join }}': "",
  '"a" | append: (keys.log | default: "")': "a",
  '{% assign it = keys.log | default: "" %}{{ it }}{% if it != blank %}on{% endif %}': "",
  '{% assign it = keys.log | default: "" %}{% if it != "" %}{{ it.file }}{% endif %}': "f",
  '{% for it in keys.db | default: "" | reverse %}{{ it[1] }}{% endfor %}': "4h",
  '{% assign it = keys.log | default: "" %}{% assign all = it | split: "," %}{{ all.size }}': "0",
  '{% assign it = keys.log | default: "" %}{{ it | size }}{{ keys.none | push: it | json }}':
    '1[""]',
  '{% assign it = keys.log | default: "" %}{% if it.size == 0 %}{{ it.size }}{% endif %}': "0",
  '(keys.log | default: "") contains "file"': "true",
});

claim("a condition asks for a key, and for a folder only if the template reads it as a map", {
  '{% assign n = "log" %}{% if keys[n] %}{{ keys[n] | json }}{% else %}off{% endif %}': "off",
  '{% assign n = "log" %}{% if keys[n] %}{{ keys[n].file }}{% endif %}': "f",
  "{% if keys.log %}{{ keys.log }}{% elsif keys.log != nil %}on{% else %}off{% endif %}": "off",
  "{% case keys.log %}{% when nil %}off{% endcase %}": "off",
  "{% if keys.log %}{% assign log = keys.log %}{{ log.file }}{% endif %}": "f",
  '{% if keys.log %}{% assign all = keys.log | split: "," %}{{ all[0] }}{% endif %}': "",
  "{% assign all = keys | lsdir %}{% if all.log %}on{% endif %}": "on",
  "{% if (keys.log | size) > 0 %}on{% endif %}": "on",
  '{% if keys.log %}{{ keys["log/file"] }}{% else %}off{% endif %}': "off",
  '{% unless keys.ten and keys["log"] -%}off{% endunless %}': "off",
  '{% assign all = keys | under: "" %}{% if all.log %}on{% endif %}': "",
  "{% if keys.log %}{{ keys.log.file }}{% endif %}": "f",
  "{% if keys.log %}{% for pair in keys.log %}{{ pair[1] }}{% endfor %}{% endif %}": "f",
  '{% if keys.log contains "file" %}on{% endif %}': "on",
});

test("a condition takes `.size` for the length of a text that has no such field or key", async () => {
  const values = { a: '{"b":1}', c: "abc", "c/d": "1", e: '{"size":2}' };
  const source = "{% if keys.a.size == 7 and keys.c.size == 3 and keys.e.size == 2 %}on{% endif %}";
  assert.equal(await render(`${source} {{ keys.a.size | default: 9 }}`, values), "on 9");
});

claim("numbers that keep their digits are compared by them", {
  '"[1.0,2,1.0,2]" | uniq | json': "[1.0,2]",
  '{{ "12345678901234567891" > keys.app.id }} {{ keys.app.id < "9999999999999999" }}': "true false",
});

test("a long id of JSON that JavaScript prints unchanged differs from its neighbor", async () => {
  const source = "{{ keys.ids[0] == keys.ids[1] }} {{ keys.ids[0] < keys.ids[1] }}";
  const ids = "[1234567890123456800,1234567890123456801]";
  assert.equal(await render(source, { ids }), "false true");
});

claim("a loop does not ignore a limit that follows its filters", {
  "{% for i in (1..3) | sort, limit: 2 %}{{ i }}{% endfor %}": /filters in parentheses/,
  "{% for i in (1..3) | slice: 0, 3, offset: 1 %}{{ i }}{% endfor %}": /filters in parentheses/,
});

claim("long numbers are sorted, and broken JSON is no empty list", {
  '"12345678901234567891,12345678901234567890" | split: "," | sort | first': "12345678901234567890",
  'keys.broken | where: "a", 1 | size': /not valid JSON/,
});

claim("a loop takes a stored limit, and the next one goes on from there", {
  "{% for i in (1..3) limit: keys.one %}{% endfor %}{% for i in (1..3) offset: continue %}{{ i }}{% endfor %}":
    "23",
});

claim("dots in a comment are no range", {
  "{% # more to come... %}{% liquid\n# see ../a\necho 1 %}": "1",
});

claim("stored JSON is a list or a map wherever one is needed, and keeps its numbers", {
  "{% for host in keys.hosts %}{{ host }};{% endfor %}": "10.0.0.11;b;",
  "{% for host in keys.hosts | reverse %}{{ host }};{% endfor %}": "b;10.0.0.11;",
  "{% for host in keys.none %}{% else %}none{% endfor %}": "none",
  "{% for host in keys.broken %}{% endfor %}": /not valid JSON/,
  "{% for host in keys.hosts limit: 1 | reverse %}{% endfor %}": /in parentheses/,
  "{{ keys.hosts.size }} {{ keys.hosts | size }} {{ keys.hosts | last }}": "2 2 b",
  'keys.hosts | concat: keys.hosts | slice: 1, 2 | join: " "': "b 10.0.0.11",
  '{{ keys.hosts contains "10.0.0.1" }} {{ keys.hosts contains "b" }}': "false true",
  '{{ keys.none == empty }} {{ keys contains "ten" }}': "true true",
  [`{{ keys.hosts contains '"b"' }} {{ keys.hosts contains '"c"' }}`]: "true false",
  [`{{ '[{"role":"master"}]' contains "master" }} {{ keys.app contains '"on":f' }}`]: "true true",
  "{{ keys.app.id }} {{ keys.app.v | json }} {{ keys.app.n }}": "12345678901234567890 1.10 2592000",
  'keys.hosts | join: ", "': "10.0.0.11, b",
  "keys.app.on | default: true": "false",
  '{% assign first = false %}{{ first | default: "none" }}': "none",
  "{% assign on = false %}{{ on | default: true, allow_false: true }}": "false",
  "keys.app | parse_json | json": KEYS.app,
  "keys.none | json": '"[]"',
  "keys.app.list[0] | json: keys.one": '{\n "w": 10\n}',
  'keys.app.list[0] | json: "\\t"': '{\n\t"w": 10\n}',
  "keys.app.list | json: keys.word": /not a number/,
  "keys.broken | parse_json": /: the value is not JSON$/,
});

test("a loop does not parse the JSON around its list again", { timeout: 120_000 }, async () => {
  // Parsing the document again in each pass would take far longer than the timeout.
  const hosts = Array.from({ length: 50_000 }, (_, i) => `h${i}`);
  const app = JSON.stringify({ port: 1, hosts });
  const loop = "{% for host in keys.app.hosts %}{{ keys.app.port }}{% endfor %}";
  assert.equal(await render(loop, { app }), "1".repeat(hosts.length));
});

claim("a null of JSON is a missing value, and not empty text", {
  'keys.nulls.db.host | prepend: "http://"': /undefined variable: keys.nulls.db$/,
  '"a" | append: keys.nulls.db': /undefined variable/,
  "{% for it in keys.nulls.list %}{{ it | upcase }}{% endfor %}": /undefined variable/,
  "{% if keys.nulls.db %}a{% endif %}{{ keys.nulls.db.host | default: 1 }}": "1",
  "keys.nulls.list | json": "[null]",
});

claim("text is compared as the number or the boolean that it spells, or not at all", {
  "{{ keys.one == 1 }} {{ 1 != keys.one }} {{ keys.word == 1 }}": "true false false",
  "{{ keys.yes == true }} {{ keys.tls == false }} {{ keys.one == true }}": "true true true",
  '{{ keys.one == "1.0" }} {{ keys.nothing == 0 }} {{ keys.nothing == false }}':
    "false false false",
  '{{ keys.ten > keys.nine }} {{ keys.ten <= 9 }} {{ "a" < keys.word }}': "true false true",
  "{% if keys.no and keys.no > 1 or keys.no == true %}{% else %}no{% endif %}": "no",
  "{% case keys.one %}{% when 0, 1 %}a{% else %}b{% endcase %}": "a",
  "{% case keys.tls %}{% when true %}a{% when false %}b{% endcase %}": "b",
  '{{ "1,2" | split: "," | has_exp: "it", "it == 2" }} {{ ("1,2" | split: ",") contains 2 }}':
    "true true",
  'services.api | where: "port", "81" | map: "host" | join': "b",
  'services.api | where: "metadata.backup", true | map: "host" | join': "a",
  'services.api | reject: "metadata.weight", 10 | map: "host" | join': "b",
  'services.api | sort: "metadata.weight" | map: "host" | join': "b a",
  [`'[{"w":"10"},{},{"w":"9"}]' | sort: "w" | json`]: '[{"w":"9"},{"w":"10"},{}]',
  'services.api | where: "zone", "a" | size': /no item has the field zone/,
  '{{ keys.word == false }} {{ "10.0.0.1" == 1 }} {{ keys.tls == 8 }}': "false false false",
  "keys.time > 5": /not a number/,
  'keys.time > "5m"': /not a number/,
});

test("no filter and no loop takes text that is not a number for 0", async () => {
  const binary = "plus minus times divided_by modulo at_most round slice truncate".split(" ");
  const sources = [
    ...binary.map((filter) => `{{ 1 | ${filter}: keys.x }}`),
    ...binary.slice(0, -2).map((filter) => `{{ keys.x | ${filter}: 1 }}`),
    ...["abs", "ceil", "floor", "to_integer", "sum"].map((filter) => `{{ keys.x | ${filter} }}`),
    ...["(1..keys.x)", "(keys.x..3)", "(1..3) limit: keys.x", "(1..3) offset: keys.x"].map(
      (list) => `{% for i in ${list} %}{% endfor %}`,
    ),
    "{% if (1..keys.x) contains 2 %}{% endif %}",
    '{{ keys | has_exp: "it", "(keys.x..3) contains 2" }}',
    "{% assign all = (1..keys.x) %}{{ 1 | truncatewords: 1 }}",
  ];
  for (const source of sources) {
    await render(source, { x: "2" });
    for (const x of ["30s", "", "1,5"])
      await assert.rejects(render(source, { x }), /not a number/, source);
  }
});

claim("arithmetic gives the exact result, or an error", {
  "keys.time | seconds | times: 1000": "30000",
  '{{ "1h30m" | seconds }} {{ keys.ten | seconds }} {{ 1.1 | times: 100 }}': "5400 10 110",
  '{{ 7 | divided_by: 2 }} {{ 7 | divided_by: 2, true }} {{ "abcdef" | slice: keys.one, "2" }}':
    "3.5 3 bc",
  'keys.app.list | sum: "w"': "19",
  "keys.word | seconds": /not a duration/,
  "1 | divided_by: 0": /division by 0/,
  "keys.app.id | plus: 1": /above 2\^53/,
  "keys.app.id | modulo: 7": /above 2\^53/,
  "keys.app.id | minus: 1": /above 2\^53/,
});

claim("maps have names, values, keys at their top, and folders", {
  "keys | lsdir | names | join": "a.b db log",
  'keys | under: "a." | ls | size': "0",
  "keys.db | ls | values | join": "h 4",
  'keys | under: "a." | explode | json': '{"b":{"c":"d"}}',
  "{% for it in keys | lsdir %}{{ it[1].host | default: it[0] }} {% endfor %}": "a.b h log ",
  "keys.db | join": /is not text/,
});

test("a folder's marker is no key, and explode refuses a key that is also a folder", async () => {
  const marked = { "a/": "", "a/b": "1", "ab/c": "2" };
  assert.equal(await render("{{ keys.a | ls | json }}", marked), '{"b":"1"}');
  await assert.rejects(render("{{ keys | explode }}", { a: "1", ...marked }), /a is both a key/);
});

test("explode passes over markers of all kinds", async () => {
  const keys = { "": "", a: "", "a/": "", "a/b": "", "a/b/c": "1", "a/e": "" };
  const inner = '{"b":{"c":"1"},"e":""}';
  assert.equal(await render("{{ keys | explode | json }}", keys), `{"a":${inner}}`);
  assert.equal(await render('{{ keys | under: "a/" | explode | json }}', keys), inner);
});

test("loops keep keys that look like markers, since a set of paths has such keys", async () => {
  const source = "{% for it in keys.open %}/{{ it[0] }} {% endfor %}{{ keys | size }}";
  assert.equal(await render(source, { "open/api/": "", "open/ping": "" }), "/api/ /ping 2");
});

test("a setting that looks like a marker is empty text", async () => {
  const source = "{{ keys.proxy | size }}{% for it in keys.proxy %}!{% endfor %}";
  assert.equal(await render(source, { proxy: "", "proxy/port": "1" }), "0");
});

test("typed gives imported values their types back, and changes no digits", async () => {
  const settings = {
    db: { port: 5432, ratio: -0.25, tls: false, proxy: null, options: {} },
    hosts: ["a", "80", 80, { on: true }],
    texts: {
      version: "1.10",
      zip: "007",
      id: "12345678901234567890",
      hash: "1e3",
      no: "no",
      empty: "",
      open: "[a",
    },
  };
  const entries = readKeyFile(Buffer.from(JSON.stringify(settings)));
  const keys = Object.fromEntries(entries.map(({ name, value }) => [`${name}`, `${value}`]));
  assert.deepEqual(JSON.parse(await render("{{ keys | explode | typed | json }}", keys)), settings);
  assert.deepEqual(
    parseYaml(await render("{{ keys | explode | typed | yaml: 2 }}", keys)),
    settings,
  );
});

claim("typed takes one value or a list, and quotes nothing", {
  "{{ keys.ten | typed | yaml }} {{ keys.tls | typed | json }} {{ keys.ten | json }}":
    '10 false "10"',
  "keys.app | typed | json": KEYS.app,
  '"1,a" | split: "," | typed | json': '[1,"a"]',
  "keys.password | typed": /the value contains "\$"/,
});

claim("instances and services are chosen by tag", {
  'services.api | tagged: "x" | map: "host" | join': "a",
  'services.api | where: "tags", "x" | map: "host" | join': "a",
  '{{ services | tagged: "x" | size }} {{ services | tagged: "z" | size }}': "1 0",
  "{% for it in services.api | by_tag %}{{ it[0] }}{{ it[1].size }} {% endfor %}": "x1 y2 ",
  "{% for it in services | by_tag %}{{ it[1] | names | join }} {% endfor %}": "api api ",
});

claim("URLs have parts, and patterns keep their backslashes", {
  '"pg://u:p@w@[::1]:80/db?a=1" | parse_url | values | join | raw':
    "pg u p@w [::1]:80 ::1 80 /db a=1",
  '"h:1" | parse_url | json': '{"address":"h:1","host":"h","port":"1"}',
  '"a:1,b:2" | parse_url': /not a URL/,
  '"host=h port=1" | parse_url | json': /not a URL/,
  'keys.time | regex_replace: "^(\\d+)s$", "$1.0"': "30.0",
  'keys.time | regex_replace: "(\\d)", "${1}1"': "3101s",
  'keys.time | regex_replace: "s", "$0${0}"': "30ss",
  'keys.time | regex_replace: "(s)", keys.password | line': `30${KEYS.password}`,
  '{% assign to = "${1}" | append: keys.one %}{{ keys.time | regex_replace: "(s)", to }}': "30s1",
  '{{ keys.time | regex_match: "^\\\\d" }} {{ "axb" | regex_match: "a\\.b" }}': "true false",
});

test("the manual's example of members and tags works", async () => {
  const page = readFileSync(new URL("../../../docs/reference/templates.md", import.meta.url));
  const source = `${page}`.split("```liquid\n")[2]!.split("```")[0]!;
  const member = (host: string): string => `{"conn_url":"postgres://u:p@${host}:5433/postgres"}`;
  const keys = { leader: "pg.2", "members/pg-1": member("a"), "members/pg.2": member("b") };
  assert.equal(
    (await render(source, keys, [instance("c:80", { tags: ["http"] })])).trim(),
    "server pg-1 a:5433 backup\nserver pg.2 b:5433\nprimary host=b port=5433\n\n" +
      "upstream api { server c:80; }",
  );
});

test("by_tag reads an instance as often among many tags as among few", () => {
  const readsAmong = (count: number): number => {
    let reads = 0;
    const all = Array.from({ length: count }, (_, i) => {
      const tags = Object.defineProperty(["", "all", "all"], 0, { get: () => (reads++, `t${i}`) });
      return { tags };
    });
    const groups = FILTERS["by_tag"]!.call(undefined as never, dictionary([["api", all]]));
    assert.equal(Object.keys(groups).length, count + 1);
    assert.equal(groups.all.api.length, count);
    return reads / count;
  };
  assert.equal(readsAmong(200), readsAmong(2));
});

claim("tagged compares tags exactly, also in stored JSON", {
  [`'[{"tags":[1]},{"tags":["1",{}]}]' | parse_json | tagged: "1" | size`]: "1",
});

claim("a loop's filter may have a named argument", {
  "{% for it in keys.hosts | default: keys.none, allow_false: true %}{{ it }}{% endfor %}":
    "10.0.0.11b",
});
