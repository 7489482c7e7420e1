/** A thread that makes or removes many hard links for `links.ts`. It answers with one message. */
import { linkSync, rmSync } from "node:fs";
import { parentPort, workerData } from "node:worker_threads";

/** Files of the folder `from`, which get links of the same names in the folder `to`. */
export interface Links {
  readonly from: string;
  readonly to: string;
  readonly names: readonly string[];
}

/** The answer has the links that could not be made. */
export type LinksJob = { readonly make: readonly Links[] } | { readonly remove: string };

function answer(job: LinksJob): Links[] {
  if ("remove" in job) {
    rmSync(job.remove, { force: true, recursive: true });
    return [];
  }
  return job.make.map((one) => ({ ...one, names: one.names.filter((name) => !link(one, name)) }));
}

function link({ from, to }: Links, name: string): boolean {
  try {
    linkSync(`${from}/${name}`, `${to}/${name}`);
    return true;
  } catch {
    return false;
  }
}

parentPort!.postMessage(answer(workerData), []);
