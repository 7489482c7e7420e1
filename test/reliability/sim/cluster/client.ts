import { Prng } from "../../../../src/common/base/index.ts";
import { api, decodeMessage, encodeMessage, fail } from "../../../../src/wire/proto/index.ts";
import {
  type Answer,
  type Compare,
  drawCompare,
  drawReadOnlyTxn,
  type Operation,
  type Pair,
  type Read,
  type Request,
  withReads,
  type Write,
} from "../../../lib/history/index.ts";
import { streamRange } from "../features/range-stream.ts";
import type { Cluster } from "./cluster.ts";
import { Dialer, type Reply, type World } from "./dialer.ts";
import { encode, leaseOf, revisionOf } from "./encode.ts";

const KEYS = 24;
/** Keys that move between the leases of all clients. */
const MOVING = { key: "l/m", end: "l/n" } as const;
const MOVING_KEYS = 3;
/** The keys with and without leases, which are mostly more than the first chunk takes. */
const STREAMED: Read = { kind: "range", key: "k/", end: "l0", isStreamed: true };
const LEASES_MAX = 4;
const TIMEOUT_MS = 4000;
const TRIES_MAX = 100;
const RETRY_MS = 200;

/**
 * What all clients share: the record of their operations, and what they learned from the replies.
 */
export class Load {
  readonly operations: Operation[] = [];
  /** The highest revision in any reply, and the highest revision that a client asked to compact. */
  revision = 1;
  compacted = 0;
  mayCompact = true;
  /** Leases that were never granted, with which half of the streams of renewals begin. */
  unknownLeases: readonly bigint[] = [-1n, -2n];
  isOver = false;
  /** No client sends requests until then. */
  quietUntil = 0;
  /** The pairs of the latest answer that had any. */
  lastRead: readonly Pair[] = [];
  /** Length of a second on the fastest clock of a member. Leases end by the clocks of members. */
  readonly #shareOfSecond: number;
  readonly #known = new Map<string, number>();

  constructor(shareOfSecond: number) {
    this.#shareOfSecond = shareOfSecond;
  }

  /**
   * Returns the answer with its TTL shortened to the real time that it lasts on the fastest clock.
   */
  certain(answer: Answer): Answer {
    const { ttlSeconds } = answer;
    if (ttlSeconds === undefined) return answer;
    return { ...answer, ttlSeconds: ttlSeconds * this.#shareOfSecond };
  }

  learn({ request, answer }: Operation): void {
    this.revision = Math.max(this.revision, answer!.revision);
    if (answer!.pairs?.length) this.lastRead = answer!.pairs;
    if (request.kind === "put") this.#known.set(request.key, answer!.revision);
  }

  /** Latest revision of the key that a client knows; 0 for none. */
  known(key: string): number {
    return this.#known.get(key) ?? 0;
  }
}

/** A client that sends random requests, mostly one at a time, and changes members now and then. */
export class Client {
  readonly #dialer: Dialer;
  readonly #load: Load;
  readonly #random: Prng;
  readonly #pauseMs: number;
  readonly #leases: string[] = [];
  #machine = "";
  #count = 0;

  constructor(options: {
    name: string;
    world: World;
    load: Load;
    seed: number;
    /** Average time between two requests. */
    pauseMs: number;
  }) {
    this.#dialer = new Dialer(options.name, options.world);
    this.#load = options.load;
    this.#random = new Prng(options.seed);
    this.#pauseMs = options.pauseMs;
    this.#choose();
  }

