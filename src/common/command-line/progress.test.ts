import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Progress, type ProgressOptions } from "./progress.ts";

interface Fixture {
  readonly format?: ProgressOptions["format"];
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly term?: string;
  readonly isLogged?: boolean;
}

/** The output for `steps` of 1,000 units, with half a second between two steps. */
function shown(t: TestContext, fixture: Fixture, steps: readonly number[]): string {
  let [now, text] = [0, ""];
  t.mock.method(performance, "now", () => now);
  const term = process.env["TERM"];
  process.env["TERM"] = fixture.term ?? "xterm";
  const write = (chunk: string | Uint8Array) => void (text += String(chunk));
  const { format = "simple", isTTY = true, columns = 0, isLogged = false } = fixture;
  const out = { isTTY, columns, write };
  const progress = new Progress({
    out,
    format,
    what: "copy",
    total: 1_000,
    show: String,
    isLogged,
  });
  for (const step of steps) {
    now += 500;
    progress.update(step);
  }
  progress.clear();
  progress.clear();
  if (term === undefined) delete process.env["TERM"];
  else process.env["TERM"] = term;
  t.mock.restoreAll();
  return text;
}

test("work of less than a second shows no progress", (t) => {
  assert.equal(shown(t, {}, [100]), "");
});

test("longer work shows its progress on one line, which is cleared at the end", (t) => {
  const first = "copy: 300 of 1000 (30%)";
  const second = "copy: 9 of 1000 (0%)   ";
  const blank = " ".repeat("copy: 9 of 1000 (0%)".length);
  assert.equal(shown(t, {}, [100, 300, 9]), `\r${first}\r${second}\r${blank}\r`);
});

test("a line of progress never wraps, because it could not be cleared", (t) => {
  assert.equal(shown(t, { columns: 10 }, [100, 300]), `\rcopy: 300\r${" ".repeat(9)}\r`);
});

test("no progress is shown beside output for programs, or where a line cannot be overwritten", (t) => {
  const fixtures: Fixture[] = [{ isTTY: false }, { term: "dumb" }, { format: "json" }];
  for (const fixture of fixtures) assert.equal(shown(t, fixture, [100, 300, 500]), "");
});

test("logged progress is a whole line every five seconds, also beside JSON", (t) => {
  const steps = Array.from({ length: 13 }, (_, step) => 10 * step);
  const lines = "copy: 10 of 1000 (1%)\ncopy: 110 of 1000 (11%)\n";
  assert.equal(shown(t, { isTTY: false, isLogged: true, format: "json" }, steps), lines);
});
