import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import fc from "fast-check";
import { Template } from "./template.ts";
import { render } from "./testkit.ts";

/** Each prints 42 if a shell runs any part of it. */
const ATTACKS = [
  "$(expr 40 + 2)",
  "`expr 40 + 2`",
  "; expr 40 + 2 #",
  "\nexpr 40 + 2\n",
  "\nEOF\nexpr 40 + 2\n",
  "'; expr 40 + 2; '",
  '"; expr 40 + 2; "',
  "\\'; expr 40 + 2 #",
  "`; expr 40 + 2; `",
];
const N = "a {{ keys.x | nginx }};";
const X = "{{ keys.x | shell }}";

function run(script: string): string {
  const { stdout, stderr } = spawnSync("/bin/sh", { input: script, encoding: "utf8" });
  return stdout + stderr;
}

/** Fails if the template makes a file in which /bin/sh runs a stored value. */
async function assertHarmless(source: string): Promise<void> {
  for (const x of ATTACKS) {
    const script = await render(source, { x }).catch(() => undefined);
    if (script !== undefined) assert.doesNotMatch(run(script), /42/, script);
  }
}

for (const [place, source] of Object.entries({
  "double quotes": `echo "a ${X}"`,
  "double quotes from an earlier line": `echo "a\n${X}"`,
  "single quotes from an earlier line": `echo 'a\n${X}'`,
  "quotes that a branch opens": `echo {% if true %}"{% else %}"{% endif %}${X}"`,
  "quotes that the last round of a loop opens": `echo {% for i in (1..2) %}${X}"{% endfor %}`,
  "quotes that a variable opens": `{% assign q = '"' %}echo {{ q | raw }}${X}{{ q | raw }}`,
  "quotes within quotes": `echo "$(echo "${X}")"`,
  "quotes after a pattern": `echo "$(case a in a) echo "${X}";; esac)"`,
  "quotes after an escaped space": `echo \\ #"\n${X}"`,
  "a comment": `true;# was ${X}`,
  "a comment whose line end is trimmed": `# a\n{%- if true -%}\na=${X}{% endif %}`,
  "a here-document": `cat <<EOF\n${X}\nEOF`,
  "a quoted here-document": `cat <<'EOF'\n${X}\nEOF`,
  "the second of two here-documents": `cat <<A <<B\nA\n${X}\nB`,
  "a here-document whose end is continued": `cat <<EOF\na\\\nEOF\n${X}\nEOF`,
  "a here-document whose end is indented": `cat <<EOF\n\tEOF\n${X}\nEOF`,
  "a here-document after quotes of two lines": `cat <<EOF "\nEOF\n"\n${X}\nEOF`,
  "quotes after a here-document": `cat <<EOF\n"\nEOF\necho "\n${X}"`,
  "quotes with escapes": `echo $'a\\'\n${X}'`,
  backquotes: `echo \`echo ${X}\``,
  arithmetic: `echo $((1 + ${X}))`,
  "a default": `echo "\${a:-"${X}"}"`,
  "the place after a backslash": `echo \\${X}`,
  "echo in quotes": 'echo "\n{% liquid\n  echo keys.x | shell\n  echo 1 %}"',
  assign: '{% assign q = keys.x | shell %}echo "{{ q | raw }}"',
  "assign, by way of other filters":
    '{% assign q = keys.x | shell | split: "," %}' +
    '{% for p in q %}echo "{{ p | strip | raw }}"{% endfor %}',
  capture: `{% capture q %}${X}{% endcapture %}echo "{{ q | raw }}"`,
  "quotes in a capture": `{% capture q %}echo "\n${X}"{% endcapture %}sh -c {{ q | shell }}`,
  "JSON in quotes from an earlier line": 'echo "\n{{ keys.x | json }}"',
  "a here-document with its word in other letters":
    "cat <<END\n  end\na {{ keys.x | nginx }};\nEND",
  "a here-document with its word indented": "cat <<END\n  END\na {{ keys.x | nginx }};\nEND",
  "the middle of a word of nginx": "{% assign h = keys.x | nginx %}a http://{{ h | raw }};",
  "a word of nginx that begins with a colon": "{% assign h = keys.x | nginx %}a :{{ h | raw }};",
  "nginx in the second here-document": `cat <<A <<B\nA\n${N}\nB\n`,
  "nginx after a continued end": `cat <<END\na\\\nEND\n${N}\nEND\n`,
  "nginx after an end with spaces": `cat <<-END\n  END\n${N}\nEND\n`,
  "nginx in an indented script": `if true; then\n  cat <<END\n  END\n${N}\nEND\nfi\n`,
  "nginx after a part of the word": `cat <<END-X\nEND\n${N}\nEND-X\n`,
  "nginx in a here-document that a digit ends": `cat <<1\n${N}\n1\n`,
  "nginx in a here-document": "cat <<EOF\na {{ keys.x | nginx }};\nEOF",
})) {
  test(`a stored value does not become a command in ${place}`, async () => {
    await assertHarmless(source);
    await assert.rejects(render(source, { x: "a" }), /^Error: t:\d+:\d+: .*quote/);
  });
}