  async run(): Promise<void> {
    const { clock } = this.#dialer.world;
    while (!this.#load.isOver) {
      await clock.sleep(this.#random.below(2 * this.#pauseMs));
      if (clock.now < this.#load.quietUntil) continue;
      if (this.#random.oneIn(40)) this.#choose();
      if (this.#random.oneIn(50)) await this.#compact();
      else if (this.#random.oneIn(100)) await this.#vanish();
      else if (this.#random.oneIn(60)) await this.#race();
      else if (this.#random.oneIn(25)) await this.#askTimeToLive();
      else if (this.#random.oneIn(8)) await this.#burst();
      else await this.#perform(this.#draw());
    }
  }

  /** Sends several requests at once. */
  async #burst(): Promise<void> {
    const count = 2 + this.#random.below(6);
    await Promise.all(Array.from({ length: count }, () => this.#perform(this.#draw())));
  }

  #choose(): void {
    const { machines } = this.#dialer.world;
    this.#machine = machines[this.#random.below(machines.length)]!.name;
  }

  async #perform(request: Request): Promise<void> {
    const machine = this.#machine;
    const { operation, refusal } = await perform(this.#load, this.#dialer, machine, request);
    if (refusal !== undefined) {
      if (/lease not found/.test(refusal.message)) this.#forget(request);
      else if (this.#machine === machine && refusal.code !== 3) this.#choose();
      return;
    }
    if (request.kind === "grant") this.#leases.push(request.lease);
    if (request.kind === "renew" && operation.answer!.ttlSeconds! <= 0) this.#forget(request);
  }

  #forget(request: Request): void {
    if (!("lease" in request)) return;
    const at = this.#leases.indexOf(request.lease!);
    if (at >= 0) this.#leases.splice(at, 1);
  }

  #draw(): Request {
    const random = this.#random;
    const dice = random.below(100);
    const wantsPrevious = random.oneIn(3);
    if (dice < 31) return { kind: "put", key: this.#key(), value: this.#value(), wantsPrevious };
    if (dice < 37) return { ...this.#move(), wantsPrevious };
    if (dice < 38) return { kind: "range", ...MOVING };
    if (dice < 49) return { kind: "range", key: this.#key() };
    if (dice < 54) return this.#readOnlyTxn();
    if (dice < 58) return { kind: "range", key: this.#key(), isSerializable: true };
    if (dice < 60) return { kind: "range", key: "k/", end: "k0" };
    if (dice < 61) return STREAMED;
    if (dice < 65) return this.#oldRange();
    if (dice < 79) return this.#txn();
    if (dice < 84) return { kind: "delete", key: this.#key(), wantsPrevious };
    if (dice < 86) return { kind: "delete", key: "k/1", end: "k/2", wantsPrevious };
    return this.#lease(dice);
  }

  /** Gives a key another lease or none, or lets it keep the one that it has. */
  #move(): Write {
    const key = MOVING.key + this.#random.below(MOVING_KEYS);
    const put = { kind: "put", key, value: this.#value() } as const;
    if (this.#random.oneIn(4)) return { ...put, keepsLease: true };
    const lease = this.#leases[this.#random.below(this.#leases.length + 1)];
    return lease === undefined ? put : { ...put, lease };
  }

  /** The answer is no part of the history, since only the log can tell whether it is right. */
  async #askTimeToLive(): Promise<void> {
    const path = "/etcdserverpb.Lease/LeaseTimeToLive";
    const asked = this.#leases.map((lease) => {
      const bytes = encodeMessage(api.LeaseTimeToLiveRequest, { ID: leaseOf(lease), keys: true });
      return this.#dialer.ask(this.#machine, path, bytes, TIMEOUT_MS);
    });
    await Promise.all(asked);
  }

  #oldRange(): Read {
    const revision = Math.max(1, this.#load.revision - this.#random.below(60));
    return { kind: "range", key: "k/", end: "k0", revision };
  }

  #key(): string {
    return `k/${this.#random.below(KEYS)}`;
  }

  /** A value that no other put has. */
  #value(): string {
    const padding = this.#random.oneIn(10) ? 600 : this.#random.below(30);
    return `${this.#dialer.name}-${this.#count++}-${"v".repeat(padding)}`;
  }

  /** Compares with the latest known revision, which another client may have changed since. */
  #compare(): Compare {
    const key = this.#key();
    return { key, modRevision: this.#load.known(key) };
  }

  #compareLastRead(): Compare[] {
    const { lastRead } = this.#load;
    if (lastRead.length === 0) return [];
    return [drawCompare(lastRead[this.#random.below(lastRead.length)]!, this.#random)];
  }

  /** A read in a transaction. If its revision is compacted, the transaction must write nothing. */
  #read(): Read {
    if (this.#random.oneIn(8)) return this.#oldRange();
    if (this.#random.oneIn(3)) return { kind: "range", key: "k/", end: "k0" };
    return { kind: "range", key: this.#key() };
  }

  #readOnlyTxn(): Request {
    return drawReadOnlyTxn(this.#compare(), this.#random, () => this.#read());
  }

  #txn(): Request {
    const compare = this.#compare();
    const { key } = compare;
    const others = new Set([this.#key(), this.#key()]);
    others.delete(key);
    const success: Write[] = [{ kind: "put", key, value: this.#value() }];
    for (const other of others) {
      if (this.#random.oneIn(2)) success.push({ kind: "delete", key: other });
      else success.push({ kind: "put", key: other, value: this.#value() });
    }
    if (this.#random.oneIn(8)) success.push({ kind: "delete", ...MOVING });
    else if (this.#random.oneIn(6)) success.push(this.#move());
    const failure: Write[] = this.#random.oneIn(2)
      ? []
      : [{ kind: "put", key: "k/t", value: this.#value() }];
    return {
      kind: "txn",
      compares: [
        ...(this.#random.oneIn(2) ? [compare] : this.#compareLastRead()),
        ...(this.#random.oneIn(4) ? this.#compareLastRead() : []),
      ],
      isNested: this.#random.oneIn(4),
      success: withReads(success, this.#random, () => this.#read()),
      failure: withReads(failure, this.#random, () => this.#read()),
    };
  }

  /** No plain delete hits keys with a lease: without its answer, it would look like an expiry. */
  #lease(dice: number): Request {
    const lease = this.#leases[this.#random.below(Math.max(1, this.#leases.length))];
    if (lease === undefined || (dice < 88 && this.#leases.length < LEASES_MAX)) {
      return this.#grant();
    }
    if (dice < 91) {
      const key = `l/${lease}/${this.#random.below(3)}`;
      return { kind: "put", key, value: this.#value(), lease };
    }
    if (dice < 99) return { kind: "renew", lease };
    this.#forget({ kind: "renew", lease });
    return { kind: "revoke", lease };
  }

  #grant(): Request {
    const number = Number(this.#dialer.name.slice(1)) * 0x10000 + ++this.#count;
    return { kind: "grant", lease: number.toString(16), ttlSeconds: 1 + this.#random.below(6) };
  }

  /** Compacts a part of the history, sometimes nearly all of it. */
  async #compact(): Promise<void> {
    const kept = this.#random.oneIn(3) ? this.#random.below(5) : 20 + this.#random.below(80);
    const revision = this.#load.revision - kept;
    if (revision > this.#load.compacted) await this.#compactAt(revision);
  }

  /** Compacts while ranges and a transaction read the same revisions. */
  async #race(): Promise<void> {
    const { revision } = this.#load;
    const reads = [false, false, true].map((isStreamed) =>
      this.#perform({ kind: "range", key: "k/", end: "k0", revision, isStreamed }),
    );
    reads.push(this.#perform(STREAMED));
    const puts = Array.from({ length: 8 }, () =>
      this.#perform({ kind: "put", key: this.#key(), value: this.#value() }),
    );
    const txn = this.#perform(this.#readOnlyTxn());
    await Promise.all([...puts, ...reads, txn, this.#compactAt(revision + 4)]);
  }

  /**
   * Deletes all keys and compacts at that revision. The newest revision then has no record, and for
   * a while no client writes another.
   */
  async #vanish(): Promise<void> {
    const { clock } = this.#dialer.world;
    this.#load.quietUntil = clock.now + 200 + this.#random.below(1500);
    await clock.sleep(50);
    await this.#perform({ kind: "delete", key: "k/", end: "k0" });
    await this.#compactAt(this.#load.revision);
  }

  async #compactAt(revision: number): Promise<void> {
    if (this.#load.mayCompact) await compact(this.#load, this.#dialer, this.#machine, revision);
  }
}

/** Asks the member on a machine for a compaction, which may fail. */
export async function compact(
  load: Load,
  dialer: Dialer,
  machine: string,
  revision: number,
): Promise<void> {
  load.compacted = revision;
  const { say } = dialer.world;
  say(dialer.name, `asks ${machine} to compact at ${revision}`);
  const bytes = encodeMessage(api.CompactionRequest, { revision, physical: false });
  const { code, message } = await dialer.ask(
    machine,
    "/etcdserverpb.KV/Compact",
    bytes,
    TIMEOUT_MS,
  );
  say(dialer.name, `is answered compact: ${code} ${message}`);
}

/** Sends a request to the member on a machine, and records it in the history. */
export async function perform(
  load: Load,
  dialer: Dialer,
  machine: string,
  request: Request,
  timeoutMs = TIMEOUT_MS,
): Promise<{ readonly operation: Operation; readonly refusal?: Reply }> {
  const { clock, say } = dialer.world;
  const operation: Operation = { by: `${dialer.name}@${machine}`, calledAt: clock.now, request };
  const count = load.operations.push(operation);
  say(dialer.name, `asks ${machine}: ${JSON.stringify(request)}`);
  // Every other renewal is sent after renewals of unknown leases. If the server mixed up the
  // answers, this lease would appear to be gone.
  const before = count % 2 === 0 ? [] : load.unknownLeases;
  const outcome = await (request.kind === "renew"
    ? dialer.renew(machine, [...before, leaseOf(request.lease)], timeoutMs).then(renewalOf)
    : ask(dialer, machine, request, timeoutMs));
  operation.endedAt = clock.now;
  if ("code" in outcome) {
    say(dialer.name, `is refused ${request.kind}: ${outcome.code} ${outcome.message}`);
    operation.isVoid = isVoid(outcome);
    return { operation, refusal: outcome };
  }
  say(dialer.name, `is answered ${request.kind}: ${JSON.stringify(outcome)}`);
  operation.answer = load.certain(outcome);
  load.learn(operation);
  return { operation };
}

/** Repeats an attempt until it resolves to true. Reports the `failure` if it never does. */
export async function insist(
  cluster: Cluster,
  failure: string,
  attempt: () => Promise<boolean>,
): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    if (await attempt()) return;
    await cluster.clock.sleep(RETRY_MS);
  }
  cluster.violate(failure);
}

async function ask(
  dialer: Dialer,
  machine: string,
  request: Exclude<Request, { kind: "renew" }>,
  timeoutMs: number,
): Promise<Answer | Reply> {
  if (request.kind === "range" && request.isStreamed) {
    return streamRange(dialer, machine, request, timeoutMs);
  }
  const { path, bytes, decode } = encode(request);
  const reply = await dialer.ask(machine, path, bytes, timeoutMs);
  return reply.code === 0 && reply.body !== undefined ? decode(reply.body) : reply;
}

function renewalOf(reply: Reply): Answer | Reply {
  if (reply.body === undefined) return reply;
  const answer = decodeMessage(api.LeaseKeepAliveResponse, reply.body);
  return { revision: revisionOf(answer), ttlSeconds: answer.TTL };
}

/** Refusals after which the request was certainly not carried out. */
function isVoid({ message }: Reply): boolean {
  const known = /too many requests|not supported for learner|lease not found|connection refused/;
  const isLimited = /^quord: (policy|share)/.test(message);
  const errors = [fail("diskStalled"), fail("compacted"), fail("futureRev"), fail("keyNotFound")];
  return known.test(message) || isLimited || errors.some((error) => error.message === message);
}
