/**
 * Makes and removes the hard links of a large folder's copy in a thread. A call of the thread pool
 * for each of 10,000 files takes seconds of CPU time, and a synchronous call could stall the agent.
 * What the thread leaves undone, the caller does in the usual way, and so finds the error.
 */
import { once } from "node:events";
import { startThread } from "../../common/system/index.ts";
import type { Links, LinksJob } from "./links-thread.ts";

/** The start of a thread costs as much as the calls for this many files. */
const FILES_MIN = 1_000;

export function areMany(all: readonly Links[]): boolean {
  return all.reduce((count, { names }) => count + names.length, 0) >= FILES_MIN;
}

/** Resolves with the links that are still to be made. Never rejects. */
export function linkInThread(all: readonly Links[]): Promise<readonly Links[]> {
  return inThread({ make: all }).catch(() => all);
}

/** Removes a folder with all that it has, as far as it can. Never rejects. */
export async function removeInThread(path: string): Promise<void> {
  await inThread({ remove: path }).catch(() => {});
}

async function inThread(job: LinksJob): Promise<Links[]> {
  // V8 would reserve 512 MiB for the thread's code, and end the process if a limit forbids that.
  const options = { name: "links", workerData: job, resourceLimits: { codeRangeSizeMb: 16 } };
  const [answer] = await once(
    startThread("links-thread", import.meta.filename, options),
    "message",
  );
  return answer;
}
