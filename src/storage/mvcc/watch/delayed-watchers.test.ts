import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, textToBytes } from "../../../common/base/index.ts";
import { SlowFile } from "../testkit.ts";
import type { Urgency } from "./delayed-watchers.ts";
import { WatchHub } from "./hub.ts";
import { options, Recorder } from "./testkit.ts";

const EVENTS = "0 @4: 3 put a=2 (a=1), 4 put a=3 (a=2)";

/** A current watcher has missed a previous pair, and its events are compacted since. */
class Fixture {
  readonly file = new SlowFile({ prng: new Prng(1), missEvery: 0 });
  readonly store = this.file.openStore();
  readonly sink = new Recorder();
  urgency: Urgency = "usual";
  readonly hub: WatchHub;
  readonly stream: ReturnType<WatchHub["open"]>;

  constructor(sentAtOnceMax?: number) {
    this.hub = new WatchHub(this.store, () => {}, sentAtOnceMax);
    this.store.isWatched = (revision, urgency) => this.hub.owes(revision, urgency);
    this.stream = this.hub.open(this.sink);
    this.#put({ a: "1", ...Object.fromEntries([..."bcdefgh"].map((k) => [k, k.repeat(3000)])) });
    this.file.commit();
    this.file.cool();
    this.stream.create(options({ key: "a", prevKv: true }));
    for (const a of ["2", "3"]) this.#put({ a });
    this.file.call(() => this.store.compact(4));
    assert.deepEqual(this.sink.take(), []);
  }

  #put(pairs: Record<string, string>): void {
    const txn = this.store.begin();
    for (const [key, value] of Object.entries(pairs)) {
      this.file.call(() => txn.put(textToBytes(key), textToBytes(value), 0n));
    }
    this.hub.publish(txn.end().changes!);
  }

  /** Runs the compaction, with a tick each time that it waits. Returns the number of ticks. */
  compact(waiting: () => void = () => {}): number {
    let ticks = 0;
    this.file.run(
      this.store.runCompaction(() => this.urgency),
      (step) => {
        if (step !== "pinned") return;
        ticks++;
        this.hub.tick();
        waiting();
      },
    );
    return ticks;
  }

  readonly read = (): void => {
    this.stream.drained();
    this.file.run(this.hub.catchUp());
  };
}

test("a compaction waits until a delayed watcher has its pairs, also one of a large group", () => {
  for (const fixture of [new Fixture(), new Fixture(0)]) {
    assert.equal(fixture.compact(fixture.read), 1);
    assert.deepEqual(fixture.sink.take(), [EVENTS]);
  }
});

test("a delayed watcher holds compactions from the first revision that it lacks", () => {
  const { hub } = new Fixture();
  assert.deepEqual([hub.owes(2, "usual"), hub.owes(3, "usual")], [false, true]);
});

test("a compaction waits for a stream that is full for a moment", () => {
  const fixture = new Fixture();
  fixture.stream.hasCapacity = false;
  fixture.compact(fixture.read);
  assert.deepEqual(fixture.sink.take(), [EVENTS]);
});

test("new watchers get nothing of what a waiting compaction keeps", () => {
  const fixture = new Fixture();
  for (const start of [3, 4]) fixture.stream.create(options({ key: "a", prevKv: true, start }));
  fixture.read();
  assert.deepEqual(fixture.sink.take().sort(), [EVENTS, "1 compacted 4", "2 @4: 4 put a=3"]);
});

test("a compaction waits 2 s for a client that does not read, and 10 s for the disk", () => {
  for (const hasCapacity of [false, true]) {
    const fixture = new Fixture();
    fixture.stream.hasCapacity = hasCapacity;
    assert.equal(fixture.compact(), hasCapacity ? 10 : 2);
    fixture.read();
    assert.deepEqual(fixture.sink.take(), ["0 compacted 4"]);
  }
});

test("a compaction waits 3 s for a client that keeps reading, but whose stream stays full", () => {
  const fixture = new Fixture();
  const { stream } = fixture;
  stream.hasCapacity = false;
  const ticks = fixture.compact(() => {
    // Other watchers of the stream fill it again at once.
    stream.drained();
    stream.hasCapacity = false;
  });
  fixture.read();
  assert.deepEqual([ticks, fixture.sink.take()], [3, ["0 compacted 4"]]);
});

test("an urgent compaction does not wait for a client, and 2 s for the disk", () => {
  for (const hasCapacity of [false, true]) {
    const fixture = new Fixture();
    fixture.urgency = "urgent";
    fixture.stream.hasCapacity = hasCapacity;
    assert.equal(fixture.compact(), hasCapacity ? 2 : 0);
    fixture.read();
    assert.deepEqual(fixture.sink.take(), ["0 compacted 4"]);
  }
});
