import { execFileSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { CHECK_MS_MAX } from "./followed-files.ts";

/** Makes a named pipe. Opening it waits for the other end, as a call on a disk that hangs does. */
export function makePipe(path: string = join(freshDir(), "pipe")): string {
  execFileSync("mkfifo", [path]);
  return path;
}

/** Holds all threads of this process's pool until the result is disposed of. */
export function fillPool(): AsyncDisposable {
  const pipe = makePipe();
  const threads = Number(process.env["UV_THREADPOOL_SIZE"] ?? 4);
  const opening = Array.from({ length: threads }, () => open(pipe, "r"));
  return {
    async [Symbol.asyncDispose]() {
      const writer = openSync(pipe, "r+");
      for (const handle of await Promise.all(opening)) await handle.close();
      closeSync(writer);
    },
  };
}

/**
 * Extends the time limit of `FollowedFiles` checks to a minute for the rest of the test. On a busy
 * machine a check may exceed the usual limit, and the old contents would stay in use.
 */
export function waitForChecks(t: TestContext): void {
  const { setTimeout } = globalThis;
  const patient = (work: () => void, ms: number) =>
    setTimeout(work, ms === CHECK_MS_MAX ? 60_000 : ms);
  t.mock.method(globalThis, "setTimeout", patient);
}
