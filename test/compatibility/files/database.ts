/** What the tools say of the database file in a stopped member's directory. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { needPeer, utlProgram } from "../../lib/binaries.ts";
import { run } from "../../lib/processes.ts";

export const databaseOf = (dir: string): string => join(dir, "member", "snap", "db");

/** Resolves to the standard output. Rejects unless the exit status is 0. */
export async function succeed(program: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args);
  assert.equal(code, 0, `${program} ${args.join(" ")}: ${stdout}${stderr}`);
  return stdout;
}

export async function checkWithBbolt(dir: string): Promise<void> {
  await succeed(needPeer("bbolt"), "check", databaseOf(dir));
}

/** Whether the file keeps the rules of `src/storage/bolt/check/flaws.ts`. Rejects for damage. */
export async function isSafeForEtcd(dir: string): Promise<boolean> {
  const report = await succeed(utlProgram("quord"), "verify", dir, "--write-out=json");
  return JSON.parse(report).database.isSafeForEtcd;
}
