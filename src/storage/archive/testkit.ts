/** Archives in memory, and a synthetic log whose entries are all different. */
import { buffer } from "node:stream/consumers";
import { textToBytes } from "../../common/base/index.ts";
import type { Entry } from "../../wire/proto/index.ts";
import { type Chunks, type ObjectStore, StoreError } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import { readCatalog } from "./catalog.ts";
import { readEntries } from "./entries.ts";
import { withFallback } from "./fallback.ts";
import { keyOf } from "./keys.ts";
import type { DataObject, Segment, Snapshot } from "./names.ts";
import { Retention } from "./pruning.ts";
import type { Target } from "./plans/restore-plan.ts";
import type { RetentionPolicy } from "./plans/retention.ts";
import type { RunWriter } from "./run-writer.ts";
import { readSnapshot, type ReplaySettings } from "./snapshot.ts";

export const KEY = keyOf(new Uint8Array(32).fill(7));
export const CLUSTER = 0xc1n;
export const SETTINGS: ReplaySettings = {
  leaseTtlSecondsMin: 2,
  learnersMax: 1,
  persistCheckpoints: false,
};

export async function* chunksOf(bytes: Uint8Array, size = 64 * 1024): Chunks {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

export class MemoryStore implements ObjectStore {
  readonly url = "memory";
  readonly objects = new Map<string, Uint8Array>();
  gets = 0;
  chunkBytes = 64 * 1024;
  /** The store's own dates, for the objects that have one. */
  readonly dates = new Map<string, number>();

  async put(name: string, body: Chunks): Promise<void> {
    this.objects.set(name, await buffer(body));
  }

  async *get(name: string): Chunks {
    this.gets++;
    const bytes = this.objects.get(name);
    if (bytes === undefined) throw new StoreError("missing", `${name} is missing`);
    yield* chunksOf(bytes, this.chunkBytes);
  }

  async peek(name: string): Promise<void> {
    await buffer(this.get(name));
  }

  async sizeOf(name: string): Promise<number | undefined> {
    return this.objects.get(name)?.length;
  }

  async *list(prefix: string, _signal?: AbortSignal, after = "") {
    for (const [name, { length }] of this.objects) {
      if (name.startsWith(prefix) && name > after)
        yield { name, bytes: length, storedMs: this.dates.get(name) };
    }
  }

  async delete(names: readonly string[]): Promise<void> {
    for (const name of names) this.objects.delete(name);
  }

  async sweep(): Promise<void> {}
}

export const inMemory = (...keys: Archive["keys"]) => ({ store: new MemoryStore(), keys });

/** Entry `i` makes revision `i`, at second `i`. */
export function entriesOf(first: number, last: number, log = "a"): Entry[] {
  return Array.from({ length: last - first + 1 }, (_, i) => {
    return { term: 2, index: first + i, type: 0, data: textToBytes(`${log}${first + i}`) };
  });
}

export function ship(writer: RunWriter, first: number, last: number, log = "a"): Promise<Segment> {
  const facts = { revision: last, earliestMs: first * 1000, latestMs: last * 1000 };
  return writer.putSegment(entriesOf(first, last, log), facts);
}

export function snap(writer: RunWriter, index: number, file?: Chunks): Promise<Snapshot> {
  const facts = { index, revision: index, timeMs: index * 1000, settings: SETTINGS };
  return writer.putSnapshot(file ?? chunksOf(textToBytes(`state${index}`)), facts);
}

/** Runs retention once, as a process that may shorten it. Returns the deleted objects. */
export async function prune(
  archive: Archive,
  { keepMs, nowMs }: RetentionPolicy,
): Promise<readonly DataObject[]> {
  const retention = new Retention({ keepMs, mayShorten: true, isOnce: true });
  const now = { wallMs: nowMs, steadyMs: 0 };
  return (await retention.prune(archive, await readCatalog(archive), now)).deleted;
}

/** What a restore reads: `state3 a4 a5`. */
export async function restored(
  archive: Archive,
  target: Target = { kind: "latest" },
  timeline?: string,
): Promise<string> {
  const catalog = await readCatalog(archive);
  return withFallback(archive, catalog, { target, timeline }, async ({ snapshot, segments }) => {
    const words = [String(await buffer((await readSnapshot(archive, snapshot)).file))];
    for await (const batch of readEntries(archive, segments, snapshot.index)) {
      words.push(...batch.map(({ data }) => Buffer.from(data).toString()));
    }
    return words.join(" ");
  });
}
