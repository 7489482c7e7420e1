import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { main } from "../main.ts";

async function adviceFor(line: string): Promise<string> {
  let text = "";
  const out = { isTTY: true, write: (chunk: unknown) => (text += chunk) };
  const io = { stdin: Readable.from([]), stdout: out, stderr: out };
  await main(line.split(" "), { NO_COLOR: "1" }, io);
  return text;
}

test("a command that lacks an argument gets no example that deletes", async () => {
  const lines = ["del", "compaction", "member remove", "lease revoke", "role revoke-permission"];
  for (const line of [...lines, "user delete", "role delete", "policy delete"])
    assert.match(await adviceFor(line), /^(?!.*For example).*Usage: /s, line);
  assert.match(await adviceFor("import a.yaml"), /^(?!.*--prune).*For example/s);
  assert.doesNotMatch(await adviceFor("rollback"), /--to 2(?! --dry-run)/);
});

test("a wrong flag of a command that deletes does not lead to a wider range", async () => {
  for (const command of ["del", "rollback"]) {
    assert.match(await adviceFor(`${command} shop -r`), /with a slash/);
    for (const flag of ["--from", "--from-rev"])
      assert.match(await adviceFor(`${command} shop ${flag} 3`), /^(?!.*from-key).*--to /s);
  }
});

test("the value of a needed flag is not offered as the start of a range", async () => {
  assert.match(await adviceFor("rollback --to 3 -a"), /rollback --to <revision\|time> -- <key>\n/);
  assert.match(await adviceFor("import -a"), /import --prefix <prefix> -- <file>\n/);
});
