/** Two servers on one directory: the second must not get in. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Kind } from "../../lib/binaries.ts";
import { answers } from "../../lib/probe.ts";
import { spawnMember, startMember } from "../../lib/processes.ts";

/** The fault would be to wait for the lock, so this limit only turns a hang into a failure. */
const QUIT_WITHIN_MS = 60_000;
/**
 * etcd waits for the lock for ever. The check only verifies that it does not serve for this long.
 */
const STAY_OUT_MS = 3_000;

export async function keepsOthersOut(
  parent: string,
  kinds: { first: Kind; second: Kind },
): Promise<void> {
  const dir = join(parent, "data");
  const first = await startMember(kinds.first, { dir });
  const flock = recordFlock(parent);
  const second = await spawnMember(kinds.second, { dir, env: flock.env });
  if (kinds.second === "quord") {
    const exit = await Promise.race([second.exited, sleep(QUIT_WITHIN_MS, null, { ref: false })]);
    await second.kill();
    assert(exit, `still running after ${QUIT_WITHIN_MS} ms`);
    assert.notEqual(exit.code, 0, "it ended as if all were well");
    assert(second.log().includes(dir), `it does not name the directory: ${second.log()}`);
    assert.deepEqual(flock.calls(), ["-xn 3"], "it must try the lock once, without waiting");
  } else {
    await sleep(STAY_OUT_MS);
    const served = await answers(second.ports.client, 500);
    await second.kill();
    assert(!served, "both serve one directory");
  }
  assert(await answers(first.ports.client), "the first server was disturbed");
  await first.stop();
}

/** Puts a command `flock` first on the path, which notes its arguments and runs the real one. */
function recordFlock(folder: string): { env: Record<string, string>; calls: () => string[] } {
  const script = join(folder, "flock");
  const text = `#!/bin/sh\necho "$*" >> "$0.calls"\nPATH=\${PATH#*:} exec flock "$@"\n`;
  writeFileSync(script, text, { mode: 0o755 });
  return {
    env: { PATH: `${folder}:${process.env["PATH"]}` },
    calls: () => readFileSync(`${script}.calls`, "utf8").trimEnd().split("\n"),
  };
}