test("JSON is harmless where a script has it as a word, or in single quotes", async () => {
  await assertHarmless("echo {{ keys.x | json }}");
  await assertHarmless("echo -d'a: {{ keys.x | json }}'");
});

test("a word does not end a here-document", async () => {
  const source = "cat <<-'EOF'\n{% for pair in keys %}\t{{ pair[1] }}\n{% endfor %}EOF\n";
  assert.equal(run(await render(source, { a: "EOFS", b: "pwd" })), "EOFS\npwd\n");
  const message = "t:2:24: the value would end a here-document";
  await assert.rejects(render(source, { a: "EOF", b: "pwd" }), { message });
});

test("an ordinary script gets its values whole", async () => {
  const source = `#!/bin/sh
# It's "made" by quord.
here="$(dirname "$0")/\${0##*/}" n=$((1 + $#)) now=\`echo "a"\` text='two
lines' end="^a$"
case $n in 1) a=--x=${X};; esac
b=$(printf %s. \\
  ${X}) # it's the same
{% capture inner %}printf %s ${X}{% endcapture -%}
printf %s "$a" "$b" </dev/null; sh -c {{ inner | shell }}
cat <<EOF
$n
EOF`;
  for (const x of ATTACKS) assert.equal(run(await render(source, { x })), `--x=${x}${x}.${x}1\n`);
});

for (const line of [
  'usage() {\n  cat <<EOF >&2\nIt\'s "$0" in $(pwd)\nEOF\n}',
  ": <<-'END' >\"/dev/null\"\n\tit's $( \\\n\tEND",
  'a="$(cat <<\\END-1 2>${b}/dev/null\n")\nEND-1\n)"',
  "IFS=$'\\n\\t'",
  'here="$(cd "$(dirname "$0")" && pwd)"',
  ': "${A:-"a b"}" ${B:-${C:-$(pwd)}} "${D:-\'\'}" "${0#\\/}"',
  ': $(( (1 + ${#0}) * 2 )) "5$, or 6$\'s" "$(echo \\"a#b)" `echo \\$`',
  ': {{ "" | split: "," | shell }} a',
]) {
  test(`a script gets its values after ${JSON.stringify(line)}`, async () => {
    const x = ATTACKS.join(" ");
    assert.equal(run(await render(`${line}\nprintf %s ${X}`, { x })), x);
  });
}

for (const source of [
  "run: |\n  cat <<EOF\n  it's\n  EOF\nname: X",
  "cat >a.json <<'EOF'\n{\"a\": X}\nEOF",
  "size = 1 << 20\nname = X",
  'screen: 27" wide\nname: X',
]) {
  test(`JSON has its place in ${JSON.stringify(source)}`, async () => {
    const file = await render(source.replace("X", "{{ keys.x | json }}"), { x: "a" });
    assert.equal(file, source.replace("X", '"a"'));
  });
}

test("raw writes text that was quoted earlier, outside of other quotes", async () => {
  const list = "{% capture list %} {{ keys.x | json }}, 1 {% endcapture %}";
  for (const [source, file] of [
    [`${list}a: [ {{ list | raw }}], [{{ list | strip | raw }}]`, 'a: [  "a b", 1 ], ["a b", 1]'],
    [`${list}a: "{{ keys.x | raw }}" 'b {{ keys.x | json | raw }}'`, `a: "a b" 'b "a b"'`],
    ["{% assign q = keys.x | shell %}a={{ q | raw }}", "a='a b'"],
  ] as const) {
    assert.equal(await render(source, { x: "a b" }), file);
  }
});

