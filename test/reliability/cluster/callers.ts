/** Clients that call the healthy members, each with one call at a time, and record their waits. */
import { setTimeout as sleep } from "node:timers/promises";
import { Lease } from "../../lib/api.ts";
import { CALL_MS } from "../../lib/cluster/calls.ts";
import { kindOf, type Load } from "../../lib/cluster/load.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import type { GrpcError } from "../../lib/grpc.ts";
import type { Answer, Request } from "../../lib/history/index.ts";
import { eventually } from "../../lib/until.ts";

export const CALL_KINDS = ["put", "large put", "read", "renewal", "time-to-live"] as const;
export type CallKind = (typeof CALL_KINDS)[number];

/** Above 8 KiB, the size up to which quord counts a write of its log as small. */
const LARGE_BYTES = 10_000;
const PAUSE_MS = 100;
const RETRY_MS = 20;

/** Times are values of `performance.now()`. */
export interface Call {
  readonly kind: CallKind;
  readonly through: ClusterNode;
  readonly calledAt: number;
  /** Until the answer or the error. */
  readonly tookMs: number;
  readonly failure: string | undefined;
  /** From the first call after the caller's last success, to the end of this call. */
  readonly unservedMs: number;
}

/** Values and leases are unique in the process. */
let count = 0;

/** All calls count as part of the load, so that the checks of its history cover them. */
export class Callers {
  readonly calls: Call[] = [];
  /** While set, callers do not pause between calls, so that a fault hits calls in flight. */
  isRushing = false;
  readonly #load: Load;
  readonly #ttlSeconds: number;
  readonly #stop = new AbortController();
  readonly #loops: Promise<void>[] = [];
  /** When each caller made its last call that succeeded. */
  readonly #servedAt: number[] = [];
  readonly #leases = new Map<ClusterNode, { readonly busy: string; readonly held: string }>();

  private constructor(load: Load, ttlSeconds: number) {
    this.#load = load;
    this.#ttlSeconds = ttlSeconds;
  }

  /**
   * Grants two leases through each member. Both are renewed after each third of their TTL, as
   * etcd's client does. The caller that tests renewals also renews one of them continuously.
   */
  static async open(
    load: Load,
    nodes: readonly ClusterNode[],
    ttlSeconds: number,
  ): Promise<Callers> {
    const callers = new Callers(load, ttlSeconds);
    for (const node of nodes) {
      const leases = { busy: await callers.#grant(node), held: await callers.#grant(node) };
      callers.#leases.set(node, leases);
    }
    return callers;
  }

  /** Starts a caller of each of these kinds at each member. */
  start(kinds: readonly CallKind[]): void {
    for (const [node, { busy }] of this.#leases) {
      for (const kind of kinds) this.#loops.push(this.#keepCalling(node, kind, busy));
    }
  }

  /** Whether each caller has had success with a call that it made after this moment. */
  areServedSince(moment: number): boolean {
    return this.#servedAt.every((at) => at > moment);
  }

  /** Waits for the open calls. Resolves with the number of leases that were lost. */
  async stop(): Promise<number> {
    this.#stop.abort();
    const lost = await this.#lostLeases();
    await Promise.all(this.#loops);
    return lost;
  }

  async #lostLeases(): Promise<number> {
    const looks = [...this.#leases].flatMap(([node, { busy, held }]) =>
      [busy, held].map((lease) => this.#must(node, () => ({ kind: "range", key: `l/${lease}` }))),
    );
    return (await Promise.all(looks)).filter(({ pairs }) => pairs!.length === 0).length;
  }

  async #grant(node: ClusterNode): Promise<string> {
    let lease = "";
    await this.#must(node, () => {
      lease = (0x2000_0000 + count++).toString(16);
      return { kind: "grant", lease, ttlSeconds: this.#ttlSeconds };
    });
    this.#loops.push(this.#hold(node, lease));
    await this.#must(node, () => ({ kind: "put", key: `l/${lease}`, value: `c${count++}`, lease }));
    return lease;
  }

  #must(node: ClusterNode, request: () => Request): Promise<Answer> {
    return eventually(async () => {
      const { answer, failure } = await this.#load.perform(node, request());
      if (answer === undefined) throw new Error(`${node.name}: ${failure}`);
      return answer;
    });
  }

  async #hold(node: ClusterNode, lease: string): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const { answer } = await this.#load.perform(node, { kind: "renew", lease });
      await this.#pause(answer === undefined ? RETRY_MS : (this.#ttlSeconds * 1_000) / 3);
    }
  }

  async #keepCalling(through: ClusterNode, kind: CallKind, lease: string): Promise<void> {
    const caller = this.#servedAt.push(0) - 1;
    let unservedSince: number | undefined;
    while (!this.#stop.signal.aborted) {
      const calledAt = performance.now();
      unservedSince ??= calledAt;
      const failure = await this.#call(through, kind, lease);
      const now = performance.now();
      const [tookMs, unservedMs] = [now - calledAt, now - unservedSince];
      this.calls.push({ kind, through, calledAt, tookMs, failure, unservedMs });
      if (failure === undefined) {
        this.#servedAt[caller] = calledAt;
        unservedSince = undefined;
      }
      if (failure !== undefined) await this.#pause(RETRY_MS);
      else if (!this.isRushing) await this.#pause(PAUSE_MS);
    }
  }

  /** Resolves with the error of the call, if it had one. */
  async #call(node: ClusterNode, kind: CallKind, lease: string): Promise<string | undefined> {
    if (kind === "time-to-live") return timeToLive(node, lease);
    return (await this.#load.perform(node, requestOf(kind, lease))).failure;
  }

  #pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#stop.signal }).catch(() => {});
  }
}

function requestOf(kind: Exclude<CallKind, "time-to-live">, lease: string): Request {
  switch (kind) {
    case "put":
      return { kind: "put", key: "small", value: `c${count++}` };
    case "large put":
      return { kind: "put", key: "large", value: `c${count++}`.padEnd(LARGE_BYTES, ".") };
    case "read":
      return { kind: "range", key: "small" };
    case "renewal":
      return { kind: "renew", lease };
  }
}

function timeToLive({ client }: ClusterNode, lease: string): Promise<string | undefined> {
  const options = { deadline: Date.now() + CALL_MS };
  return client.call(Lease.method.leaseTimeToLive, { ID: BigInt(`0x${lease}`) }, options).then(
    () => undefined,
    (error: GrpcError) => kindOf(error),
  );
}
