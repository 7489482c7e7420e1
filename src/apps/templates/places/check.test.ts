import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parse } from "yaml";
import { Template } from "../template.ts";
import { ATTACKS, assertHarmless, render, run } from "../testkit.ts";

const N = "a {{ keys.x | nginx }};";
const X = "{{ keys.x | shell }}";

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
  "the middle of a word of nginx": "{% assign h = keys.x | nginx %}a http://{{ h | raw }};",
  "a word of nginx that begins with a colon": "{% assign h = keys.x | nginx %}a :{{ h | raw }};",
  "a word of nginx that has <<": "a x<<{{ keys.x | nginx }};",
  "a word of nginx that has a no-break space":
    "{% assign h = keys.x | nginx %}a \xa0{{ h | raw }};",
})) {
  test(`a stored value does not become a command in ${place}`, async () => {
    await assertHarmless(source);
    await assert.rejects(render(source, { x: "a" }), /^Error: t:\d+:\d+: .*quote/);
  });
}

for (const [place, source] of Object.entries({
  "with an ordinary end": `cat <<EOF\n${N}\nEOF`,
  "with its word in other letters": `cat <<END\n  end\n${N}\nEND`,
  "with its word indented": `cat <<END\n  END\n${N}\nEND`,
  "that is indented itself": `if true; then\n  cat <<END\n  END\n${N}\nEND\nfi\n`,
  "that is the second of its line": `cat <<A <<B\nA\n${N}\nB\n`,
  "that is the second of a continued line": `cat <<A \\\n<<B\nA\n${N}\nB\n`,
  "after a continued end": `cat <<END\na\\\nEND\n${N}\nEND\n`,
  "after an end with spaces": `cat <<-END\n  END\n${N}\nEND\n`,
  "after a part of its word": `cat <<END+X\nEND\n${N}\nEND+X\n`,
  "whose word is a digit": `cat <<1\n${N}\n1`,
  "whose word is a sign": `cat <<!\n${N}\n!\n`,
  "by way of a capture": `{% capture n %}${N}{% endcapture %}cat <<EOF\n{{ n | raw }}\nEOF`,
})) {
  test(`a shell changes no value of nginx in a here-document ${place}`, async () => {
    await assertHarmless(source);
    await assert.rejects(
      render(source, { x: "\\" }),
      /^Error: t:\d+:\d+: nginx does not quote for/,
    );
    assert.match(run(await render(source, { x: "b; c" })), /^a "b; c";$/m);
  });
}

test("a script in YAML is checked only up to the end of its here-document", async () => {
  const source =
    "<<: *a\nrun: |\n  cat <<EOF\n  {{ keys.x | json }}\n  EOF\nb: {{ keys.y | yaml }}";
  assert.match(await render(source, { x: "$a", y: "\\" }), /"\\u0024a"\n {2}EOF\nb: "\\\\"$/);
  await assert.rejects(render(source, { x: "\\", y: "" }), /^Error: t:4:3: json does not quote/);
});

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
  ': "$( (true) | cat)"',
  ": <<'END' >\"${D:-/dev}/$(echo null)\" \\\n  2>&1 # it's\n\"\nEND",
  ': "^a$\\"" \'b\'',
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
    const load = () => new Template("t", Buffer.from(source), { prefix: "a/", target: "f" });
    assert.throws(load, /^Error: t:\d:\d+: \w+ writes its own/, source);
  }
});

const AROUND = [
  ["$'", "'", '"', "`", "\\", "$", "$(echo ", "${a:-", "$((", "(", ")", "}", "#", " #", " ", "a"],
  ["1", "a: ", "\\\n", "\necho ", ";echo ", "<<EOF\n", "<<'EOF'\n", "<<EOF ", "\n", "\nEOF\necho "],
].flat();

for (const filter of ["shell", "json", "nginx", "escape"]) {
  test(`whatever stands around a value of ${filter}, a script does not run it`, async () => {
    const text = fc.array(fc.constantFrom(...AROUND), { maxLength: 5 }).map((all) => all.join(""));
    // nginx refuses `$` and line ends anywhere.
    const attacks = ATTACKS.filter((attack) => filter !== "nginx" || !/[$\n]/.test(attack));
    await fc.assert(
      fc.asyncProperty(text, text, fc.subarray(attacks, { minLength: 1 }), (before, after, xs) =>
        assertHarmless(`#!/bin/sh\necho ${before}{{ keys.x | ${filter} }}${after}`, [xs.join(" ")]),
      ),
      { numRuns: 200 },
    );
  });
}

test("a script gives files of other formats their values whole", async () => {
  const source = `#!/usr/bin/env bash
cat <<'END'
it's {{ keys.x | json }}
END
cat <<END
$(echo 1) {{ keys.x | escape }}
END
echo "{{ keys.x | escape }}" '{{ keys.x | escape }}' {{ keys.x | nginx }} {{ 2 | json }}`;
  const page = "a; &#34;b&#34;";
  assert.equal(
    run(await render(source, { x: 'a; "b"' })),
    `it's "a; \\"b\\""\n1 ${page}\n${page} ${page} a; "b" 2\n`,
  );
  const bare = render("echo {{ keys.x | escape }}", { x: "; id" }, [], "run.sh");
  await assert.rejects(bare, /^Error: t:1:6: escape does not quote for a shell/);
});

