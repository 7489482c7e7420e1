/**
 * The tab's single stream of changes; a browser allows only six connections to a host. It watches a
 * prefix that covers all listeners, and is closed while the tab is hidden.
 */
import { useEffect, useRef } from "preact/hooks";
import { bytesToKey } from "../../../common/base/index.ts";
import { getJson, lost, Problem, problemOf, request } from "./api.ts";
import { keyOf, type PairJson, startsWith } from "./bytes.ts";
import { readEvents } from "./event-stream.ts";
import { Store, visibility } from "./store.ts";

export interface Change {
  readonly type: "put" | "delete";
  readonly key: Uint8Array;
  readonly revision: number;
  /** 1 if the put has created the key, and 0 for a delete. */
  readonly version: number;
  readonly lease: string | undefined;
}

export interface Batch {
  /** Oldest first. */
  readonly changes: readonly Change[];
  /** Changes may be missing before these: the stream has just begun, or they came too fast. */
  readonly hasGap: boolean;
}

interface Listener {
  readonly prefix: Uint8Array;
  readonly onBatch: (batch: Batch) => void;
}

/** Changes are delivered to listeners in batches, at most once in this time. */
const BATCH_MS = 250;
/** When a batch reaches this length, its older half is dropped. */
const BATCH_CHANGES_MAX = 10_000;
const RETRY_MS = 1000;

/**
 * The state of the tab's stream of changes. `refused` means that the user may not watch its keys.
 */
export const liveState = new Store<"off" | "live" | "refused">("off");

const listeners = new Set<Listener>();
let stream: { readonly prefix: string; readonly abort: AbortController } | undefined;
let pending: { changes: Change[]; hasGap: boolean } | undefined;

/** Reports the changes of keys that begin with `prefix`. An undefined prefix reports nothing. */
export function useLive(prefix: Uint8Array | undefined, onBatch: (batch: Batch) => void): void {
  const latest = useRef(onBatch);
  latest.current = onBatch;
  useEffect(() => {
    if (prefix === undefined) return undefined;
    const listener = { prefix, onBatch: (batch: Batch) => latest.current(batch) };
    listeners.add(listener);
    setTimeout(adjust);
    return () => {
      listeners.delete(listener);
      setTimeout(adjust);
    };
  }, [prefix && bytesToKey(prefix)]);
}

visibility.listen(adjust);

function adjust(): void {
  const prefixes = visibility.value ? [...listeners].map(({ prefix }) => prefix) : [];
  const prefix = prefixes.length === 0 ? undefined : prefixes.reduce(sharedStart);
  if (stream?.prefix === (prefix && bytesToKey(prefix))) return;
  stream?.abort.abort();
  liveState.set("off");
  stream = prefix && { prefix: bytesToKey(prefix), abort: new AbortController() };
  if (stream !== undefined) void keepFollowing(prefix!, stream.abort.signal);
}

function sharedStart(a: Uint8Array, b: Uint8Array): Uint8Array {
  const end = a.findIndex((byte, at) => byte !== b[at]);
  return end < 0 ? a : a.subarray(0, end);
}

async function keepFollowing(prefix: Uint8Array, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const problem = await follow(prefix, signal).then(() => undefined, problemOf);
    if (signal.aborted) return;
    if (problem?.status === 403) return liveState.set("refused");
    if (problem?.status === 503) lost.set("cluster");
    liveState.set("off");
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

type ChangeJson = PairJson & { readonly type: Change["type"] };

/**
 * Follows one stream of changes until it ends. It always starts at the current revision: after a
 * pause the page needs the present state, not the changes that it has missed.
 */
async function follow(prefix: Uint8Array, signal: AbortSignal): Promise<void> {
  const first = { prefix, limit: 1, values: false };
  const { revision: since } = await getJson<{ revision: number }>("/v1/keys", first, signal);
  const response = await request("GET", "/v1/watch", { params: { prefix, since }, signal });
  await readEvents(response.body!, (name, data) => {
    // After a reset the server would send all keys, so start a new stream instead.
    if (name === "reset") throw new Problem(410, "the stream has lost its place");
    if (name === "problem") {
      const { status, detail } = JSON.parse(data) as { status: number; detail: string };
      throw new Problem(status, detail);
    }
    if (name === "ready") {
      liveState.set("live");
      batch().hasGap = true;
    }
    if (name === "change") note(JSON.parse(data) as { revision: number; changes: ChangeJson[] });
  });
}

function note({ revision, changes }: { revision: number; changes: ChangeJson[] }): void {
  const next = batch();
  for (const change of changes) {
    const { type, version = 0, lease } = change;
    if (
      next.changes.push({ type, key: keyOf(change), revision, version, lease }) < BATCH_CHANGES_MAX
    )
      continue;
    next.changes.splice(0, BATCH_CHANGES_MAX / 2);
    next.hasGap = true;
  }
}

function batch(): { changes: Change[]; hasGap: boolean } {
  if (pending === undefined) setTimeout(deliver, BATCH_MS);
  return (pending ??= { changes: [], hasGap: false });
}

function deliver(): void {
  const { changes: all, hasGap } = pending!;
  pending = undefined;
  for (const { prefix, onBatch } of listeners) {
    const changes = all.filter(({ key }) => startsWith(key, prefix));
    if (hasGap || changes.length > 0) onBatch({ changes, hasGap });
  }
}
