/**
 * Tests the quoting filters whose real readers `npm test` lacks. Each reader must read back tricky
 * and random values.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { escape, nginx, properties } from "../../../../src/apps/language/liquid/quoting.ts";
import { accepted, sampleTexts } from "../../../../src/apps/language/testkit.ts";
import { say } from "../../../lib/cluster/command.ts";
import { endWithUs, freePort, freshDir, run } from "../../../lib/processes.ts";
import { findProgram, needProgram } from "../../../lib/system-programs.ts";
import { eventually } from "../../../lib/until.ts";

/** Loads a file as Latin-1 and as UTF-8, and prints each name and value as hex of UTF-8. */
const JAVA = `String hex(Object text) {
  return HexFormat.of().formatHex(((String) text).getBytes(StandardCharsets.UTF_8));
}
void main(String[] args) throws IOException {
  Properties latin = new Properties(), utf8 = new Properties();
  latin.load(new FileInputStream(args[0]));
  utf8.load(new FileReader(args[0], StandardCharsets.UTF_8));
  if (!latin.equals(utf8)) throw new Error("the two encodings differ");
  latin.forEach((name, value) -> IO.println(hex(name) + "=" + hex(value)));
}`;

/** Prints the attributes and the text of each element. */
const PYTHON = `import html.parser, json, sys
found = []
class Reader(html.parser.HTMLParser):
    def handle_starttag(self, tag, attributes): found.append([it[1] for it in attributes] + [""])
    def handle_data(self, text): found[-1][-1] += text
Reader().feed(open(sys.argv[1], encoding="utf-8").read())
print(json.dumps(found))`;

export async function checkReaders(): Promise<void> {
  await Promise.all([checkNginx(), checkJava(), checkHtml()]);
}

async function checkNginx(): Promise<void> {
  const texts = accepted(nginx, await sampleTexts());
  const [folder, port] = [freshDir(), await freePort()];
  const locations = texts.map((text, i) => `location = /${i} { return 200 ${nginx(text)}; }`);
  const temps = "client_body proxy fastcgi scgi uwsgi".replace(/\w+/g, "$&_temp_path temp;");
  writeFileSync(
    join(folder, "conf"),
    `daemon off; master_process off; pid pid; error_log stderr; events {}
    http { access_log off; ${temps} server { listen 127.0.0.1:${port}; ${locations.join("\n")} } }`,
  );
  const args = ["-p", folder, "-e", "stderr", "-c", "conf"];
  endWithUs(spawn(needProgram("nginx"), args, { stdio: "inherit" }));
  for (const [i, text] of texts.entries()) {
    const answer = await eventually(() => fetch(`http://127.0.0.1:${port}/${i}`));
    assert.equal(Buffer.from(await answer.arrayBuffer()).toString(), text);
  }
  say(`nginx reads back ${texts.length} values`);
}

async function checkJava(): Promise<void> {
  if (findProgram("javac") === undefined) return say("skipped for properties: needs a JDK 25");
  const texts = [...new Set(await sampleTexts())];
  const file = texts.map((text) => `${properties(text)}=${properties(text)}\n`).join("");
  const printed = await printedBy("java", fileOf("Read.java", JAVA), fileOf("properties", file));
  const stored = texts.map((text) => Buffer.from(text).toString("hex")).map((it) => `${it}=${it}`);
  assert.deepEqual(printed.trimEnd().split("\n").sort(), stored.sort());
  say(`Java reads back ${texts.length} names and values`);
}

async function checkHtml(): Promise<void> {
  const texts = await sampleTexts();
  const page = texts.map(escape).map((it) => `<p a="${it}" b='${it}'>${it}</p>`);
  const printed = await printedBy(
    "python3",
    fileOf("read.py", PYTHON),
    fileOf("page", page.join("")),
  );
  assert.deepEqual(
    JSON.parse(printed),
    texts.map((text) => [text, text, text]),
  );
  say(`Python's parser of HTML reads back ${texts.length} values`);
}

function fileOf(name: string, text: string): string {
  const path = join(freshDir(), name);
  writeFileSync(path, text);
  return path;
}

async function printedBy(program: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { timeoutMs: 120_000 });
  assert.equal(code, 0, stderr);
  return stdout;
}
