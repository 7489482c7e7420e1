/** However a password or a key is given to quordctl, its bytes are never changed silently. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, test } from "node:test";
import { ctlProgram } from "../../lib/binaries.ts";
import { type Member, startMember } from "../../lib/processes.ts";

let member: Member;

before(async () => {
  member = await startMember("quord", { flags: ["--bcrypt-cost=4"] });
});
after(() => member.stop());

/** Runs a line of the shell, in which `"$@"` is quordctl and `$latin1` is "päss" in Latin-1. */
function shell(line: string): string {
  const patient = ["--dial-timeout=1m", "--command-timeout=1m"];
  const ctl = [ctlProgram("quord"), `--endpoints=${member.endpoint}`, ...patient];
  const script = `latin1=$(printf 'p\\344ss'); exec 2>&1; ${line}`;
  return spawnSync("sh", ["-c", script, "sh", ...ctl], { encoding: "utf8" }).stdout;
}

const skip = process.platform !== "linux" && "only Linux shows the bytes of the command line";

test("a password or a name that is not UTF-8 is refused, as by etcdctl", { skip }, () => {
  for (const line of [
    '"$@" user add "ann:$latin1"',
    '"$@" role add "$latin1"',
    'echo "$latin1" | "$@" user add ann --interactive=false',
    'echo "$latin1" | "$@" --user ann get a',
    'ETCDCTL_USER="ann:$latin1" "$@" get a',
  ]) {
    assert.match(shell(line), /string field contains invalid UTF-8/, line);
  }
  assert.equal(shell('"$@" user add "ann:p\ufffdss"'), "User ann created\n");
});

test("a transaction on standard input keeps all bytes, also in quotes", () => {
  shell(`printf '\\nput k "%s😀"\\n\\n\\n' "$latin1" | "$@" txn`);
  const value = shell('"$@" get k --hex --print-value-only').replaceAll("\\x", "");
  assert.equal(value, "70e47373f09f9880\n");
});
