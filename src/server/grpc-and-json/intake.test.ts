import assert from "node:assert/strict";
import { test } from "node:test";
import { Intake, type Worker } from "./intake.ts";

/** Turns with time for a number of pieces. */
class CountedTurns {
  readonly #piecesMax: number;
  #pieces = 0;
  #soon: (() => void)[] = [];

  constructor(piecesMax: number) {
    this.#piecesMax = piecesMax;
  }

  done(): void {
    this.#pieces++;
  }

  turnIsSpent(): boolean {
    return this.#pieces >= this.#piecesMax;
  }

  soon(work: () => void): void {
    this.#soon.push(work);
  }

  /** Begins the next turn. Returns false if no work waits. */
  next(): boolean {
    this.#pieces = 0;
    const soon = this.#soon;
    this.#soon = [];
    for (const work of soon) work();
    return soon.length > 0;
  }
}

class Client implements Worker {
  left: number;
  pauses = 0;
  readonly #done: () => void;

  constructor(pieces: number, done: () => void) {
    this.left = pieces;
    this.#done = done;
  }

  step(): boolean {
    this.left--;
    this.#done();
    return this.left > 0;
  }

  pause(): void {
    this.pauses++;
  }
}

test("a client with much to do waits for itself, and the others do not wait for it", () => {
  const turns = new CountedTurns(4);
  const intake = new Intake(turns);
  const order: string[] = [];
  const client = (name: string, pieces: number) =>
    new Client(pieces, () => {
      turns.done();
      order.push(name);
    });
  const [greedy, other, small] = [client("g", 1000), client("o", 1000), client("s", 1)];
  intake.wake(greedy);
  assert.equal(greedy.left, 996, "no more than the turn has time for");
  intake.wake(other);
  intake.wake(small);
  assert.deepEqual([other.left, small.left], [999, 0], "what comes is begun at once");
  order.length = 0;
  turns.next();
  assert.deepEqual(order.join(""), "gogo", "one piece of each in turn");
  assert.deepEqual([greedy.pauses, other.pauses], [2, 2], "what is done leaves with each turn");
  while (turns.next());
  assert.deepEqual([greedy.left, other.left], [0, 0]);
});

test("what happens to a client in line does not give it more than its share", () => {
  const turns = new CountedTurns(4);
  const intake = new Intake(turns);
  const greedy = new Client(100, () => turns.done());
  for (let i = 0; i < 10; i++) intake.wake(greedy);
  assert.equal(greedy.left, 96);
});

test("in a turn that is spent few bytes are served at once, and many wait", () => {
  const turns = new CountedTurns(0);
  const intake = new Intake(turns);
  const [few, many] = [new Client(1, () => {}), new Client(1, () => {})];
  intake.wake(many, 100_000);
  intake.wake(few, 100);
  assert.deepEqual([few.left, many.left, many.pauses], [0, 1, 1]);
  turns.next();
  assert.equal(many.left, 0);
});

test("a thousand clients that go at once are closed over many turns", () => {
  const turns: (() => void)[] = [];
  let [closed, closedBefore] = [0, 0];
  const turnIsSpent = () => closed - closedBefore >= 10;
  const intake = new Intake({ turnIsSpent, soon: (work) => turns.push(work) });
  for (let i = 0; i < 1000; i++) intake.whenTime(() => closed++);
  for (const turn of turns) {
    closedBefore = closed;
    turn();
  }
  assert.deepEqual([closed, turns.length], [1000, 99]);
});

test("a socket that drains again and again does not keep a turn going", () => {
  const turns = new CountedTurns(4);
  const intake = new Intake(turns);
  const step = (): boolean => {
    turns.done();
    writes++;
    return false;
  };
  const reader = { step, pause: () => {} };
  let writes = 0;
  for (let i = 0; i < 100; i++) intake.drained(reader);
  assert.equal(writes, 4);
  turns.next();
  assert.equal(writes, 5);
});
