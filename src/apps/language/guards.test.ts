/** Stored text with two readings, and words of a template that would have no effect. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Template } from "./template.ts";
import { instance, render } from "./testkit.ts";

const KEYS = {
  one: "1",
  word: "auto",
  body: "10m",
  urls: '["https://a:9200","https://b:9200"]',
  roles: '["admin-ro","read:users","10.0.0.11"]',
  letters: '["a"]',
  none: "[]",
  app: '{"on":false}',
  "log/file": "f",
};
const API = [instance("a:80", { tags: ["x", "y"], metadata: { weight: "auto" } })];

type Row = readonly [source: string, wanted: string | RegExp];

/** A source without braces is one expression. */
function claim(name: string, rows: readonly Row[]): void {
  test(name, async () => {
    for (const [source, wanted] of rows) {
      const file = render(/\{[%{]/.test(source) ? source : `{{ ${source} }}`, KEYS, API);
      if (typeof wanted === "string") assert.equal(await file.catch(String), wanted, source);
      else await assert.rejects(file, wanted, source);
    }
  });
}

const parse = (source: string): Template =>
  new Template("t", Buffer.from(source), { prefix: "p/" });

claim("a setting may be a number or a word", [
  ['keys.word == "auto" or keys.word > 1', "true"],
  ['keys.word != "auto" and keys.word > 1', "false"],
  ['keys.body > 100 or keys.body contains "m"', "true"],
  ['keys.body > 100 or keys.body contains "k"', /not a number/],
  ["keys.word > 1", /not a number/],
  ["keys.word == true", /neither true nor false/],
  ['keys.word == true or keys.word == "auto"', "true"],
  ["keys.body == 10", /not a number/],
  ['"true" == 1', /not a number/],
  [`'["10m",10]' contains 10`, "true"],
  [`'["10m",11]' contains 10`, /not a number/],
  ['keys.body != 0 and keys.body > 0 and keys.body > "5m" and "3fa" < "4bc"', "true"],
  ['services.api | reject_exp: "i", "i.metadata.weight > 1" | size', /not a number/],
  ['{% case keys.body %}{% when 10 %}a{% when "10m" %}b{% endcase %}', "b"],
  ['{% case keys.one %}{% when 1 %}a{% when "1" %}b{% when true %}c{% endcase %}', "b"],
  ["{% if keys.log < 1 %}missing{% endif %}", "missing"],
]);

claim("arithmetic on a word fails unless the template handles the word", [
  ['{% assign n = keys.word | times: 2 %}{% if keys.word != "auto" %}{{ n }}{% endif %}', ""],
  ["(keys.word | plus: 0) > 0 or (keys.body | plus: 0) > 0", /not a number/],
  ["(keys.body | plus: 0) > 5", /not a number/],
  ["(keys.body | times: 1000) > 0", /not a number/],
  ["keys.word | times: 2 | at_least: 1", /not a number/],
  ["keys.word | at_least: 0", /not a number/],
  ["keys.body | at_least: 1", /not a number/],
  ["keys.word | plus: 1 | default: 2", /not a number/],
  ["keys.none | push: (keys.word | plus: 1) | json", /not a number/],
  ["{% for i in (1..keys.word) %}{% else %}auto{% endfor %}", /not a number/],
]);

claim("long numbers are computed where they keep their digits", [
  ['"1700000001" | times: 1000000000', "1700000001000000000"],
  ["keys.one == 12345678901234567891", /would lose digits as a number; put it in quotes/],
  ["1700000001000000000", "1700000001000000000"],
  ['"1700000000.123456" | plus: 1', "1700000001.123456"],
]);

claim("a stored list is searched by item", [
  ['keys.urls contains "https://a:9200"', "true"],
  ['keys.urls contains "https://" or keys.urls contains 9200', "false"],
  ['keys.roles contains "admin" or keys.roles contains "-ro"', "false"],
  ['keys.roles contains "10.0.0.1"', "false"],
  ['(keys.roles | join) contains "admin"', "true"],
  ['(keys.roles | raw) contains "admin"', "true"],
  ['(keys.roles | raw) not contains "10.0.0.1"', "false"],
  ['(keys.roles | raw) contains "root"', "false"],
]);

claim("a stored list is cut and counted by item, and by character after raw", [
  ["keys.urls | slice: 1, 1 | json", '["https://b:9200"]'],
  ["keys.urls | slice: 1, 1 | shell", "'https://b:9200'"],
  ["{{ keys.urls.size }} {{ keys.urls | size }}", "2 2"],
  ["keys.urls | raw | slice: 2, 5", "https"],
  ['(keys.urls | raw | first) == "["', "true"],
  ["{{ keys.urls | raw | size }} {{ services.api[0].tags | json | size }}", "35 9"],
]);

claim("no item of a stored list equals a bracket", [
  ['{{ keys.letters[0] }} {{ "a" == "[" }}', "a false"],
  ['{{ keys.letters | last }} {{ "a" == "]" }}', "a false"],
  ['(keys.urls | first) == "["', "false"],
]);

/** Each has a text alone as a condition, and writes 1 if that counts as true. */
const BARE_CONDITIONS = [
  "{% if keys.x %}1{% endif %}",
  "{% if keys.gone %}{% elsif keys.x %}1{% endif %}",
  "{% unless keys.x %}{% else %}1{% endunless %}",
  "{% unless true %}{% elsif keys.x %}1{% endunless %}",
  "{% if not keys.x %}{% else %}1{% endif %}",
  "{% if keys.x and true %}1{% endif %}",
  "{% if keys.gone or keys.x %}1{% endif %}",
  "{% if keys.x | default: true %}1{% endif %}",
  "{% assign on = keys.x %}{% if on %}1{% endif %}",
  "{% capture on %} {{ keys.x | raw }} {% endcapture %}{% if on %}1{% endif %}",
  "{% for item in keys.list %}{% if item.on %}1{% endif %}{% endfor %}",
  "{% liquid\nif keys.x\necho 1\nendif %}",
  '{{ keys.list | where: "on" | size }}',
  '{{ keys.list | reject: "on" | size | plus: 1 }}',
  '{{ keys.list | find: "on" | size }}',
  '{{ keys.list | find_index: "on" | plus: 1 }}',
  '{% if keys.list | has: "on" %}1{% endif %}',
  '{{ keys.list | where_exp: "item", "item.on" | size }}',
  '{{ keys.list | reject_exp: "item", "item.on" | size | plus: 1 }}',
  '{{ keys.list | find_exp: "item", "item.on" | size }}',
  '{{ keys.list | find_index_exp: "item", "item.on | downcase" | plus: 1 }}',
  '{% if keys.list | has_exp: "item", "item.on or false" %}1{% endif %}',
];

const OFF = ["false", "No", "OFF", "0", "0\n", "0\r\n", "0.0", "00", "-0"];

test("a condition never takes a stored false, no, off or 0 for true", async () => {
  const keysWith = (x: string) => ({ x, list: JSON.stringify([{ on: x }]) });
  for (const source of BARE_CONDITIONS) {
    for (const x of ["true", "offline", "1", "0.5", "0.0.0.0", ""])
      assert.equal(await render(source, keysWith(x)), "1", source);
    for (const x of OFF)
      await assert.rejects(render(source, keysWith(x)), /^Error: t:.*write \S+ == true/, source);
  }
});

test("a 0 is as ambiguous in JSON, and as the result of a filter", async () => {
  const keys = { app: '{"a":0,"b":0.0}', none: "[]" };
  for (const condition of ["keys.app.a", "keys.app.b", "keys.none | size", "keys.x | default: 0"])
    await assert.rejects(render(`{% if ${condition} %}1{% endif %}`, keys), /== true/, condition);
});

test("a condition whose branch prints the value is a test for the key", async () => {
  for (const source of [
    "{% if keys.a.x %}{{ keys.a.x }}{% endif %}",
    '{% if keys.a.x %}{{ keys["a/x"] | line }}{% endif %}',
    '{% if keys.a.x %}{{ "" | append: (keys.a.x | strip) }}{% endif %}',
    "{% if keys.gone %}{% elsif keys.a.x %}{{ keys.a.x }}{% endif %}",
    "{% unless keys.a.x %}{% else %}{{ keys.a.x }}{% endunless %}",
    "{% unless true %}{% elsif keys.a.x %}{{ keys.a.x }}{% endunless %}",
    "{% if not keys.a.x %}{% elsif true %}{{ keys.a.x }}{% endif %}",
    "{% if keys.a.x and keys.on %}{{ keys.a.x }}{% endif %}",
    "{% if keys.on and (keys.gone or keys.a.x) %}{{ keys.a.x }}{% endif %}",
    "{% if keys.a.x | default: false %}{{ keys.a.x }}{% endif %}",
    "{% if keys.a.x %}{% if keys.on %}{{ keys.a.x }}{% endif %}{% endif %}",
    "{% if keys.a.x %}{% assign x = keys.a.x %}{{ x }}{% endif %}",
    "{% assign x = keys.a.x | default: false %}{% if x %}{{ x }}{% endif %}",
    '{% assign name = "x" %}{% if keys.a[name] %}{{ keys.a[name] }}{% endif %}',
    '{% for pair in keys | under: "a/" %}{% if pair[1] %}{{ pair[1] }}{% endif %}{% endfor %}',
    "{% liquid\nif keys.a.x\necho keys.a.x\nendif %}",
  ]) {
    for (const x of ["off", "False", "0", "0.0", "8"])
      assert.equal(await render(source, { "a/x": x, on: "yes" }), x, source);
    assert.equal(await render(source, { on: "yes" }), "", source);
  }
});

test("so is a condition whose branch counts up to the value, or looks it up", async () => {
  const keys = { n: "0", "hosts/0": "a" };
  const loop = "{% if keys.n %}[{% for i in (1..keys.n) %}{{ i }}{% endfor %}]{% endif %}";
  assert.equal(await render(loop, keys), "[]");
  assert.equal(await render("{% if keys.n %}{{ keys.hosts[keys.n] }}{% endif %}", keys), "a");
});

test("a switch stays ambiguous if only another branch or a condition has its value", async () => {
  for (const source of [
    "{% if keys.x %}on{% else %}{{ keys.x }}{% endif %}",
    "{% unless keys.x %}{{ keys.x }}{% else %}on{% endunless %}",
    "{% if not keys.x %}{{ keys.x }}{% else %}on{% endif %}",
    "{% if true and not (keys.x or keys.gone) %}{{ keys.x }}{% else %}on{% endif %}",
    "{{ keys.x }}{% if keys.x %}on{% endif %}{{ keys.x }}",
    "{% if keys.x and keys.xy %}{{ keys.xy }}{% endif %}",
    '{% if keys.x %}{{ keys.x.level | default: "keys.x" }}{% endif %}',
    "{% if keys.x %}{% comment %}{{ keys.x }}{% endcomment %}on{% endif %}",
    '{% if keys.x %}{% if keys.x == "all" %}all{% else %}some{% endif %}{% endif %}',
    "{% if keys.x %}{% case keys.x %}{% when 2 %}all{% else %}some{% endcase %}{% endif %}",
  ]) {
    for (const x of ["off", "0"])
      await assert.rejects(render(source, { x, xy: "0" }), /write keys.x == true/, source);
  }
});

test("each form that the error advises gives a result for 0", async () => {
  const source = "{{ keys.x == true }} {{ keys.x > 0 }} {{ keys.x != nil }}";
  assert.equal(await render(source, { x: "0\n" }), "false false true");
});

test("a stored false can be tested as a setting, and for existence", async () => {
  for (const [condition, wanted] of [
    ["keys.x == true", "false"],
    ["keys.x != nil", "true"],
    ["keys.gone != nil", "false"],
    ["keys.x and keys.x == true", "false"],
    ["keys.x or true", "true"],
  ]) {
    const source = `{% if ${condition} %}true{% else %}false{% endif %}`;
    assert.equal(await render(source, { x: "false\n" }), wanted, condition);
  }
});

claim("a comment in a script takes the filter that its error names", [
  ["#!/bin/sh\n# for {{ keys.urls | shell }}", /in a comment use line/],
  ["#!/bin/sh\n# for {{ keys.urls | json }}", /in a comment use line/],
  ["#!/bin/sh\nsleep 1 # {{ keys.urls | line }}", `#!/bin/sh\nsleep 1 # ${KEYS.urls}`],
]);

claim("a line of a script that is a comment only in some branch is quoted for both", [
  ["#!/bin/sh\n{% if keys.gone %}# {% endif %}ls {{ keys.urls | line }}", /line \| shell/],
  ["#!/bin/sh\n{% if keys.gone %}#{% else %}ls {{ keys.urls | line }}{% endif %}", /line \| shell/],
  ["#!/bin/sh\n{% if keys.gone %}#\n{%- endif -%}\nls {{ keys.urls | line }}", /line \| shell/],
  ["#!/bin/sh\n{% if keys.gone %}# {% endif %}ls {{ keys.urls | shell }}", /line \| shell/],
  [
    "#!/bin/sh\n{% if keys.gone %}# {% endif %}ls {{ keys.urls | line | shell }}",
    `#!/bin/sh\nls '${KEYS.urls}'`,
  ],
  ["#!/bin/sh\n{% if keys.one %}# {{ keys.urls | line }}{% endif %}", `#!/bin/sh\n# ${KEYS.urls}`],
]);

claim("the error for a quoting filter within quotes says how to mend it", [
  ['password: "{{ keys.word | json }}"', /remove the quotes around it/],
]);

claim("a version is no number with a unit", [['"1.2.3rc" < "1.2.4rc"', "true"]]);

claim("a loop takes reversed: true", [
  ["{% for i in (1..2) reversed: true %}{{ i }}{% endfor %}", "21"],
]);

claim("text equals what it spells, and a stored false is no missing value", [
  ['"0" == false', "true"],
  ['{% assign n = "0" | default: false %}{{ n != false }}', "true"],
  ['{% assign n = "0" | default: false %}{{ n == false }}', /0 is set, but also means false/],
  ['{% assign n = "off" | default: false %}{{ n != false }}', "false"],
  ['{% assign n = "0" | default: false %}{% assign n = "0" %}{{ n != false }}', "false"],
  ['"0" != false', "false"],
  ['{% if keys.missing != blank %}a{% endif %}{% if "off" != blank %}b{% endif %}', "b"],
  ['{% assign n = "3" | default: false %}{{ n != false }}', "true"],
  ["keys.none == empty", "true"],
  ["keys.app.on | default: true", "false"],
  ['services.api | map: "tags" | join: "-"', "x-y"],
]);

claim("default gives a folder only in place of a map", [
  ["{% assign a = keys.log | default: nil %}{% if a %}on{% else %}off{% endif %}", "off"],
  ["{% assign a = keys.log | default: nil %}{% if a == nil %}off{% endif %}", "off"],
  ["{% assign a = keys.log | default: nil %}{% if a %}{{ a.file }}{% endif %}", "f"],
  ['keys.log | default: nil | default: "info"', "info"],
  ['keys.log | default: "[]" | size', /no key has this name/],
  ['keys.log | default: "{}" | size', "1"],
  ['keys.log | default: "" | size', "1"],
  ['keys.log | default: "info"', "info"],
  ['{% assign top = keys | ls %}{{ top.log | default: "" }}', ""],
]);

claim("no half of a character is written", [
  ['{{ "😀a💩" | first }}{{ "😀a💩" | last }}', "😀💩"],
  ['{% assign a = "😀" %}{{ a[0] }}', /half a surrogate pair/],
]);

test("a template in Go's syntax is named as such", () => {
  for (const source of [
    '{{getv "/a/b"}}',
    '{{ key "a" | toUpper }}',
    '{{ env "HOME" }}',
    "{{ .Value }}",
    "{{- $a := 1 }}",
    "{{/* a */}}",
    "{{ range services }}\n{{ .Name }}\n{{ end }}",
  ])
    assert.throws(() => parse(source), /t:\d:\d+: this line has Go's syntax/, source);
  assert.throws(() => parse("{% raw %}{{ .A }}{% endraw %}{{ a }}"), /undefined variable: a/);
});

claim("a variable in brackets may name a field that does not exist", [
  ["services.api[keys.word] | default: 1", "1"],
  ["services.api[(keys.word | upcase)] | default: 1", "1"],
  ['{% assign list = "a,b" | split: "," %}{{ list[keys.word] | default: 1 }}', "1"],
  ["{% for i in services.api %}{% if i[keys.word] %}a{% else %}b{% endif %}{% endfor %}", "b"],
  ['services["api"][keys.word] | default: 1', "1"],
  ['services.api | where_exp: "i", "i.tags[keys.word] | default: false" | size', "0"],
  ["services.api[keys.word]", /undefined variable/],
  ["{% assign n = 0 %}{{ services.api[n].Tags | default: 1 }}", /an instance has/],
]);

claim("a field that cannot exist is an error, also in a condition and before default", [
  ["services.api.first.meta.weight | default: 1", /first.meta; an instance has address/],
  ["{% for s in services %}{% if s[1][0].Tags %}{% endif %}{% endfor %}", /an instance has/],
  ['services.api | where_exp: "i", "i.Port == 80" | size', /an instance has/],
  ["{% if services.api[0].tags.x %}{% endif %}", /a list has only/],
  ['services.api | where: "tags.x" | size', /a list has only/],
  ["services.api.address | default: 1", /a list has only/],
  ["services.api[0].address.port | default: 1", /has no fields/],
  ["{% for p in keys %}{% if p.value %}{% endif %}{% endfor %}", /a pair has/],
  ["{% for i in (1..2) %}{% if forloop.Last %}{% endif %}{% endfor %}", /forloop has/],
  ["{% for i in (1..1) %}{{ forloop.parentloop.index | default: 0 }}{% endfor %}", "0"],
  ["{{ services.api[5].host | default: 1 }}{{ keys.urls.name | default: 2 }}", "12"],
  ["services.api[0].metadata.zone | default: 1", "1"],
  ['services.api | map: "metadata" | map: "zone" | compact | size', "0"],
  ['services.api[0].metadata | has: "weight", "auto"', "true"],
]);

test("a word that would have no effect is found at the load, and fails the rendering", async () => {
  const loop = (rest: string): string => `{% for i in services.api ${rest} %}{% endfor %}`;
  for (const [source, message] of [
    [loop("if i.is_ip"), /t:1:1: "if i.is_ip" has no effect; a loop takes/],
    [loop("limit 2"), /"limit 2" has no effect/],
    [loop("limit: 2 reverse"), /"reverse" has no effect/],
    [loop("reversed: false"), /": false" has no effect/],
    ["{% for i in services.api %}{% if i.Tags %}{% endif %}{% endfor %}", /t:1:34: .* i.Tags; an/],
    ["{% liquid\nfor i in keys\n break if i\nendfor %}", /t:3:2: "if i" has no effect/],
    ['{{ keys.a "b" }}', /no operator or filter/],
    ["{% if keys.a <> 1 %}{% endif %}", /lacks a value/],
    ['{% if keys.a == "x", "y" %}{% endif %}', /", "y"" has no effect/],
    ['{{ keys["a" | upcase] }}', /needs parentheses/],
    ["{% capture a | upcase %}{% endcapture %}", /"\| upcase" has no effect/],
    ["{% case 1 %}{% when 1 and 2 %}{% endcase %}", /"and 2" has no effect/],
    ["{% case 1 %}{{ 2 }}{% when 1 %}{% endcase %}", /before the first when/],
    ["{% case 1 %}{% else %}{% when 1 %}{% endcase %}", /when after else/],
    ["{% unless 1 %}{% else if 2 %}{% endunless %}", /"if 2" has no effect/],
    ["{{ keys | first: 2 }}", /first has too many arguments/],
    ['{{ services.api | where: "port", ">", 80 }}', /80 has no effect/],
    ['{{ services.api | where: "port > 80" }}', /where_exp an expression/],
    ['{{ services.api | has_exp: "i", "i.port 80" }}', /no operator or filter/],
    ["{{ keys | sort: reverse: true }}", /no argument with the name reverse/],
  ] as const) {
    assert.match(parse(source).error!, message, source);
    await assert.rejects(render(source), message, source);
  }
  const sound =
    parse(`${loop("reversed, limit:2 offset : continue # the rest")}{% capture "a" %}{% endcapture %}
    {% case 1 %}{% # a b %}{% comment a %}{{ a b }}{% endcomment %}{% when 1, 2 or 3 %}{% endcase %}
    {% raw %}{{ a b }}{% endraw %}{% if keys.a not contains keys[ keys["]"] ] %}{% endif %}`);
  assert.equal(sound.error, undefined);
});
