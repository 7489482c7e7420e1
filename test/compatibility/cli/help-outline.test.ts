import assert from "node:assert/strict";
import { test } from "node:test";
import { candidateNames, helpOutline } from "./help-outline.ts";

const HELP = `Stores a value.

Usage:
  tool put <key> <value> [flags]
  tool put [command]

Examples:
  tool put a b

Available Commands:
  all         Stores all values
  one         Stores one value

Flags:
  -h, --help           help for put
      --lease string   the lease of the key (default "0")
      --quiet          says nothing
`;

/** Changes that the comparison of command lines must notice. */
const CHANGES: readonly (readonly [what: string, from: string, to: string])[] = [
  ["a usage line", "<key> <value>", "<key>"],
  ["a command that is missing", "  one         Stores one value\n", ""],
  ["a command with another name", "  one  ", "  two  "],
  ["a flag that is missing", "      --quiet          says nothing\n", ""],
  ["a flag with another name", "--quiet ", "--silent"],
  ["the type of a flag", "--lease string", "--lease int   "],
  ["a default", '(default "0")', '(default "1")'],
  ["a default that is missing", ' (default "0")', ""],
  ["the short name of a flag", "-h, --help", "    --help"],
];

for (const [what, from, to] of CHANGES) {
  test(`the outline of a help text shows ${what}`, () => {
    const changed = HELP.replace(from, to);
    assert.notEqual(changed, HELP);
    assert.notEqual(helpOutline(changed), helpOutline(HELP));
  });
}

test("other sentences, headings, examples and line breaks give the same outline", () => {
  const reworded = HELP.replace("Stores a value.", "Puts a value\nunder a key.")
    .replace("tool put a b", "tool put k v")
    .replace("Available Commands:\n", "Many values\n")
    .replace("  one         Stores one value", "\nOne value\n  one         Stores just one")
    .replace("the lease of the key", "the lease\n                       that deletes the key");
  assert.notEqual(reworded, HELP);
  assert.equal(helpOutline(reworded), helpOutline(HELP));
});

test("the error beside a help text stays as it is, and so does any other text", () => {
  const error = "Error: unknown flag: --loud";
  assert.ok(helpOutline(`${error}\n${HELP}`).split("\n").includes(error));
  const text = "key\n  value\n";
  assert.equal(helpOutline(text), text);
});

test("candidates are compared by their names", () => {
  assert.equal(candidateNames("get\tReads keys\nput\n:4\n"), "get\nput\n:4\n");
});
