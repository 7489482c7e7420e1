import assert from "node:assert/strict";
import { test } from "node:test";
import { PageMiss, type Slices } from "../../../common/base/index.ts";
import type { TimePort } from "../ports.ts";
import { Slicer } from "./slices.ts";

/** Runs four slices in turns that are never spent, and returns what happened in order. */
async function eventsOf(pace: "run" | "runInBackground"): Promise<string> {
  const events: string[] = [];
  const time = { turnIsSpent: () => false, nextTurn: async () => void events.push("turn") };
  const load = async ({ page }: PageMiss) => void events.push(`load-${page}`);
  const pageFile = { loader: () => ({ load, end: () => void events.push("release") }) };
  function* work(): Slices<string> {
    for (const miss of [undefined, new PageMiss(7), undefined]) {
      events.push("slice");
      yield miss;
    }
    return "end";
  }
  events.push(await Slicer.shared({ time: time as unknown as TimePort, pageFile })[pace](work()));
  return events.join(" ");
}

test("work goes on while the turn has time left", async () => {
  assert.equal(await eventsOf("run"), "slice slice load-7 slice release end");
});

test("work in the background takes one slice in a turn, also after a load", async () => {
  assert.equal(
    await eventsOf("runInBackground"),
    "slice turn slice load-7 turn slice turn release end",
  );
});

test("long work does not queue behind work in the background", async () => {
  const time = { turnIsSpent: () => true, nextTurn: async () => {} } as unknown as TimePort;
  const slicer = Slicer.shared({
    time,
    pageFile: { loader: () => assert.fail("no page is missed") },
  });
  const ended: string[] = [];
  function* work(name: string, slices: number): Slices<void> {
    while (slices-- > 0) yield;
    ended.push(name);
  }
  const background = Array.from({ length: 4 }, () => slicer.runInBackground(work("usage", 500)));
  await Promise.all([...background, slicer.run(work("range", 50))]);
  assert.equal(ended[0], "range");
});
