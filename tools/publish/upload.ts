/**
 * The order of a publication. It keeps no state of its own, so a second run continues the first.
 *
 * 1. Every target is inspected before the first upload, and other bytes in one of them end the run.
 * 2. Each target gets what it lacks, and is inspected again.
 * 3. Only then is the version announced.
 *
 * OCI registries have no conditional write, so two runs must not overlap. The workflow queues them.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isLatest } from "./versions.ts";

/** A place that gets a part of the release. A method rejects if the place gives no clear answer. */
export interface Target {
  readonly name: string;
  /** The published versions, without a leading `v`. */
  versions(): Promise<string[]>;
  /** Whether all of the part is there. Rejects if the version exists with other bytes. */
  isUploaded(): Promise<boolean>;
  /** Adds what is missing, and replaces nothing that is complete. */
  upload(plan: Plan): Promise<void>;
  /** Whether users can get the version, and find it under `latest` if that is the plan. */
  isAnnounced(plan: Plan): Promise<boolean>;
  announce(plan: Plan): Promise<void>;
}

export interface Plan {
  readonly isLatest: boolean;
}

/**
 * The pauses between looks at a change, an hour in all. npm shows a new version only after a scan
 * for malware, which can take over 15 minutes.
 */
export const PAUSES_MS: readonly number[] = [0, 2_000, 10_000, ...Array(60).fill(60_000)];

/** Uploads in the order of `targets`, and announces in the reverse order. */
export async function upload(
  version: string,
  targets: readonly Target[],
  pausesMs: readonly number[] = PAUSES_MS,
): Promise<void> {
  const published: string[] = [];
  const lacking: Target[] = [];
  for (const target of targets) {
    published.push(...(await target.versions()));
    if (!(await target.isUploaded())) lacking.push(target);
  }
  const plan = { isLatest: isLatest(version, published) };
  for (const target of lacking) {
    console.log(`uploading ${target.name}`);
    await target.upload(plan);
    await confirm(
      () => target.isUploaded(),
      `${target.name} is missing after its upload; run again when it shows`,
      pausesMs,
    );
  }
  for (const target of targets.toReversed()) {
    if (!(await target.isAnnounced(plan))) await target.announce(plan);
    await confirm(() => target.isAnnounced(plan), `users cannot find ${target.name}`, pausesMs);
    console.log(`published ${target.name}`);
  }
}

async function confirm(
  holds: () => Promise<boolean>,
  problem: string,
  pausesMs: readonly number[],
): Promise<void> {
  for (const pauseMs of pausesMs) {
    await sleep(pauseMs);
    if (await holds()) return;
  }
  throw new Error(problem);
}

export function conflict(what: string): Error {
  return new Error(
    `${what} exists with other bytes; upload the files of the first build, or raise the version`,
  );
}
