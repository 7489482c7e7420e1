/** For tests: random runs of a hub, in which each response is checked against the history. */
import assert from "node:assert/strict";
import { compareBytes, PageMiss, Prng, textToBytes } from "../../../../common/base/index.ts";
import { withSliceOf } from "../../../../common/base/testkit.ts";
import type { api } from "../../../../wire/proto/index.ts";
import type { Store } from "../../store.ts";
import { TestFile } from "../../testkit.ts";
import { WatchHub } from "../hub.ts";
import type { EventBatch } from "../events.ts";
import type { Changes, HistoryScan } from "../history.ts";
import type { WatchSink, WatchStream } from "../stream.ts";
import {
  describe,
  eventsOf,
  firstWhere,
  NaiveStore,
  type Op,
  options,
  pairText,
  type Row,
} from "../testkit.ts";
import type { Watcher, WatchRequestOptions } from "../watcher.ts";

const KEYS = ["a", "b", "c", "d"];

/** The request of a watcher, and what it was sent. */
interface Account {
  readonly watcher: Watcher;
  readonly spec: WatchRequestOptions;
  /** The first revision that the client wants. */
  readonly from: number;
  /** The position in the history: everything before it was sent. */
  position: number;
  /** The revision in the last header. */
  last: number;
  ended: boolean;
}

/** Checks every response against the history when it is sent. */
class Auditor implements WatchSink {
  readonly #world: World;
  readonly accounts = new Map<Watcher, Account>();
  stream!: WatchStream;
  readonly #sentSinceDrain = new Set<Watcher>();

  constructor(world: World) {
    this.#world = world;
  }

  create(spec: WatchRequestOptions): void {
    const { hub, store } = this.#world;
    const since = hub.revision;
    const watcher = this.stream.create(spec);
    if (typeof watcher === "string") return;
    const from = spec.startRevision === 0 ? since + 1 : spec.startRevision;
    const position = firstWhere(store.log, (row) => row.main >= from);
    this.accounts.set(watcher, { watcher, spec, from, position, last: 0, ended: false });
  }

