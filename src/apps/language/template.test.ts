import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import { Liquid } from "liquidjs";
import { runInSlices } from "../../common/timers/index.ts";
import { liquid } from "./liquid/liquid.ts";
import { Names } from "./liquid/names.ts";
import { Output, renderParts } from "./liquid/renderer.ts";
import { Template } from "./template.ts";
import { instance, render, renderBytes } from "./testkit.ts";

test("values stay as they were typed", async () => {
  const values = { a: "1.10", b: "007", c: "no", "d/e": "1e3" };
  const source = '{{ keys.a }} {{ keys.b }} {{ keys.c }} {{ keys["d/e"] | number }}';
  assert.equal(await render(source, values), "1.10 007 no 1e3");
  const json = '{"a":"1.10","b":"007","c":"no","d/e":"1e3"}';
  assert.equal(await render("{{ keys | json }}", values), json);
});

test("a value of one line has no line end, and all others stay whole", async () => {
  const source = '{% if keys.a == "prod" %}yes{% endif %} {{ keys.a }} {{ keys.b | json }}';
  assert.equal(await render(source, { a: "prod\n", b: "it's\t1\r\n" }), 'yes prod "it\'s\\t1"');
  const keystores = [
    [0xfe, 0xed, 0xfe, 0xed, 0x0a],
    [0x30, 0x00, 0x0d, 0x0a],
    [0x01, 0x41, 0x0a],
  ];
  for (const a of [
    Buffer.from("a\nb\n"),
    Buffer.from("a\n\n"),
    ...keystores.map((it) => Buffer.from(it)),
  ]) {
    assert.deepEqual(await renderBytes("{{ keys.a | raw }}", { a }), a);
    assert.equal(await render("{{ keys.a | base64_encode }}", { a }), a.toString("base64"));
    assert.equal(await render("{{ keys.a | sha256 }}", { a }), hash("sha256", a));
  }
});

test("a file record is no key of a template", async () => {
  const values = { run: "x", "run/.quord-executable-1/": "", "old/gone/.quord-executable-1/": "" };
  const source = "{{ keys | explode | json }} {{ keys | size }} {{ keys | lsdir | size }}";
  assert.equal(await render(source, values), '{"run":"x"} 1 0');
});

test("loops are sorted, and `under` takes a part of the keys", async () => {
  const source =
    '{% assign db = keys | under: "db/" %}{% for pair in db %}{{ pair[0] }}={{ pair[1] }};{% endfor %}';
  assert.equal(await render(source, { "db/z": "1", dbx: "2", "db/a/b": "3" }), "a/b=3;z=1;");
});

test("instances have an address, its parts, tags and metadata", async () => {
  const api = [
    instance("10.0.0.7:80", { tags: ["a", "b"], metadata: { weight: "3" } }),
    instance("[fd00::7]:81"),
    instance("unix:82"),
  ];
  const line =
    '{{ i.address }} {{ i.host }} {{ i.port }} {{ i.is_ip }} {{ i.tags | join: "," }} ' +
    "{{ i.metadata.weight | default: 1 | number }};";
  assert.equal(
    await render(`{% for i in services.api %}${line}{% endfor %}`, {}, api),
    "10.0.0.7:80 10.0.0.7 80 true a,b 3;[fd00::7]:81 fd00::7 81 true  1;unix:82 unix 82 false  1;",
  );
  const picked = '{{ services.api | where: "is_ip" | map: "port" | json }}';
  assert.equal(await render(picked, {}, api), "[80,81]");
});

test("no name of a key is special", async () => {
  const names = "__proto__ constructor toString size first last length then throw toLiquid toJSON";
  for (const name of names.split(" ")) {
    const source = `{{ keys.${name} }} {{ keys | size }} {{ keys | json }}`;
    assert.equal(await render(source, { [name]: "x" }), `x 1 {"${name}":"x"}`);
    const missing = { message: new RegExp(`^t:1:4: undefined variable: keys.${name}(;|$)`) };
    await assert.rejects(render(source, { other: "x" }), missing);
    await assert.rejects(render(`{{ ${name} }}`), /undefined variable/);
  }
});

test("only `if` and `default` may ask for a missing key", async () => {
  const asking = "{% if keys.x %}yes{% else %}no{% endif %} {{ keys.x | default: 4 }}";
  assert.equal(await render(`${asking}{% assign y = keys.x | default: 5 %} {{ y }}`), "no 4 5");
  for (const source of [
    "{{ keys.x | upcase }}",
    "{{ keys.x | json }}",
    "{% assign x = keys.x %}",
    "{% for x in keys.x %}{% endfor %}",
  ]) {
    await assert.rejects(render(source), /^Error: t:1:\d+: undefined variable: /, source);
  }
  const nothing = '{{ services.api | find: "port", 1 }}';
  await assert.rejects(render(nothing), { message: "t:1:1: the value is missing" });
});

