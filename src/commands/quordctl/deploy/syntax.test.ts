import assert from "node:assert/strict";
import { test } from "node:test";
import { syntaxAdvice } from "./syntax.ts";

interface Options {
  present?: string;
  noParse?: string[];
}

/** The refusal of `deploy KEY PATH`, or "" if the file may go. */
function said(line: string, file: string | Buffer, { present, noParse = [] }: Options = {}) {
  const [key, path] = line.split(" ") as [string, string];
  const task = { name: key, patterns: { include: [], exclude: [], noParse } };
  const before = present === undefined ? undefined : Buffer.from(present);
  const change = { key, isDelete: false, present: before, staged: Buffer.from(file) };
  return syntaxAdvice(task, path, [change])?.join("\n") ?? "";
}

test("a file is parsed by the ending of the key, or else by its own", () => {
  assert.match(said("a.yaml -", "a: [1\n"), /is not valid YAML: line \d/);
  assert.match(said("a.json a.yaml", "{a: 1}"), /not valid JSON/);
  assert.match(said("a a.toml", "a = = 1"), /not valid TOML/);
  assert.equal(said("nginx.conf -", "a: [1\n"), "");
});

test("what is plainly no settings file is refused, although it parses", () => {
  const start = "standard input should be a YAML file, but ";
  const findings = {
    "app.yaml": "is only the name of a file",
    "<html>": "is HTML or XML, such as the error page of a download",
    "Not Found": "has no setting",
  };
  for (const [file, finding] of Object.entries(findings))
    assert.equal(said("a.yaml -", file).split("\n")[0], start + finding);
});

test("a file may be empty if it is new, but not if it had content", () => {
  for (const line of ["a.yaml a.yaml", "nginx.conf new"]) {
    assert.equal(said(line, "\n"), "");
    assert.match(said(line, "\n", { present: "a: 1" }), /is empty/);
    assert.equal(said(line, "\n", { present: "a: 1", noParse: ["*"] }), "");
  }
});

test("UTF-16 is refused, also where its format allows that, unless the readers expect it", () => {
  const wide = Buffer.from("\ufeffa: 1\n", "utf16le");
  for (const line of ["a.yaml wide", "nginx.conf wide"])
    assert.match(said(line, wide), /is in UTF-16.*UTF-8/);
  for (const line of ["task.xml wide", "keys.REG wide", "k setup.ps1"])
    assert.equal(said(line, wide), "", line);
});

test("the flag of a refusal covers all refused files, however many and however named", () => {
  const odd = ["a b.yml", "!c.yml", "#d.yml", "[e],f.yml", 'g"\\*.yml', "h\n.yml", "文件.yml"];
  const many = Array.from({ length: 30 }, (_, at) => `d/${at}.yml`);
  for (const paths of [odd, many]) {
    const staged = Buffer.from("a: [");
    const changes = paths.map((path) => ({
      key: `shop/${path}`,
      isDelete: false,
      present: undefined,
      staged,
    }));
    const adviceWith = (noParse: string[]) =>
      syntaxAdvice(
        { name: "shop/", patterns: { include: [], exclude: [], noParse } },
        ".",
        changes,
      );
    const [, patterns] = /--no-parse='(\S+)'$/.exec(adviceWith([])!.at(-1)!)!;
    if (paths === many) assert.equal(patterns, "/d/*.yml");
    assert.equal(adviceWith(patterns!.split(",")), undefined);
  }
});
