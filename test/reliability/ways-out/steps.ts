/** The commands and the snapshots that all scenarios use. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Diagnosis } from "../../../src/client/doctor/index.ts";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { utlProgram } from "../../lib/binaries.ts";
import { freshDir, run, startMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

/** The values of the key `k` in three snapshots. The first is the one to keep. */
export const VALUES = ["right", "wrong", "worse"] as const;
export type Value = (typeof VALUES)[number];
/** The value of another key, which is long enough to be found in a file. */
export const MARK = "the value that a disk damages";

/** The folder of the snapshots, each named after its value. */
export const snapshots: string = freshDir();

export async function saveSnapshots(): Promise<void> {
  const member = await startMember("quord");
  await ctl(member, "put", "mark", MARK);
  for (const value of VALUES) {
    await ctl(member, "put", "k", value);
    await ctl(member, "snapshot", "save", join(snapshots, value));
  }
  await member.kill();
}

/** Waits for a finding of this check, and returns the part of its advice that matches. */
export async function advice(
  node: { endpoint: string },
  check: string,
  wayOut: RegExp,
): Promise<string> {
  let next: string | undefined;
  await eventually(async () => {
    const { out } = await runCtl([`--endpoints=${node.endpoint}`, "doctor", "-w", "json"]);
    const { findings } = JSON.parse(String(out)) as Diagnosis;
    next = findings
      .filter((one) => one.check === check)
      .map((one) => one.next)
      .join("\n")
      .match(wayOut)?.[0];
    assert.ok(next, `doctor does not advise ${wayOut}: ${out}`);
  });
  return next!;
}

export async function ctl({ endpoint }: { endpoint: string }, ...words: string[]): Promise<string> {
  const { status, out, err } = await runCtl([
    `--endpoints=${endpoint}`,
    "--command-timeout=20s",
    ...words,
  ]);
  assert.equal(status, 0, `${words.join(" ")}: ${err}`);
  return String(out);
}

export async function utl(...words: string[]): Promise<void> {
  const { code, stderr } = await run(utlProgram("quord"), words);
  assert.equal(code, 0, stderr);
}