test("a value that is more than a word needs a filter, on every way into the file", async () => {
  const values = { x: "1; include /etc/passwd" };
  for (const source of [
    "{{ keys.x }}",
    "{{ keys.x | strip }}",
    "{% echo keys.x %}",
    "{% liquid\n echo keys.x %}",
    "{% capture y %}{{ keys.x }}{% endcapture %}",
    "{{ keys.x | shell | slice: 1, 2 }}",
    `{{ keys.x | shell | strip: "'" }}`,
    `{{ keys.x | shell | replace: "'", "" }}`,
    '{{ keys.x | split: "," | json | join }}',
    '{{ "a" | append: keys.x }}',
    '{{ keys.x | default: "1; include /etc/passwd" }}',
    '{{ keys.x | split: " " | join: " " }}',
    '{{ keys.x | base64_encode | append: "" | base64_decode }}',
    '{% assign y = "a b" %}{% assign y = keys.x %}{{ y }}',
    '{% assign y = "a b" %}{% for y in keys.x %}{% assign y = "c d" %}{{ y }}{% endfor %}',
    '{% assign y = keys.x %}{% assign no = "" | split: "," %}{% for y in no %}{% else %}{{ y }}{% endfor %}',
    '{% assign y = "a" | group_by_exp: "i", "keys.x" %}{{ y[0].name }}',
  ]) {
    await assert.rejects(render(source, values), /: the value contains ";": quote it/, source);
  }
  assert.equal(await render("{{ keys.x | raw }}", values), values.x);
  assert.equal(
    await render('<a title="{{ keys.x | escape }}">', { x: '"<' }),
    '<a title="&#34;&lt;">',
  );
});

test("the template's own text is trusted, also around words and quoted values", async () => {
  for (const [source, file] of [
    ['{{ "a; b" }} {{ "a b" | upcase }} {{ keys.none | default: "*" }}', "a; b A B *"],
    ['{{ keys.w | split: "," | join: ", " }} {{ keys.w | replace: ",", " " }}', "a, b a b"],
    [
      '{{ keys.w | prepend: "/?q=" | append: keys.w }} {{ keys.x | shell | append: ";" }}',
      "/?q=a,ba,b 'a b';",
    ],
    [
      '{% assign all = "/a/*,/b/*" | split: "," %}{% for p in all %}{{ p }} {% endfor %}{{ all[0] }}',
      "/a/* /b/* /a/*",
    ],
    ["{% capture c %} X={{ keys.x | json }}; {% endcapture %}{{ c | strip }}", 'X="a b";'],
    ['{% assign q = keys.x | shell %}{{ q }} {{ "echo " | append: q }}', "'a b' echo 'a b'"],
  ] as const) {
    assert.equal(await render(source, { w: "a,b", x: "a b" }), file);
  }
});

test("a load refuses filters that the template's own text shows to be misplaced", () => {
  const errorOf = (source: string): string =>
    new Template("t", Buffer.from(source), { prefix: "p/" }).error ?? "";
  for (const [source, error] of [
    ['\na "b {{ keys.x | nginx }}"', /^t:2:6: nginx writes its own quotes/],
    ["echo '{% echo keys.x | shell %}'", /shell writes its own quotes/],
    ["a # {{ keys.x | shell }}", /in a comment/],
    ["#!/bin/sh\necho {{ keys.x | json }}", /json does not quote for a shell/],
    ["#!/usr/bin/env bash\necho {{ keys.x | line }}", /line does not quote for a shell/],
    ["export A={{ keys.x | json }}", /use env/],
    [`it's "a" {{ keys.x | shell }} "{{ keys.x }}" '{{ keys.x | json | raw }}'`, /^$/],
    ["#!/usr/bin/env node\nrun({{ keys.x | json }}) # {{ keys.x | json }}", /^$/],
  ] as const) {
    assert.match(errorOf(source), error, source);
  }
});

test("Liquid's tags write what they write in Liquid's own loop over the parts", async () => {
  const source = `{% raw %}{{ a }}{% endraw %}{% comment %}b{% endcomment %}{% # c %} {% echo %}
    {%- for i in (1..5) %}{% if i == 2 %}{% continue %}{% elsif i == 4 %}{% break %}{% endif -%}
    {% case i %}{% when 1 %}one{% else %}{{ i }}{% endcase %}{% increment n %}{% endfor %}
    {% unless false %}{% capture d %} {{ 1 | plus: 1 }}{% endcapture %}
    {{ d | strip }}{% endunless %}`;
  assert.equal(await render(source), await new Liquid().parseAndRender(source));
});

test("a value is never a template", async () => {
  const values = { x: "{{ keys.secret }}", secret: "s" };
  assert.equal(await render("{{ keys.x | raw }}", values), values.x);
});

