/** A damaged single executable may print nothing and end with status 0, so outputs are compared. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { type Command, withMember } from "../snapshot/member.ts";
import type { Pair } from "./blobs.ts";
import { commands } from "./contents.ts";
import { run, writeTree } from "./system.ts";

/** Runs the executables, and rejects unless they answer as the commands of the checkout do. */
export async function smokeTest(pair: Pair<Buffer>, emulator: readonly string[]): Promise<void> {
  const dir = writeTree({
    ...commands(pair),
    "agent.yaml": "templates: [{source: source, target: target}]",
    source: '{{ "30s" | regex_replace: "s$", "000" }}',
  });
  const built = (name: string): Command => ["env", ...emulator, join(dir, name)];
  const env: NodeJS.ProcessEnv = {
    PATH: process.env["PATH"],
    // An emulator is slow.
    ETCDCTL_DIAL_TIMEOUT: "1m",
    ETCDCTL_COMMAND_TIMEOUT: "1m",
    NODE_OPTIONS: "--require=/no/such/module",
  };
  const compare = (line: string): string => {
    const [name = "", ...args] = line.split(" ");
    const output = run([...built(name), ...args], { cwd: dir, env });
    const expected = run([join(ROOT, "bin", name), ...args], { cwd: dir, env });
    assert.equal(output, expected, `${line} prints:\n${output}\nThe checkout prints:\n${expected}`);
    return output;
  };
  ["quord --help", "quordctl version", "quordctl help", "quordutl version"].forEach(compare);
  // The prelude changes the flags for this command.
  compare("quordctl console --help");
  await withMember(built("quord"), (endpoint) => {
    env["ETCDCTL_ENDPOINTS"] = endpoint;
    compare("quordctl put greeting hello");
    assert.equal(compare("quordctl get greeting"), "greeting\nhello\n");
    compare("quordctl member list --write-out table");
    compare("quordctl snapshot save backup.db");
    compare("quordutl snapshot status backup.db");
    // The library of regular expressions is an asset of its own.
    assert.match(compare("quord agent --config agent.yaml --dry-run"), /^\+30000$/m);
    // The server hashes the password in a thread, whose code is an asset of its own.
    const added = run([...built("quordctl"), "user", "add", "ada:secret"], { env });
    assert.equal(added, "User ada created\n");
  });
}
