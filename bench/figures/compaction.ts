/** A compaction that removes a few revisions from a large store of objects of 4 KiB. */
import { setTimeout as sleep } from "node:timers/promises";
import { kv } from "../../src/client/core/index.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { dropDir, freshDir } from "../../test/lib/processes.ts";
import { shuffled } from "../lib/data.ts";
import { readMbOf, secondsOf } from "../lib/usage.ts";
import type { Measure } from "./parts.ts";
import { Store } from "./size/store.ts";

/** The member commits the updates meanwhile, which is no cost of the compaction. */
const SETTLE_MS = 3000;

export function compactionAfter(setup: { objects: number; updates: number }): Measure {
  return async (kind, scale) => {
    const data = freshDir();
    const store = await Store.open(kind, setup.objects * scale, { data, log: undefined });
    const indexes = shuffled(store.count);
    const length = setup.updates * scale;
    await store.put(Array.from({ length }, () => indexes.next().value).values());
    await sleep(SETTLE_MS);

    const { pid } = store.member;
    const fileGb = Number((await store.status()).dbSize) / 1e9;
    const request = { revision: await store.revision(), physical: true };
    const [cpuBefore, readBefore] = [cpuSeconds(pid), readMbOf(pid)];
    const seconds = await secondsOf(() => store.client.call(kv.compact, request));
    // etcd reads through a mapping of its file, which no counter shows.
    const read = kind === "quord" ? { readMb: readMbOf(pid) - readBefore } : {};
    const compaction = { seconds, cpuSeconds: cpuSeconds(pid) - cpuBefore, ...read, fileGb };
    await store.checkCount();
    await store.close();
    dropDir(data);
    return { compaction };
  };
}