test("errors name the file, the line and the column", async () => {
  const cases = [
    ["a\n  {{ keys.x", /^t:2:3: output .* not closed$/],
    ["a\r\n\t{% for i in keys %}", /^t:2:2: tag .* not closed$/],
    ["\n\n {{ 1 | jsno }}", /^t:3:2: undefined filter: jsno; /],
    ["{% if true %}\n  {{ keys.port }}{% endif %}", /^t:2:6: undefined variable: keys.port$/],
    ["\ufeff\r\n", /^t:1:1: the template is empty$/],
    ["\n {{ keys }}", /^t:2:2: a list or a map is not text/],
    ['{{ "007" | number }}', /^t:1:1: the value is not a number/],
    ["{{ keys.a/b }}", /^t:1:11: .* write odd names as keys\["a\/b"\]/],
    ["{% if keys | size > 1 %}{% endif %}", /a filter needs parentheses/],
    ["{{ (keys | first).size }}", /^t:1:4: assign the result/],
    ['{{ range gets "/a" }}', /^t:1:4: this line has Go's syntax, .* Liquid/],
    ["{% for p in services %}{{ p.key }}{% endfor %}", /p.key; a pair has \[0\] and \[1\]$/],
    ["{{ 1 | under: 2 }}", /^t:1:1: the filter takes a map/],
  ] as const;
  for (const [source, message] of cases) await assert.rejects(render(source), { message });
});

test("names that cannot exist are found without a cluster", () => {
  const parse = (source: string): Template =>
    new Template("t", Buffer.from(source), { services: ["api"] });
  assert.throws(() => parse("{{ key.x | default: 1 }}"), /t:1:4: undefined variable: key; /);
  assert.throws(() => parse("\n{% if keys.x %}{% endif %}"), /t:2:7: a template without a prefix/);
  assert.throws(() => parse("{{ services.db | size }}"), /t:1:4: db is not among the services/);
  assert.throws(() => parse("{{ env.HOME | default: 1 }}"), /t:1:4: HOME is not among the env/);
  assert.throws(() => parse("{{ files.a }}"), /t:1:4: a is not among the files/);
  parse(
    "{% for i in (1..2) offset: continue %}{% if last %}{{ forloop.index }}{% endif %}{% assign last = i %}{% endfor %}",
  );
});

test("a template reaches no other file", async () => {
  for (const tag of ["include", "render", "layout"]) {
    const message = `t:1:1: tag "${tag}" not found`;
    await assert.rejects(render(`{% ${tag} "package.json" %}`), { message });
  }
});

test("a template is read as people save it", async () => {
  const text = "é {{ keys.x }}\n{%\tif true -%}\n\tb\n{% endif %}";
  const utf16 = (): Buffer => Buffer.from(`\ufeff${text}`, "utf16le");
  const lineEnds = ["\r\n", "\r"].map((end) => text.replaceAll("\n", end));
  for (const file of [text, `\ufeff${text}`, ...lineEnds, utf16(), utf16().swap16()]) {
    assert.equal(await render(file, { x: "ü" }), "é ü\nb\n");
  }
  await assert.rejects(render(Buffer.from("a\nbé", "latin1")), /t: line 2, .* not in UTF-8/);
  await assert.rejects(render(Buffer.from("ab", "utf16le")), /t: line 1, .* NUL/);
});

test("stored values cannot make a rendering grow without bound", async () => {
  const values = { n: "1000000000", big: "x".repeat(2 ** 20) };
  await assert.rejects(render("{% for i in (1..keys.n) %}{% endfor %}", values), /memory/);
  const ends = { a: `${2 ** 53}`, b: `${2 ** 53 + 2}` };
  await assert.rejects(render("{% for i in (keys.a..keys.b) %}{% endfor %}", ends), /above 2\^53/);
  await assert.rejects(render("{% if (keys.a..keys.b) %}{% endif %}", ends), /above 2\^53/);
  const inText = '{{ keys | has_exp: "it", "(keys.a..keys.b)" }}';
  await assert.rejects(render(inText, ends), /above 2\^53/);
  const slow = '{{ keys.x | regex_match: "^(a+)+$" }}';
  assert.equal(await render(slow, { x: `${"a".repeat(99)}b` }), "false");
  const spaces = { list: `a${" ".repeat(2 ** 20)}b ` };
  assert.equal(await render('{{ keys.list | split: " " | json }}', spaces), '["a","b"]');
  const repeated = "{% for i in (1..99) %}{{ keys.big | raw }}{% endfor %}";
  await assert.rejects(render(repeated, values), /^Error: t:1:23: the file would have more/);
  await assert.rejects(
    render(`{% capture x %}${repeated}{% endcapture %}`, values),
    /would have more/,
  );
  const copies = "{% for i in (1..99) %}{% assign x = keys.big | json %}{% endfor %}";
  await assert.rejects(render(copies, values), /memory/);
});

test("a rendering ends at its limit of time, with its place", async () => {
  const loops = liquid.parse(
    "{% for i in (1..3000) %}{% for j in (1..3000) %}{% endfor %}{% endfor %}",
  );
  const context = new Names({}, liquid.options, {}, { liquid });
  const work = renderParts(loops, context, new Output());
  await assert.rejects(runInSlices(work, { workMsMax: 3, tooSlow: "slow" }), /slow, line:1/);
});

test("other work runs during a long rendering", async () => {
  let turns = 0;
  const counter = setInterval(() => turns++, 0);
  const text = await render("{% for i in (1..30000) %}{{ i | modulo: 10 }}{% endfor %}");
  clearInterval(counter);
  assert.equal(text, "1234567890".repeat(3000));
  assert.ok(turns > 1);
});