  events(watcher: Watcher, revision: number, batch: EventBatch): boolean {
    if (this.stream.hasCapacity) this.#sentSinceDrain.clear();
    assert.ok(!this.#sentSinceDrain.has(watcher), "told more than one pass without capacity");
    this.#sentSinceDrain.add(watcher);
    const account = this.#accountOf(watcher);
    const events = eventsOf(batch);
    assert.ok(events.length > 0);
    assert.ok(revision > account.last && revision <= this.#world.hub.revision);
    account.last = revision;
    const due = this.#takeDue(account, revision);
    assert.deepEqual(
      events.map((event) => describe({ ...event, prevKv: undefined })).map(brief),
      due.map(rowText).map(brief),
      "ordered, without gap or duplicate, and whole up to the header's revision",
    );
    due.forEach((row, i) => this.#checkPrevious(account.spec, events[i]!, row));
    return this.#capacity();
  }

  compacted(watcher: Watcher, compactedRevision: number): boolean {
    assert.ok(this.stream.hasCapacity, "told something without capacity");
    const account = this.#accountOf(watcher);
    account.ended = true;
    assert.equal(compactedRevision, this.#world.store.compactedRevision);
    assert.ok(account.last + 1 < compactedRevision);
    return this.#capacity();
  }

  progress(watcher: Watcher | undefined, revision: number): boolean {
    assert.ok(this.stream.hasCapacity, "told something without capacity");
    const accounts = watcher === undefined ? this.accounts.values() : [this.#accountOf(watcher)];
    for (const account of accounts) {
      if (account.ended) continue;
      assert.ok(Math.max(account.spec.startRevision, account.last) <= revision);
      this.checkComplete(account, revision);
    }
    return this.#capacity();
  }

  checkComplete(account: Account, revision: number): void {
    assert.deepEqual(this.#takeDue(account, revision), [], "everything was told");
  }

  /** The changes up to a revision that the watcher was not sent yet. */
  #takeDue(account: Account, revision: number): Row[] {
    const { log } = this.#world.store;
    const due: Row[] = [];
    for (; (log[account.position]?.main ?? Infinity) <= revision; account.position++) {
      const row = log[account.position]!;
      if (row.main >= account.from && isWanted(row, account.spec)) due.push(row);
    }
    return due;
  }

  #accountOf(watcher: Watcher): Account {
    const account = this.accounts.get(watcher)!;
    assert.equal(account.ended, false, "told something after its end");
    return account;
  }

  #checkPrevious({ prevKv }: WatchRequestOptions, event: api.Event, { main, before }: Row): void {
    if (event.prevKv !== undefined) {
      assert.ok(prevKv && before !== undefined);
      assert.equal(brief(pairText(event.prevKv)), brief(`${before.key}=${before.value}`));
    } else if (prevKv && before !== undefined) {
      assert.ok(main - 1 < this.#world.store.compactedRevision);
    }
  }

  #capacity(): boolean {
    return this.#world.prng.below(4) > 0;
  }
}

/** Replaces the padding of a value by its length, since a diff of long texts takes minutes. */
function brief(text: string): string {
  return `${text.trimEnd()} (${text.length})`;
}

function rowText({ main, key, pair }: Row): string {
  return pair === undefined ? `${main} delete ${key}` : `${main} put ${key}=${pair.value}`;
}

/** The real store over a file with missing pages, and the naive store with the right content. */
class RealStore extends NaiveStore {
  readonly #prng: Prng;
  readonly #file: TestFile;
  readonly #store: Store;

  constructor(prng: Prng) {
    super();
    this.#prng = prng;
    this.#file = new TestFile({ prng, missEvery: 4 });
    this.#store = this.#file.openStore();
  }

  override apply(...ops: Op[]): Changes | undefined {
    if (super.apply(...ops) === undefined) return undefined;
    // As in a member, no commit comes between a transaction and its publication.
    if (this.#prng.oneIn(20)) this.#file.commit();
    const txn = this.#store.begin();
    for (const op of ops) {
      if ("put" in op) {
        const [key, value] = [textToBytes(op.put), textToBytes(op.value ?? "")];
        this.#file.call(() => txn.put(key, value, 0n));
      } else this.#file.run(txn.deleteRange(textToBytes(op.delete), textToBytes("")));
    }
    return txn.end().changes;
  }

  override compact(revision: number): void {
    super.compact(revision);
    this.#file.call(() => this.#store.compact(revision));
    this.#file.run(this.#store.runCompaction());
  }

  override scan(fromMain: number): HistoryScan {
    return this.#store.scan(fromMain);
  }

  override previousOf(key: Uint8Array, revision: number, oldest?: number): Uint8Array | undefined {
    return this.#store.previousOf(key, revision, oldest ?? this.compactedRevision);
  }

  override load(miss: PageMiss): void {
    this.#file.load(miss);
  }
}

export interface WorldOptions {
  readonly steps: number;
  /** The most revisions in one burst. With many, a pass reaches its bounds. */
  readonly burst: number;
  /** The length of every third value. With long ones, passes and backlogs reach their bounds. */
  readonly valueBytes?: number;
  /** Whether the store is the real one. Otherwise, a revision may be published late. */
  readonly isReal?: boolean;
  /** Whether watchers start at the next revision, and ask for progress often. */
  readonly isLive?: boolean;
  /** Watchers that get a new revision at once. By default, each run draws a number. */
  readonly sentAtOnceMax?: number;
}

/** One random run. */
class World {
  readonly prng: Prng;
  readonly store: NaiveStore;
  readonly hub: WatchHub;
  readonly #options: WorldOptions;
  readonly streams: Auditor[] = [];
  readonly #unreported: Changes[] = [];
  #work: Iterator<unknown, unknown> | undefined;
  #isAwake = false;
  /** Whether all watchers have the same range, and so share their backlogs and buffers. */
  readonly #isOneGroup: boolean;

  constructor(prng: Prng, options: WorldOptions) {
    this.prng = prng;
    this.store = options.isReal ? new RealStore(prng) : new NaiveStore(() => prng.oneIn(5));
    this.#isOneGroup = prng.oneIn(2);
    this.#options = options;
    this.hub = new WatchHub(
      this.store,
      () => {
        assert.equal(this.#isAwake, false, "woken twice");
        this.#isAwake = true;
      },
      options.sentAtOnceMax ?? [0, 0, 2, 256][prng.below(4)],
    );
  }

  run(): void {
    const moves = this.#drawMoves();
    this.#openStream();
    this.#create();
    for (let i = 0; i < this.#options.steps; i++) moves[this.prng.below(moves.length)]!();
    this.#sendToGroup();
    for (const { stream } of this.streams) if (!stream.hasCapacity) stream.drained();
    for (let rest = 0; this.#isAwake || this.#work !== undefined; rest++) {
      assert.ok(rest < 1_000_000, "the catch-up does not come to an end");
      this.#slice();
      for (const { stream } of this.streams) if (!stream.hasCapacity) stream.drained();
    }
    for (const auditor of this.streams) this.#checkEnd(auditor);
  }

  #checkEnd(auditor: Auditor): void {
    for (const account of auditor.accounts.values()) {
      if (account.ended) continue;
      assert.equal(account.watcher.state, "synced");
      auditor.checkComplete(account, this.hub.revision);
    }
  }

  /** Each run has its own mix, and lacks some moves: those would cut the rarer states short. */
  #drawMoves(): (() => void)[] {
    const asks = this.#options.isLive ? 12 : 2;
    const weights: [least: number, most: number, move: () => void][] = [
      [2, 6, () => this.#burst()],
      [4, 24, () => this.#slice()],
      [1, 3, () => this.#create()],
      [1, 5, () => this.#drain()],
      [0, 1, () => this.#openStream()],
      [0, 2, () => this.#cancel()],
      [0, 2, () => this.#compact()],
      [0, 1, () => this.#removeCompacted()],
      [0, 1, () => this.#restore()],
      [0, 1, () => this.#writeLarge()],
      [0, 1, () => this.hub.tick()],
      [0, asks, () => this.#pick()?.stream.requestProgress()],
      [0, asks, () => this.#pick()?.stream.noticeIdle()],
    ];
    return weights.flatMap(([least, most, move]) =>
      Array.from({ length: least + this.prng.below(most - least + 1) }, () => move),
    );
  }

  #openStream(): void {
    if (this.streams.length > 4) return;
    const auditor = new Auditor(this);
    auditor.stream = this.hub.open(auditor);
    this.streams.push(auditor);
  }

  #create(): void {
    const { prng } = this;
    const key = this.#isOneGroup ? "a" : KEYS[prng.below(4)]!;
    const end = this.#isOneGroup ? "d" : ["", "", "\0", "c", "d", "z"][prng.below(6)]!;
    const oldest = Math.max(0, Math.min(this.hub.revision, this.store.compactedRevision) - 2);
    const isLive = this.#options.isLive || prng.oneIn(3);
    const start = isLive ? 0 : oldest + prng.below(this.hub.revision + 4 - oldest);
    const [prevKv, noPut, noDelete] = [prng.oneIn(2), prng.oneIn(5), prng.oneIn(5)];
    const id = BigInt(prng.below(4));
    const spec = options({ key, end, start, id, prevKv, noPut, noDelete, progressNotify: true });
    this.#pick()?.create(spec);
  }

  #cancel(): void {
    const auditor = this.#pick();
    const id = BigInt(this.prng.below(4));
    if (auditor === undefined) return;
    const reached = auditor.stream.reachedBy(id);
    if (!auditor.stream.cancel(id)) return;
    for (const account of auditor.accounts.values()) {
      if (account.watcher.id !== id || account.ended) continue;
      assert.ok(reached >= account.last);
      auditor.checkComplete(account, reached);
      account.ended = true;
    }
  }

  #compact(): void {
    const { currentRevision, compactedRevision } = this.store;
    const revision = compactedRevision + 1 + this.prng.below(12);
    if (revision > currentRevision) return;
    this.store.compactedRevision = revision;
    if (this.prng.oneIn(2)) this.#removeCompacted();
  }

  #removeCompacted(): void {
    const { intactRevision, compactedRevision } = this.store;
    if (intactRevision < compactedRevision) this.store.compact(compactedRevision);
  }

  #drain(): void {
    const auditor = this.#pick();
    if (auditor !== undefined && !auditor.stream.hasCapacity) auditor.stream.drained();
  }

  #burst(): void {
    for (let i = this.prng.below(this.#options.burst); i >= 0; i--) this.#write();
  }

  /** The hub leaves a revision of very many changes to the history, and reads only its length. */
  #writeLarge(): void {
    this.#sendToGroup();
    const changes = this.#applySome();
    if (changes === undefined) return;
    this.hub.publish(Object.create(changes, { length: { value: 1_000_000 } }));
  }

  #write(): void {
    const changes = this.#applySome();
    if (changes !== undefined) this.#unreported.push(changes);
    if (this.#options.isReal || !this.prng.oneIn(4)) this.#sendToGroup();
  }

  #sendToGroup(): void {
    for (const changes of this.#unreported.splice(0)) this.hub.publish(changes);
  }

  #restore(): void {
    this.#sendToGroup();
    this.store.replace();
    for (let i = this.prng.below(3); i > 0; i--) this.#applySome();
    this.hub.restored(this.store);
  }

  #applySome(): Changes | undefined {
    const ops = new Map<string, Op>();
    for (let i = this.prng.below(3); i >= 0; i--) {
      const key = KEYS[this.prng.below(4)]!;
      const bytes = this.prng.oneIn(3) ? (this.#options.valueBytes ?? 0) : 0;
      const value = `${this.prng.below(100)}`.padEnd(bytes);
      ops.set(key, this.prng.oneIn(3) ? { delete: key } : { put: key, value });
    }
    return this.store.apply(...ops.values());
  }

  #slice(): void {
    if (this.#work === undefined) {
      if (!this.#isAwake) return;
      this.#work = this.hub.catchUp();
      this.#isAwake = false;
    }
    const { done, value } = this.#work.next();
    if (value instanceof PageMiss) this.store.load(value);
    if (done) this.#work = undefined;
  }

  #pick(): Auditor | undefined {
    return this.streams[this.prng.below(this.streams.length)];
  }
}

function isWanted({ pair, key }: Row, spec: WatchRequestOptions): boolean {
  if (pair === undefined ? spec.noDelete : spec.noPut) return false;
  return isInRange(textToBytes(key), spec);
}

function isInRange(key: Uint8Array, { key: from, rangeEnd }: WatchRequestOptions): boolean {
  if (rangeEnd.length === 0) return compareBytes(key, from) === 0;
  if (compareBytes(key, from) < 0) return false;
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || compareBytes(key, rangeEnd) < 0;
}

/** Makes one run. In most runs, a slice ends after one or a few records or watchers. */
export function runWorld(seed: number, options: WorldOptions): void {
  const prng = new Prng(seed);
  const nanoseconds = [1, 5000, 1_000_000][prng.below(3)]! * options.burst;
  try {
    withSliceOf(nanoseconds, () => new World(prng, options).run());
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}
