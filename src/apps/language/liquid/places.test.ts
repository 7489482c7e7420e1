import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { render } from "../testkit.ts";

const VALUE = "{{ keys.x | json }}";
const ASSIGNED = "{% assign a = keys.x | json %}";
const SCRIPT = { target: "run.sh" };
const x = "a$b'\\";
const [PLAIN, ESCAPED] = [JSON.stringify(x), '"a\\u0024b\\u0027\\u005c"'];

test("JSON escapes what a shell would change, and only there", async () => {
  for (const [source, wanted] of [
    [`#!/bin/sh\ncat <<END\n{"a": ${VALUE}}\nEND`, ESCAPED],
    ["run: |\n  kubectl apply -f - <<-END\n  a: {{ keys.x | yaml }}\n  END", ESCAPED],
    ["{% assign a = keys.x | json %}{% assign b = a %}cat <<END\n{{ b | raw }}\nEND", ESCAPED],
    [`{% capture a %}[${VALUE}]{% endcapture %}cat <<END\n{{ a | raw }}\nEND`, ESCAPED],
    [`#!/bin/sh\n# it's a '\ncurl -d '{\n"a": ${VALUE}}'`, ESCAPED],
    ["<a data='{{ keys.x | json | raw }}'>", ESCAPED],
    [`#!/bin/sh\ncat <<'END'\na: ${VALUE}\nEND`, PLAIN],
    [`cat <<END\nEND\n${VALUE}`, PLAIN],
    [`<<: *a\nb: 1 << 20\nc: ${VALUE}`, PLAIN],
    ["#!/bin/sh\nA={{ keys.x | json | raw }}", PLAIN],
    ["#!/bin/sh\ncat <<END | curl \\\n -u {{ keys.x | shell }}\nEND", "-u 'a$b'"],
    ["respond <<HTML\n{{ keys.x | line }}\nHTML", x],
    ['cat <<END\n{{ keys.x | replace: "$", "\\\\$" | line }}\nEND', "a\\$b"],
  ] as const) {
    assert.ok((await render(source, { x })).includes(wanted), source);
  }
});

test("a real shell passes each value on unchanged", async () => {
  const asJson = (output: string) => JSON.parse(output).password;
  const scripts = [
    [`cat <<END\n{"password": ${VALUE}}\nEND`, asJson],
    [`cat <<'END'\n{"password": {{ keys.x | yaml }}}\nEND`, asJson],
    [`${ASSIGNED}cat <<END\n{"password": {{ a | raw }}}\nEND`, asJson],
    [`printf %s '{\n"password": {{ keys.x | json | raw }}}'`, asJson],
    ['p={{ keys.x | shell }}\nprintf %s "$p"', String],
  ] as const;
  for (const value of ["ab$cd7", "it's <b>", 'a"b\\c', "`true`\nx"]) {
    for (const [source, read] of scripts) {
      const script = await render(source, { x: value }, [], SCRIPT);
      assert.equal(read(execFileSync("sh", ["-c", script], { encoding: "utf8" })), value, source);
    }
  }
});

test("a value that a shell would change, and that has no other spelling, is refused", async () => {
  for (const source of [
    `${ASSIGNED}A={{ a }}`,
    `cat <<END\na=${VALUE}\nEND`,
    "cat <<END\n{{ keys.x | shell }}\nEND",
    "cat <<END\n{{ keys.x | line }}\nEND",
  ]) {
    const options = { target: "run.sh" };
    await assert.rejects(render(source, { x }, [], options), /the shell would change/, source);
    assert.match(await render(source, { x: "a 5$" }, [], options), /a 5\$/);
  }
});

test("JSON is escaped if any branch or any use puts it into an expanding here-document", async () => {
  for (const source of [
    `{% if false %}cat <<'END'{% else %}cat <<END{% endif %}\n${VALUE}\nEND`,
    `sh <<'END'\ncat <<X\n${VALUE}\nX\nEND`,
    `sort <<END\na=${VALUE}\nEND`,
    `${ASSIGNED}cat <<END\n{{ a }}\nEND\necho '{{ a }}'`,
    `${ASSIGNED}cat <<END\n{{ a | default: 1 }}\nEND`,
    `${ASSIGNED}cat <<END\n{{ 1 | json | append: a }}\nEND`,
    "cat <<END\n{{ keys.x | json | strip_newlines | raw }}\nEND",
  ]) {
    assert.match(await render(source, { x: "$(a)" }), /\\u0024\(a\)/, source);
  }
});

test("single quotes in a script are found by the shell's rules", async () => {
  for (const before of [`a="$(curl -d '`, "curl -d'a=", "echo 'a\\' '", "echo $'\\'' '"]) {
    const file = await render(`${before}{{ keys.x | json | raw }}`, { x }, [], SCRIPT);
    assert.equal(file, before + ESCAPED);
  }
});