test("a value for a shell adds no line to a file that another program reads first", async () => {
  const source = `* * * * * root job ${X}\n`;
  for (const target of [
    "/etc/cron.d/shop",
    "/etc/systemd/system/shop.service",
    "/etc/systemd/system/shop.service.d/run.conf",
    "/etc/nginx/conf.d/shop.conf",
    "/etc/haproxy/haproxy.cfg",
    "/etc/crontabs/root",
    "shop.timer",
    "Dockerfile",
    "app.Dockerfile",
    "compose.yml",
  ]) {
    for (const x of ["\n* * * * * root id #", "a\u2028b"]) {
      await assert.rejects(render(source, { x }, [], target), /contains a line end/, target);
    }
    assert.match(await render(source, { x: "it's" }, [], target), /job 'it'\\''s'$/m);
    assert.match(await render(`#!/bin/sh\n${X}`, { x: "a\nb" }, [], target), /'a\nb'$/);
  }
  for (const x of ["\\", "\\'", "'\\"]) {
    await assert.rejects(render(source, { x }, [], "a.service"), /contains a backslash/);
    assert.equal(
      await render(`a: |\n  ${X}`, { x }, [], "a.yml"),
      await render(`a: |\n  ${X}`, { x }),
    );
  }
  assert.equal(await render(`A=${X}`, { x: "a\nb" }, [], "/etc/default/nginx"), "A='a\nb'");
});

test("a value adds no header to a server's file", async () => {
  for (const source of ["map $a $b { /old/ {{ keys.x | json }}; }", "a\n{{ keys.x | yaml }};"]) {
    const file = (x: string): Promise<string> => render(source, { x }, [], "/etc/nginx/a.conf");
    await assert.rejects(file("a\r\nSet-Cookie: b"), /would begin a new header/);
    assert.match(await file("a\\n"), /"a\\\\n"/);
  }
});

test("a script is known by its first line after a tag, and escape is followed into it", async () => {
  await assertHarmless("{% assign a = 1 %}\n#!/bin/sh\necho {{ keys.x | nginx }}");
  await assertHarmless("#!/bin/sh\n{% assign a = keys.x | escape %}echo {{ a | raw }}");
  await assertHarmless("#!/bin/sh\ncat <<'EOF' - \\\n  {{ keys.x | escape }}\nEOF");
});

test("whatever a value is, a file of YAML keeps its structure", async () => {
  const shapeOf = (text: string): string =>
    JSON.stringify(parse(text), (_, value) => (typeof value === "string" ? "" : value));
  const places = ["a: X", "a: [X, b]", "a: [--b=X, c]", "- A=X", "a: {b: c X}", "a: echo X b"];
  const pieces = fc.constantFrom("a", " ", ",", ": ", " #", "]", "}", "'", '"', "\\", "\n", ":");
  const file = (source: string, x: string): Promise<string> => render(source, { x }, [], "a.yml");
  for (const x of fc.sample(fc.string({ unit: pieces, maxLength: 5 }), 100)) {
    for (const filter of ["yaml", "shell", "escape"]) {
      for (const place of [...places, "a: |\n  echo X\nb: c"]) {
        const source = place.replace("X", `{{ keys.x | prepend: "a" | append: "a" | ${filter} }}`);
        const text = await file(source, x).catch(() => undefined);
        if (text !== undefined) assert.equal(shapeOf(text), shapeOf(await file(source, "")), text);
      }
    }
  }
  for (const [source, x] of [
    ["a: [--b={{ keys.x }}]", "a,--root"],
    ["a: [--b={{ keys.x }}]", ",--root"],
    ["a: [--b, {{ keys.x }}]", "a,--root"],
    ["a: [--b, # was [\n  {{ keys.x }}]", "a,--root"],
    ["{% capture a %}[--b={{ keys.x }}]{% endcapture %}a: {{ a | raw }}", "a,--root"],
    ["- --b={{ keys.x }}\n", "a:"],
    ["- {{ keys.x }}", "[::1]:80"],
  ] as const)
    await assert.rejects(file(source, x), /would end a scalar of YAML/, source);
  assert.equal(await file("a: [{{ keys.x }}]", "b,c"), "a: [b,c]");
  assert.deepEqual(parse(await file("a: [ # hosts\n  {{ keys.x }}]", "b,c")), { a: ["b", "c"] });
  const joined = 'a: [\n  {{ keys.x | split: " " | join: "," }}\n  ]';
  assert.deepEqual(parse(await file(joined, "b c")), { a: ["b", "c"] });
  const whole = "a: [{{ keys.x | yaml }}, {{ keys | json }}]\nb: |\n  echo {{ keys.x | shell }}\n";
  const x = "c, d: [it's] #";
  assert.deepEqual(parse(await file(whole, x)).a, [x, { x }]);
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

test("a plain word in a capture does not end a here-document", async () => {
  const source = "{% capture a %}{{ keys.x }}{% endcapture %}cat <<'A B'\nA {{ keys.y }}\nA B";
  await assert.rejects(render(source, { x: "", y: "B" }), /^Error: t:2:3: the value would end/);
  const kept = "{% capture a %}{{ keys.x }}{% endcapture %}cat <<EOF\n{{ a | raw }}\nEOF";
  await assert.rejects(render(kept, { x: "EOF" }), /^Error: t:1:16: the value would end/);
});

test("a # right after a value begins no comment", async () => {
  assert.equal(await render("u={{ keys.x }}#{{ keys.x | shell }}", { x: "a" }), "u=a#'a'");
});
