/**
 * The tab's single stream of changes; a browser allows only six connections to a host. It watches a
 * prefix that covers all listeners, and is closed while the tab is hidden.
 */
import { useEffect, useRef } from "preact/hooks";
import { bytesToKey } from "../../../common/base/index.ts";
import { getJson, type Load, lost, Problem, problemOf, request, useTimer } from "./api.ts";
import { keyOf, type PairJson, startsWith } from "./bytes.ts";
import { readEvents } from "./event-stream.ts";
import { Store, useStore, visibility } from "./store.ts";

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
  /**
   * Changes may be missing before these: the stream has just begun or was refused, or they came too
   * fast. The listener has to read its keys again.
   */
  readonly hasGap: boolean;
  /** The revision up to which earlier batches have reached; undefined before the first stream. */
  readonly since: number | undefined;
}

interface Listener {
  readonly prefix: Uint8Array;
  readonly onBatch: (batch: Batch) => void;
  since: number | undefined;
}

interface Pending {
  readonly changes: Change[];
  hasGap: boolean;
}

/** Changes are delivered to listeners in batches, at most once in this time. */
const BATCH_MS = 250;
/** When a batch reaches this length, its older half is dropped. */
const BATCH_CHANGES_MAX = 10_000;
const RETRY_MS = 1000;
/** No event reports that a user has got a permission, so a refused read is repeated. */
const REFUSED_RETRY_MS = 3000;

/**
 * The state of the tab's stream of changes. `refused` means that the user may not watch its keys.
 */
export const liveState = new Store<"off" | "live" | "refused">("off");

const listeners = new Set<Listener>();
let stream: { readonly prefix: string; readonly abort: AbortController } | undefined;
/** The revision that the open stream has reached. */
let reached: number | undefined;
let pending: Pending | undefined;

/** Reports the changes of keys that begin with `prefix`. An undefined prefix reports nothing. */
export function useLive(prefix: Uint8Array | undefined, onBatch: (batch: Batch) => void): void {
  const latest = useRef(onBatch);
  latest.current = onBatch;
  useEffect(() => {
    if (prefix === undefined) return undefined;
    const since = liveState.value === "live" ? reached : undefined;
    const listener = { prefix, since, onBatch: (batch: Batch) => latest.current(batch) };
    listeners.add(listener);
    setTimeout(adjust);
    return () => {
      listeners.delete(listener);
      setTimeout(adjust);
    };
  }, [prefix && bytesToKey(prefix)]);
}

/**
 * Repeats a refused load while the stream is open. etcd does not end a stream whose permission was
 * removed, so no new stream tells that the permission is back.
 */
export function useRetryWhileDenied({ problem, reload }: Load<unknown>): void {
  const isLive = useStore(liveState) === "live";
  useTimer(reload, isLive && problem?.status === 403 ? REFUSED_RETRY_MS : undefined);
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
    const isRefused = problem?.status === 403;
    if (isRefused) reportRefusal(prefix);
    if (problem?.status === 503) lost.set("cluster");
    liveState.set(isRefused ? "refused" : "off");
    await new Promise((resolve) => setTimeout(resolve, isRefused ? REFUSED_RETRY_MS : RETRY_MS));
  }
}

/**
 * At the first refusal all listeners read again, and so drop the keys that the user may no longer
 * see. Those of a longer prefix do so at each refusal, because the user may be allowed to read it.
 */
function reportRefusal(refused: Uint8Array): void {
  const isFirst = liveState.value !== "refused";
  for (const { prefix, since, onBatch } of listeners)
    if (isFirst || prefix.length > refused.length) onBatch({ changes: [], hasGap: true, since });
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
      reached = since;
      batch().hasGap = true;
    }
    if (name === "change") note(JSON.parse(data) as { revision: number; changes: ChangeJson[] });
  });
}

function note({ revision, changes }: { revision: number; changes: ChangeJson[] }): void {
  const next = batch();
  reached = revision;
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

function batch(): Pending {
  if (pending === undefined) setTimeout(deliver, BATCH_MS);
  return (pending ??= { changes: [], hasGap: false });
}

function deliver(): void {
  const { changes: all, hasGap } = pending!;
  pending = undefined;
  for (const listener of listeners) {
    const { prefix, since, onBatch } = listener;
    listener.since = reached;
    const changes = all.filter(({ key }) => startsWith(key, prefix));
    if (hasGap || changes.length > 0) onBatch({ changes, hasGap, since });
  }
}
