/**
 * Keeps connections from taking the file descriptors that a process needs for itself. A
 * member that cannot open its next WAL segment has to stop.
 *
 * 1. A reserve is set aside from the limit of open files. Connections share the rest.
 * 2. Each kind of connection also has a part of the reserve to itself, so that a leak of one kind
 *    does not shut out the others. These parts add up to less than half of the reserve.
 * 3. A new connection that fits into neither is closed before it is read, or is not dialled.
 *
 * So more than half of the reserve is left for files, threads and the few connections that a
 * process opens on its own behalf.
 */
import { readFileSync } from "node:fs";

/** As in etcd (`reservedInternalFDNum`), but at most half of a low limit is reserved. */
export const RESERVED_DESCRIPTORS = 150;
/**
 * The part of the reserve for each kind. "pages" are metrics, probes and the like. "forwards" are
 * dialled to pass the requests of clients to the leader; the other kinds are accepted.
 */
const OWN_SHARE = { clients: 1 / 16, pages: 1 / 16, peers: 1 / 4, forwards: 1 / 16 } as const;
/** The limit is read again after this time, because `prlimit` can change it. */
const LIMIT_MS = 1000;

export type ConnectionKind = keyof typeof OWN_SHARE;

const known = { limit: undefined as number | undefined, readAtMs: -Infinity };

/** How many files this process may open; undefined without /proc. */
export function fileLimit(): number | undefined {
  if (performance.now() - known.readAtMs < LIMIT_MS) return known.limit;
  known.readAtMs = performance.now();
  try {
    const found = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"));
    known.limit = found === null ? undefined : Number(found[1]);
  } catch {
    // The reading itself needs a descriptor, so the last result stays in effect.
  }
  return known.limit;
}

/** Counts the descriptors of connections. */
export class DescriptorBudget {
  readonly #limit: () => number;
  readonly #taken = new Map<ConnectionKind, number>();

  constructor(limit: () => number) {
    this.#limit = limit;
  }

  /** The descriptors outside the reserve. */
  get shared(): number {
    return this.#limit() - this.#reserve;
  }

  /** Counts `count` more descriptors and returns true, if they fit. */
  take(kind: ConnectionKind, count: number): boolean {
    this.#add(kind, count);
    if (this.#beyondOwn(kind) === 0 || this.#sharedTaken <= this.shared) return true;
    this.give(kind, count);
    return false;
  }

  give(kind: ConnectionKind, count: number): void {
    this.#add(kind, -count);
  }

  get #reserve(): number {
    return Math.min(RESERVED_DESCRIPTORS, Math.ceil(this.#limit() / 2));
  }

  get #sharedTaken(): number {
    return [...this.#taken.keys()].reduce((sum, kind) => sum + this.#beyondOwn(kind), 0);
  }

  #beyondOwn(kind: ConnectionKind): number {
    return Math.max(0, this.#taken.get(kind)! - Math.floor(OWN_SHARE[kind] * this.#reserve));
  }

  #add(kind: ConnectionKind, count: number): void {
    this.#taken.set(kind, (this.#taken.get(kind) ?? 0) + count);
  }
}

/** The budget of this process. */
export const descriptors: DescriptorBudget = new DescriptorBudget(() => fileLimit() ?? Infinity);
