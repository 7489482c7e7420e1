import assert from "node:assert/strict";
import { test } from "node:test";
import { Places, type Visitor } from "./places.ts";

/** Three places, two for each user. A name such as `a1` begins with its user. */
function fixture() {
  const places = new Places({ total: 3, ofUser: 2, patienceMs: 5000 });
  const visitors = new Map<string, Visitor>();
  const [entered, disconnected]: [string[], string[]] = [[], []];
  const leave = (name: string): void => places.leave(visitors.get(name)!);
  const ask = (name: string, { isSlow = false } = {}): boolean => {
    visitors.set(name, {
      user: name[0]!,
      isWaitingForClient: () => isSlow,
      enter: () => void entered.push(name),
      disconnect: () => {
        disconnected.push(name);
        leave(name);
      },
    });
    return places.ask(visitors.get(name)!);
  };
  return { ask, leave, entered, disconnected };
}

test("no user gets all places, and users that wait take turns", () => {
  const { ask, leave, entered } = fixture();
  for (const name of ["a1", "a2", "a3", "a4", "b1", "b2", "b3", "c1", "d1"]) ask(name);
  assert.deepEqual(entered, ["a1", "a2", "b1"]);
  for (const name of ["d1", "a1", "a1", "a2", "b1", "a3", "b2", "c1"]) leave(name);
  assert.deepEqual(entered.slice(3), ["a3", "b2", "c1", "a4", "b3"]);
});

test("a user's long queue refuses only that user", () => {
  const { ask } = fixture();
  const accepted = Array.from({ length: 300 }, (_, at) => ask(`a${at}`)).filter(Boolean);
  assert.deepEqual([accepted.length, ask("b1")], [2 + 256, true]);
});

test("a slow client is disconnected only if it keeps a request waiting", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const pass = (seconds: number): void => {
    for (let step = 0; step < 2 * seconds; step++) t.mock.timers.tick(500);
  };
  const { ask, entered, disconnected } = fixture();
  ask("a1", { isSlow: true });
  ask("a2");
  pass(100);
  ask("a3", { isSlow: true });
  pass(60);
  assert.deepEqual(disconnected, []);
  pass(1);
  assert.deepEqual(disconnected, ["a1"]);
  for (const name of ["b1", "c1"]) ask(name);
  pass(6);
  assert.deepEqual([disconnected, entered.at(-1)], [["a1", "a3"], "c1"]);
});
