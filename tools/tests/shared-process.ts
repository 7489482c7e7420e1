/** Runs several files of tests in one process, which loads their common imports only once. */
import { resolve } from "node:path";
import { describe, mock } from "node:test";
import { pathToFileURL } from "node:url";

/**
 * Each file becomes a suite, so that its top-level hooks apply to its own tests alone. A file is
 * loaded only after the one before it has ended, and finds neither its mocks nor its variables.
 */
export async function runFiles(files: readonly string[]): Promise<void> {
  const env = { ...process.env };
  process.on("exit", failUnfinished);
  // The timers of a member do not keep a process alive, and one within a test may have no port.
  const keepAlive = setInterval(() => {}, 60_000);
  for (const file of files) {
    // `hang-guard.ts` reads this argument, too.
    const path = (process.argv[1] = resolve(file));
    await describe(file, () => import(pathToFileURL(path).href));
    mock.reset();
    for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
    Object.assign(process.env, env);
  }
  clearInterval(keepAlive);
  process.off("exit", failUnfinished);
}

/** Without this, a call of `process.exit(0)` would silently skip the remaining files. */
function failUnfinished(): void {
  console.error(`The process has ended during ${process.argv[1]}`);
  process.exitCode = 1;
}