test("a value in the quotes or the comment of its own line is found without a cluster", () => {
  for (const source of [
    `echo "Hello ${X}"`,
    `a='${X}'`,
    '{"a": "{{ keys.x | json: 2 }}"}',
    'a "\\"{% if keys.rare %}{{ keys.x | nginx }}{% endif %}";',
    `a=1 # was ${X}`,
    `# made by quord\n{%- if true -%}\na=${X}{% endif %}`,
    'a="{% echo keys.x | shell %}"',
    'a="{% liquid\n  echo keys.x | shell\n  echo 1 %}"',
  ]) {
    const parse = () => new Template("t", Buffer.from(source), { prefix: "a/" });
    assert.throws(parse, /^Error: t:\d:\d+: \w+ writes its own/, source);
  }
});

test("whatever stands around a quoted value, a shell does not run it", async () => {
  const marks = [
    "$'",
    "'",
    '"',
    "`",
    "\\",
    "$",
    "$(echo ",
    "${a:-",
    "$((",
    "(",
    ")",
    "}",
    "#",
    " #",
  ];
  const pieces = [...marks, " ", "a", "\\\n", "\necho ", ";echo ", "<<EOF\n", "\nEOF\necho "];
  const text = fc.array(fc.constantFrom(...pieces), { maxLength: 5 }).map((all) => all.join(""));
  const x = ATTACKS.join(" ");
  for (const [before, after] of fc.sample(fc.tuple(text, text), 200)) {
    const script = await render(`echo ${before}${X}${after}`, { x }).catch(() => undefined);
    if (script !== undefined) assert.doesNotMatch(run(script), /42/, script);
  }
});

test("nginx, JSON and YAML take a quoted value only as a whole word", async () => {
  for (const source of [
    "proxy_pass http://{{ keys.x | nginx }};",
    "return 200 'a\n{{ keys.x | nginx }}';",
    'a "\\"{% if true %}{{ keys.x | nginx }}{% endif %}";',
    '{"a": "{{ keys.x | json: 2 }}"}',
    'a: ["b\n  {{ keys.x | yaml }}"]',
    "a: [b{{ keys.x | yaml }}]",
    "# {{ keys | json: 2 }}",
    "cat <<EOF\na: {{ keys.x | yaml }}\nEOF",
  ]) {
    await assert.rejects(render(source, { x: "" }), /^Error: t:\d:\d+: \w+ writes its own/, source);
  }
  for (const source of [
    `# it's X\n"it's": X\nit's: [X,{"a":X}]\n<<: *b\nc: 'd''"'\ne = f(X)`.replaceAll(
      "X",
      "{{ keys.x | json }}",
    ),
    `# it's X\nif ($a ~ "b'{") { set $c X;}\nd a#"b \${e}f\n X;`.replaceAll(
      "X",
      "{{ keys.x | nginx }}",
    ),
    'a: 5" or {{ keys.x | json | raw }}',
  ]) {
    assert.equal(await render(source, { x: "" }), source.replaceAll(/{{.*?}}/g, '""'));
  }
});

test("an escaped value gives no attribute a value, and ends no string of a script", async () => {
  const x = "a onclick=b()`${c}\\\n</script>'\"";
  assert.doesNotMatch(await render("{{ keys.x | escape }}", { x }), /[=(`$\\\n<'"]/);
});

test("a plain word does not end a here-document by beginning a line with its word", async () => {
  const source = "a=$(cat <<EOF\n{{ keys.x }} $(date)\nEOF\n)";
  await assert.rejects(render(source, { x: "EOFid" }), /would end a here-document/);
  assert.match(await render(source, { x: "id" }), /^id /m);
});

test("a # right after a value begins no comment", async () => {
  assert.equal(await render("u={{ keys.x }}#{{ keys.x | shell }}", { x: "a" }), "u=a#'a'");
});
