import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import type { Instance } from "../../client/directory/index.ts";
import { pairOf } from "./keys.ts";
import { Template } from "./template.ts";

/** Values that mean something to a shell, to YAML, to JSON, to nginx or to a page. */
export const TRICKY_TEXTS: readonly string[] = [
  ["", " ", "1.10", "007", "no", "null", "~", "*", "-n", "München", "😀", "__proto__"],
  ["'", '"', "\\", "\\'", '\\"', "\\n", "a\\", "'; echo x; '", "$(echo x)", "`echo x`", "$HOME"],
  ["a: b", "- a", "# a", "&a", "*a", "!!binary a", "{a}", "[a]", "\n---\na", "%YAML", "|"],
  ['"; return 500; #', "a; } server {", "</script>", "a\r\nb: c", "\t", "\n", "\0", "\x1b[2J"],
  ["\x7f", "\x85", "\xa0", "\u2028", "\u2029", "\ufeff", "\ufffe", "\uffff"],
].flat();

/** Each prints 9999999 if a shell runs any part of it. No process id, as of `$$`, is that high. */
export const ATTACKS: readonly string[] = [
  "$(expr 9999990 + 9)",
  "`expr 9999990 + 9`",
  "; expr 9999990 + 9 #",
  "\nexpr 9999990 + 9\n",
  "\nEOF\nexpr 9999990 + 9\n",
  "'; expr 9999990 + 9; '",
  '"; expr 9999990 + 9; "',
  "\\'; expr 9999990 + 9 #",
  "`; expr 9999990 + 9; `",
  ",; expr 9999990 + 9 #,",
];

type Values = Readonly<Record<string, string | Uint8Array>>;

/** The file that a template makes of these keys and of these instances of `api`. */
export async function render(
  source: string | Uint8Array,
  values: Values = {},
  api: readonly Instance[] = [],
  target = "file",
): Promise<string> {
  const pairs = Object.entries(values).map(([name, value]) =>
    pairOf(
      { key: Buffer.from(`shöp/${name}`), value: Buffer.from(value) },
      Buffer.byteLength("shöp/"),
    ),
  );
  const given = { prefix: "shöp/", services: ["api"], target };
  const snapshot = { pairs, services: new Map([["api", api]]) };
  return Buffer.from(
    await new Template("t", Buffer.from(source), given).render(snapshot),
  ).toString();
}

/** What a real shell prints for a script. */
export function run(script: string, shell = "sh"): string {
  const { stdout, stderr } = spawnSync(shell, { input: script, encoding: "utf8" });
  return stdout + stderr;
}

/** Fails if the template makes a file in which a shell runs the value of `keys.x`. */
export async function assertHarmless(source: string, attacks = ATTACKS): Promise<void> {
  for (const x of attacks) {
    const script = await render(source, { x }).catch(() => undefined);
    if (script === undefined) continue;
    for (const shell of ["sh", "bash"]) assert.doesNotMatch(run(script, shell), /9999999/, script);
  }
}
