import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Kept } from "./kept.ts";
import { ATTACKS, assertHarmless, render } from "./testkit.ts";

const Q = "{% assign q = keys.x | shell %}";
const LIST = "{% capture list %} {{ keys.x | json }}, 1, {% endcapture %}";

for (const [change, source] of Object.entries({
  "adds quotes": `${Q}echo {{ q | prepend: '"' | append: '"' | raw }}`,
  "adds a backslash": `${Q}echo {{ q | prepend: "\\\\" | raw }}`,
  "adds a comment": `echo {{ keys.x | shell | prepend: "# " | raw }}`,
  "removes quotes": `${Q}echo {{ q | remove: "'" | raw }}`,
  "cuts quotes off": `${Q}{% assign r = q | slice: 1, 99 %}echo {{ r | strip | raw }}`,
  "has it as an argument": `${Q}echo {{ '"a X"' | replace: "X", q | raw }}`,
  "puts a copy in place of its quotes": `${Q}echo {{ q | replace: "'", q | raw }}`,
  "joins it with quotes": `${Q}echo {{ "" | split: "" | push: q | push: q | join: '"' | raw }}`,
  "splits it": `${Q}{% assign all = q | split: "," %}{% for a in all %}{{ a | raw }}\n{% endfor %}`,
})) {
  test(`raw does not write a quoted value after a filter that ${change}`, async () => {
    await assertHarmless(source);
    await assert.rejects(render(source, { x: "a, b" }), /^Error: t:1:\d+: .*quote/);
  });
}

test("whatever filters a quoted value passes before raw, a shell does not run it", async () => {
  const text = fc.constantFrom(`"'"`, `'"'`, '"\\\\"', '" #"', '"`"', '","', '" "', '"x"', "q");
  const filter = fc.oneof(
    fc.constantFrom("strip", "downcase", "slice: 1, 99", "truncate: 22, ''", "default: q"),
    fc
      .tuple(fc.constantFrom("append", "prepend", "remove", "remove_first", "remove_last"), text)
      .map(([name, argument]) => `${name}: ${argument}`),
    fc.tuple(text, text).map(([from, to]) => `replace: ${from}, ${to}`),
    fc.tuple(text, text).map(([at, by]) => `split: ${at} | reverse | join: ${by}`),
  );
  const filters = fc.array(filter, { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.asyncProperty(filters, fc.constantFrom(...ATTACKS), (all, x) =>
      assertHarmless(`${Q}echo {{ q | ${all.join(" | ")} | raw }}`, [x]),
    ),
    { numRuns: 300 },
  );
});

test("raw writes quoted values that filters have left whole", async () => {
  for (const [source, file] of [
    [`${LIST}a: [ {{ list | raw }}2]`, 'a: [  "a, b", 1, 2]'],
    [`${LIST}a: [{{ list | remove_last: "," | strip | raw }}]`, 'a: ["a, b", 1]'],
    [`${LIST}a: "{{ keys.x | raw }}" 'b {{ keys.x | json | raw }}'`, `a: "a, b" 'b "a, b"'`],
    ["#!/bin/sh\n# {{ keys.x | escape | append: 1 | raw }}", "#!/bin/sh\n# a, b1"],
    [`${Q}a={{ q | raw }}`, "a='a, b'"],
    [`${Q}{{ keys.y | default: q | prepend: "a=" | append: q | raw }}`, "a='a, b''a, b'"],
    ['a: {{ keys | json: 1 | replace: "\\n", "\\n " | raw }}', 'a: {\n  "x": "a, b"\n }'],
    [
      `${Q}{% capture all %}b {{ q | raw }}\na {{ q | raw }}{% endcapture %}` +
        '{{ all | split: "\\n" | sort | join: "; " | raw }}',
      "a 'a, b'; b 'a, b'",
    ],
    [`${Q}{% assign n = 8 | number %}{{ q | append: " N" | replace: "N", n | raw }}`, "'a, b' 8"],
    ["{{ keys.x | json | base64_encode | raw }}", btoa('"a, b"')],
  ] as const) {
    assert.equal(await render(source, { x: "a, b" }), file);
  }
});

test("a text or a list can grow by one quoted value in each round of a loop", async () => {
  const values = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [1000 + i, `a ${i}`]));
  for (const [first, next, last] of [
    ['""', 'append: ", " | append: q', 'remove_first: ", "'],
    ['"" | split: ""', "push: q", 'join: ", "'],
  ]) {
    const source =
      `{% assign all = ${first} %}{% for pair in keys %}{% assign q = pair[1] | json %}` +
      `{% assign all = all | ${next} %}{% endfor %}[{{ all | ${last} | raw }}]`;
    assert.deepEqual(JSON.parse(await render(source, values)), Object.values(values));
  }
});

test("empty values do not pile up in a loop", async () => {
  const source =
    "{% assign a = keys.x | escape %}{% for i in (1..21) %}{% assign a = a | append: a %}" +
    "{% endfor %}[{{ a | raw }}]";
  assert.equal(await render(source, { x: "" }), "[]");
});

test("the places of kept values have a bound", async () => {
  const source =
    "{% assign n = 1 | number %}{% assign a = n %}" +
    "{% for i in (1..3000) %}{% assign a = a | append: n %}{% endfor %}{{ a | raw }}";
  await assert.rejects(render(source), /^Error: t:1:\d+: .* more than 4194304 values/);
});

test("a plain value may lose its quotes", async () => {
  const words = "{% capture a %}{{ keys.x }} X{% endcapture %}{{ a | replace: 'X', a | raw }}";
  assert.equal(await render(words, { x: "a" }), "a a X");
  assert.equal(await render(`${Q}{{ q | upcase | raw }}`, { x: "a" }), "'A'");
});

test("text of a capture that looks like a stored value is no value", async () => {
  const source = '{% capture a %}["a","b",{{ keys.x | json }}]{% endcapture %}{{ a | raw }}';
  assert.equal(await render(source, { x: "," }), '["a","b",","]');
});

const E = "{% assign e = keys.x | escape %}";

test("a script takes no value of escape that a filter has moved", async () => {
  for (const source of [
    "echo {{ e | upcase | raw }}",
    "echo {{ 'b' | shell | append: ' N' | replace: 'N', e | raw }}",
    "echo {{ 'b c' | shell | append: ' N' | replace: 'N', e | raw }}",
    "{% capture c %}echo {{ e | raw }}{% endcapture %}{{ c | strip | downcase | raw }}",
    "{% capture c %} {{ e | prepend: ' ' | lstrip | raw }}{% endcapture %}{{ c | prepend: 'echo' | raw }}",
    "{% assign all = e | split: ',' %}{% for a in all %}echo {{ a | raw }}\n{% endfor %}",
  ]) {
    const script = `#!/bin/sh\n${E}${source}`;
    await assert.rejects(render(script, { x: "&expr 9999990 + 9" }), /t:2:\d+: .*escape/, source);
    await assert.doesNotReject(render(script, { x: "a" }), source);
  }
});

test("a page takes such a value, also beside quoted ones", async () => {
  const page = "{% capture p %}<h1>T</h1><script>c = {{ keys.y | json }};</script>{% endcapture %}";
  assert.equal(
    await render(`${E}${page}{{ p | replace: "T", e | raw }}`, { x: "a & b", y: "c d" }),
    '<h1>a &amp; b</h1><script>c = "c d";</script>',
  );
});

test("first and last cost nothing for the other items of their list", () => {
  const list = new Proxy(["a", "b"], { get: () => assert.fail("the list was read") });
  for (const filter of ["first", "last"]) new Kept().follow(filter, [list], "a");
});
