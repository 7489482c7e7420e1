/** A steady mixed load on all members, and a record of all of it. */
import { fromBinary } from "@bufbuild/protobuf";
import { Prng } from "../../../src/common/base/index.ts";
import { KV } from "../api.ts";
import {
  type Compare,
  drawReadOnlyTxn,
  type Operation,
  possibleWrites,
  type Read,
  type Request,
  withReads,
} from "../history/index.ts";
import { END, type Failure, perform } from "./calls.ts";
import { Observer } from "./observer.ts";
import type { Target } from "./node.ts";

const KEYS = 200;
const LEASES_MAX = 12;
const LEASE_TTL_SECONDS_MAX = 12;
/**
 * The most requests that may be in flight. At the bound, no more are sent until one is answered.
 */
const OPEN_MAX = 4_000;
const TURN_MS = 5;
/** How many of the newest revisions a compaction keeps. */
const HISTORY_KEPT = 5_000;
const COMPACT_MS = 5_000;
const CATCH_UP_MS = 30_000;

export interface LoadOptions {
  /** Returns the nodes that may get requests. It is called for each request. */
  readonly nodes: () => readonly Target[];
  readonly seed: number;
  readonly perSecond: number;
  /** Sends only puts, to measure gaps between acknowledged writes. */
  readonly isPutsOnly?: boolean;
  /** The number of watches, which are spread over the nodes. The default is 3. */
  readonly observers?: number;
  /** The revision of the first write, before which the load has no keys. The default is 2. */
  readonly from?: number;
}

