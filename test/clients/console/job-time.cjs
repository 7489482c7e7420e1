// Preloaded into a console, this gives a job JOB_TIME_MS milliseconds instead of the `totalMs` of
// src/apps/console/jobs/runner.ts, so that the speed of the machine does not decide a test.
const TOTAL_MS = 30_000;
const { setTimeout } = globalThis;
globalThis.setTimeout = (work, ms, ...args) =>
  setTimeout(work, ms === TOTAL_MS ? Number(process.env.JOB_TIME_MS) : ms, ...args);