test("a value neither ends its here-document nor changes the text after it", async () => {
  for (const [source, harmful, harmless] of [
    ["cat <<'END'\nA={{ keys.x | env }}\nEND", "a\nEND\nb", "$a\nENDS\nb"],
    ["cat <<-END\nA={{ keys.x | shell }}\n\tEND", "a\n\tEND\nb", "END"],
    ["cat <<'END'\n{{ keys.x | line }}\nEND", "END", "THE END"],
    ["cat <<END\nA={{ keys.x | line }}\nEND", "a\\", "END"],
    ["cat <<END\n{{ keys.x | line }}{{ keys.x | line }}\nEND", "(a)$", "(a)"],
    ["cat <<END\n  END\n{{ keys.x | shell }}\nEND", "$a", "a"],
  ] as const) {
    await assert.rejects(render(source, { x: harmful }, [], SCRIPT), /the shell would/, source);
    assert.ok((await render(source, { x: harmless }, [], SCRIPT)).includes(harmless), source);
  }
});

test("JSON escapes what Terraform would interpolate, and what YAML takes for a line end", async () => {
  assert.equal(await render(VALUE, { x: "${a}" }, [], { target: "a.tf" }), '"\\u0024{a}"');
  assert.equal(await render(VALUE, { x: "\x85" }, [], { target: "a.yml" }), '"\\u0085"');
});

test("JSON escapes Terraform's directives, unless the expression has that syntax itself", async () => {
  for (const [source, wanted] of [
    [VALUE, '"5% \\u0025{a}"'],
    ['{{ keys.x | replace: "%{", "%%{" | json }}', '"5% %%{a}"'],
    ['{% assign a = keys.x | replace: "%{", "%%{" | json %}{{ a }}', '"5% %%{a}"'],
    ['{{ keys.x | replace: "${", "$${" | json }}', '"5% \\u0025{a}"'],
    ['{{ keys.y | default: "${var.y}" | json }}', '"${var.y}"'],
  ] as const) {
    assert.equal(await render(source, { x: "5% %{a}" }, [], { target: "a.tf" }), wanted);
  }
});

test("an expression that escapes Terraform's directives still gets no interpolation", async () => {
  const source = '{{ keys.x | replace: "%{", "%%{" | json }}';
  assert.equal(await render(source, { x: "${a}" }, [], { target: "a.tf" }), '"\\u0024{a}"');
});

test("a here-document of cat without an end line reaches to the end of the file", async () => {
  assert.ok((await render(`cat <<END\n[${VALUE}]`, { x })).includes(ESCAPED));
  await assert.rejects(render("cat <<END\n{{ keys.x | shell }}", { x }), /the shell would/);
  for (const before of ["Type cat <<END", 'sh -c "\ncat <<END\nEND"', "a = 1 << b"]) {
    assert.equal(await render(`${before}\n{{ keys.x | line }}`, { x }), `${before}\n${x}`);
  }
});

const HARMFUL = "{% assign a = keys.x | shell %}";
const HARMLESS = "{% assign a = 1 | shell %}";
const USE = "\ncat <<END\n{{ a }}\nEND\n";

test("a value is not refused for a place that only another value of its variable reaches", async () => {
  for (const source of [
    `${HARMFUL}A={{ a }}${HARMLESS}${USE}`,
    `${HARMLESS}${USE}${HARMFUL}A={{ a }}`,
    `{% for i in (1..2) %}${HARMLESS}${USE}${HARMFUL}{% endfor %}`,
    `${HARMLESS}{% if true %}${USE}${HARMFUL}{% endif %}`,
    `${HARMFUL}{% capture a %}1{% endcapture %}${USE}`,
    `${HARMFUL}{% liquid assign a = 1 %}${USE}`,
    `${HARMFUL}{% for a in (1..2) %}${USE}{% endfor %}`,
  ]) {
    assert.match(await render(source, { x }), /<<END\n'?1/, source);
  }
});

test("a value is refused if a branch, a loop or a copy takes it past another assignment", async () => {
  for (const source of [
    `${HARMFUL}{% if false %}${HARMLESS}{% endif %}${USE}`,
    `${HARMFUL}{% if false %}${HARMLESS}{% else %}${USE}{% endif %}`,
    `${HARMLESS}{% for i in (1..2) %}${USE}${HARMFUL}{% endfor %}`,
    `${HARMFUL}{% for a in (1..0) %}{% else %}${USE}{% endfor %}`,
    `{% case 1 %}{% when 1 %}${HARMFUL}{% when 1 %}${USE}{% endcase %}`,
    `${HARMFUL}{% assign b = a %}${HARMLESS}{% assign a = b %}${USE}`,
    `${HARMFUL}{% capture a %}-{{ a }}{% endcapture %}${USE}`,
  ]) {
    await assert.rejects(render(source, { x }), /the shell would/, source);
  }
});