export class Load {
  readonly operations: Operation[] = [];
  /** The number of failed calls and streams, by the kind of failure. */
  readonly failures = new Map<string, number>();
  /** For each kind of failure, the programs of the members at which it happened. */
  readonly failedAt = new Map<string, Set<string>>();
  /** When writes were acknowledged, in order. */
  readonly acknowledgedAt: number[] = [];
  /** The highest revision that an answer named. */
  revision = 1;
  readonly #options: LoadOptions;
  readonly #prng: Prng;
  readonly #observers: Observer[] = [];
  readonly #leases: string[] = [];
  readonly #timers: NodeJS.Timeout[] = [];
  #known = new Map<string, number>();
  #open = 0;
  #count = 0;
  #owed = 0;
  #turnedAt = performance.now();
  #startedAt = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#prng = new Prng(options.seed);
  }

  start(): void {
    this.#startedAt = this.#turnedAt = performance.now();
    for (let number = 0; number < (this.#options.observers ?? 3); number++) this.#observe(number);
    this.#timers.push(setInterval(() => this.#turn(), TURN_MS));
    this.#timers.push(setInterval(() => void this.#compact(), COMPACT_MS));
  }

  get perSecond(): number {
    return (this.#count / (performance.now() - this.#startedAt)) * 1_000;
  }

  get count(): number {
    return this.#count;
  }

  /** The revision that all watches have reached. Compacting beyond it makes them lose events. */
  get watchedRevision(): number {
    return Math.min(...this.#observers.map((observer) => observer.reached));
  }

  /** Starts a watch at the first write. The third watch covers only a part of the keys. */
  #observe(number: number): void {
    const span = number === 2 ? { key: "k/1", end: "k/2" } : { key: "", end: END };
    const nodes = this.#options.nodes;
    const observer = new Observer({
      ...span,
      by: `watch ${number + 1}`,
      node: () => nodes()[number % Math.max(1, nodes().length)],
      from: this.#options.from ?? 2,
      // etcd sends the store's revision to a watcher that catches up.
      hasExactHeaders: ({ program }) => program === "quord",
      failed: (failure, node) => this.#failed(`watch: ${kindOf(failure)}`, node),
    });
    this.#observers.push(observer);
  }

  #failed(kind: string, { program }: Target): void {
    this.failures.set(kind, (this.failures.get(kind) ?? 0) + 1);
    this.failedAt.set(kind, (this.failedAt.get(kind) ?? new Set()).add(program));
  }

  /** Sends the requests that have become due since the last call, so a late timer loses none. */
  #turn(): void {
    const now = performance.now();
    this.#owed += ((now - this.#turnedAt) / 1_000) * this.#options.perSecond;
    this.#turnedAt = now;
    for (; this.#owed >= 1; this.#owed--) {
      if (this.#open < OPEN_MAX) void this.#send();
    }
  }

  async #send(): Promise<void> {
    const node = this.#choose();
    if (node === undefined) return;
    const request = this.#options.isPutsOnly === true ? this.#put() : this.#draw();
    const { answer } = await this.perform(node, request);
    // The load revokes its leases, so it keeps only those that it has granted itself.
    if (request.kind === "grant" && answer !== undefined) this.#leases.push(request.lease);
  }

  /**
   * Mostly chooses a member that serves, as real clients do. One choice in 20 is among all members.
   */
  #choose(): Target | undefined {
    const nodes = this.#options.nodes();
    const isAny = this.#prng.oneIn(20);
    const chosen = isAny ? nodes : nodes.filter(({ isServing }) => isServing);
    return chosen[this.#prng.below(Math.max(1, chosen.length))];
  }

  /** Makes a request that counts as part of the load. Never rejects. */
  async perform(node: Target, request: Request): Promise<Operation> {
    const operation: Operation = { by: node.name, calledAt: performance.now(), request };
    this.operations.push(operation);
    this.#count++;
    this.#open++;
    const outcome = await perform(node.client, request);
    this.#open--;
    operation.endedAt = performance.now();
    if ("failure" in outcome) {
      operation.failure = kindOf(outcome.failure);
      this.#failed(operation.failure, node);
      operation.isVoid = isVoid(outcome.failure);
      if (/lease not found/.test(outcome.failure.text)) this.#forgetLease(request);
      return operation;
    }
    operation.answer = outcome.answer;
    this.#learn(operation);
    return operation;
  }

  #learn({ request, answer, endedAt }: Operation): void {
    this.revision = Math.max(this.revision, answer!.revision);
    const mayPut = possibleWrites(request).some(({ kind }) => kind === "put");
    if (mayPut) this.acknowledgedAt.push(endedAt!);
    if (request.kind === "put") this.#known.set(request.key, answer!.revision);
    if (request.kind === "renew" && answer!.ttlSeconds! <= 0) this.#forgetLease(request);
  }

  #forgetLease(request: Request): void {
    if (!("lease" in request)) return;
    const at = this.#leases.indexOf(request.lease!);
    if (at >= 0) this.#leases.splice(at, 1);
  }

  #draw(): Request {
    const dice = this.#prng.below(100);
    if (dice < 45) return this.#put();
    if (dice < 57) return { kind: "range", key: this.#key() };
    if (dice < 62) return drawReadOnlyTxn(this.#compare(), this.#prng, () => this.#read());
    if (dice < 72) return { kind: "range", key: this.#key(), isSerializable: true };
    if (dice < 74) return { kind: "range", key: "k/1", end: "k/2" };
    if (dice < 86) return this.#txn();
    if (dice < 92) return { kind: "delete", key: this.#key() };
    return this.#lease(dice);
  }

  #key(): string {
    return `k/${this.#prng.below(KEYS)}`;
  }

  /** Returns a value that no other put has. */
  #value(): string {
    return `v${this.#count}`;
  }

  #put(): Request {
    return { kind: "put", key: this.#key(), value: this.#value() };
  }

  /** Compares with a key's last known revision, which is often out of date. */
  #compare(): Compare {
    const key = this.#key();
    return { key, modRevision: this.#known.get(key) ?? 0 };
  }

  /**
   * Reads a key or a few in a transaction. It names no revision, because a compacted one makes
   * members of etcd disagree (etcd #18667).
   */
  #read(): Read {
    if (this.#prng.oneIn(4)) return { kind: "range", key: "k/10", end: "k/11" };
    return { kind: "range", key: this.#key() };
  }

  #txn(): Request {
    const compare = this.#compare();
    const { key } = compare;
    const value = this.#value();
    const failure = this.#prng.oneIn(2) ? [] : [{ kind: "put", key: "t", value } as const];
    const put = { kind: "put", key, value: `${value}+` } as const;
    const other = this.#key();
    const more = other === key ? [] : [{ kind: "delete", key: other } as const];
    return {
      kind: "txn",
      compares: [compare],
      success: withReads([put, ...more], this.#prng, () => this.#read()),
      failure: withReads(failure, this.#prng, () => this.#read()),
    };
  }

  /** Leases have keys of their own, which nothing else deletes. */
  #lease(dice: number): Request {
    const lease = this.#leases[this.#prng.below(Math.max(1, this.#leases.length))];
    if (lease === undefined || (dice < 94 && this.#leases.length < LEASES_MAX))
      return this.#grant();
    if (dice < 96) {
      const key = `l/${lease}/${this.#prng.below(3)}`;
      return { kind: "put", key, value: this.#value(), lease };
    }
    if (dice < 99) return { kind: "renew", lease };
    this.#forgetLease({ kind: "renew", lease });
    return { kind: "revoke", lease };
  }

  #grant(): Request {
    const ttlSeconds = 2 + this.#prng.below(LEASE_TTL_SECONDS_MAX - 2);
    return { kind: "grant", lease: (0x1000_0000 + this.#count).toString(16), ttlSeconds };
  }

  async #compact(): Promise<void> {
    const revision = Math.min(this.revision - HISTORY_KEPT, this.watchedRevision);
    const node = this.#options.nodes()[0];
    if (revision < 2 || node === undefined) return;
    const options = { deadline: Date.now() + TURN_MS * 1_000 };
    await node.client
      .call(KV.method.compact, { revision: BigInt(revision) }, options)
      .catch(() => undefined);
  }

  /**
   * Stops sending. Waits for the requests in flight, and until all watches have the newest
   * revision.
   */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    while (this.#open > 0) await new Promise((resolve) => setTimeout(resolve, TURN_MS));
    const node = this.#options.nodes()[0]!;
    const { path, message } = newest;
    const { body, code, text } = await node.client.unary(path, message, {
      deadline: Date.now() + CATCH_UP_MS,
    });
    if (code !== 0) throw new Error(`no answer at the end: ${text}`);
    const revision = Number(fromBinary(KV.method.range.output, body).header!.revision);
    const until = performance.now() + CATCH_UP_MS;
    while (this.#observers.some(({ reached }) => reached < revision)) {
      if (performance.now() > until) break;
      await new Promise((resolve) => setTimeout(resolve, TURN_MS));
    }
    for (const observer of this.#observers) {
      observer.close();
      if (observer.reached < revision) {
        this.late.push(`a watch stopped at ${observer.reached}, before ${revision}`);
      }
    }
  }

  /** Ends the load at once, also on a cluster that does not answer. */
  abort(): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const observer of this.#observers) observer.close();
  }

  /** One message for each watch that had not reached the newest revision at the stop. */
  readonly late: string[] = [];

  get watches() {
    return this.#observers.flatMap(({ watched }) => watched);
  }
}

/** A linearizable range of a key that does not exist. Its header has the newest revision. */
const newest = { path: "/etcdserverpb.KV/Range", message: Uint8Array.of(0x0a, 1, 0) };

/**
 * The code and the text of a failure, without the addresses and numbers that vary between calls.
 */
export function kindOf({ code, text }: Failure): string {
  // The text depends on whether the client or the server noticed the deadline first.
  if (code === 4) return "4 deadline exceeded";
  const plain = text
    .replaceAll(/\d+\.\d+\.\d+\.\d+:\d+/g, "ADDRESS")
    .replaceAll(/\d{3,}/g, "N")
    .replaceAll(/\[[^\]]*\]/g, "[...]");
  return `${code} ${plain.slice(0, 120)}`;
}

/** Refusals that promise that the request is not carried out, now or later. */
const VOID_TEXTS = [
  "too many requests",
  "not supported for learner",
  "lease not found",
  "no leader",
  "proposal dropped",
  "disk is stalled",
];

function isVoid({ text }: Failure): boolean {
  return VOID_TEXTS.some((part) => text.includes(part));
}
