/** What `deploy` refuses before it connects. `deploy/session.test.ts` has the rest. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../../test/lib/processes.ts";
import { runCtl } from "../testkit.ts";

const dir = freshDir();

/** The status and the error. Nothing listens at the endpoint, so only a refusal comes at once. */
async function said(line: string, stdin?: string): Promise<string> {
  const env = { ETCDCTL_ENDPOINTS: `unix://${dir}/none`, ETCDCTL_COMMAND_TIMEOUT: "10ms" };
  const { status, err } = await runCtl(["deploy", ...line.split(" ")], { env, stdin: stdin ?? "" });
  return `${status} ${err}`;
}

function saved(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

test("a wrong command line is refused with what to write instead", async () => {
  const refusals: Record<string, RegExp> = {
    "k --yes": /needs a key and a file\n +quordctl deploy k FILE\n.*without "<"/,
    "k f web2 --machines web1": /but got 3 arguments\n.*\n.*by commas/,
    "k f --continue": /no file.*\n +quordctl deploy k --continue\n/,
    "--abort -- -k f": /quordctl deploy --abort -- -k\n/,
    "k --continue --abort": /give only one of them/,
    "k --abort --machines web1": /leave out --machines/,
    "k f --machines=": /--machines has an empty name/,
    "k f --machines a,b --skip b": /"b" is in --machines and in --skip/,
    "k f --prune --yes": /--prune needs a prefix that ends in a slash/,
    "k f --exclude a --yes": /--exclude needs a prefix that ends in a slash/,
    "k/ --to 5 --include a --yes": /--include needs a prefix .* and a folder/,
    "k/ d --exclude= --yes": /--exclude has an empty pattern/,
    "k/ d --exit-code --yes": /--exit-code needs --dry-run/,
    "k/ d --to 5 --yes": /--to needs one key or prefix, and no file/,
    "k f --min 0": /--min must be at least 1/,
    "k f --force": /--force needs --abort/,
    "rollout-stages/ d --yes": /keeps its own keys/,
    "k f --batch 0": /--batch "0": expected a number/,
    "k f --hold=-1s": /--hold must not be negative/,
    "k f --wait 0": /would fail each batch/,
    "k f": /no terminal to ask at: add --yes/,
    "k --abort": /no terminal to ask at/,
    "k -": /standard input has the file, and cannot answer: add --yes/,
  };
  for (const [line, error] of Object.entries(refusals)) {
    assert.match(await said(line), new RegExp(`^128 Error: .*${error.source}`, "s"), line);
  }
});

test("a file that cannot be read is refused, and swapped arguments are put in order", async () => {
  assert.match(await said(`k ${dir}/no --yes`), /^3 Error: cannot read ".*": no such file/);
  assert.match(await said(`k ${dir} --yes`), /^3 .*is a directory\n +One key holds one file/);
  const path = saved("app.yaml", "a: 1\n");
  const shown = await said(`${path} shop/app.yaml --yes`);
  assert.ok(shown.endsWith(`quordctl deploy shop/app.yaml ${path}\n`), shown);
  assert.match(await said("k - --yes"), /^3 Error: standard input is empty.*a\s+comment/s);
  assert.match(await said("k - --yes --max-request-bytes=3", "1234"), /^3 .*limit of 3 B/);
});

test("a file without a key is not taken for the key", async () => {
  for (const path of [saved("only.yaml", "a: 1\n"), "-"]) {
    const shown = await said(`${path} --yes`);
    assert.match(shown, /^128 Error: deploy needs a key and a file\n +The key comes first/);
    assert.ok(shown.endsWith(`quordctl deploy KEY ${path}\n`), shown);
  }
});
