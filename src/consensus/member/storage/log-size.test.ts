import assert from "node:assert/strict";
import { test } from "node:test";
import { LogSize } from "./log-size.ts";

test("the meter knows to a megabyte how much of the log lies after an index", () => {
  const MIB = 1024 * 1024;
  const meter = new LogSize();
  const entry = (index: number) => ({ index, term: 1, type: 0, data: new Uint8Array(MIB / 4) });
  for (let index = 1; index <= 400; index++) meter.add([entry(index)]);
  assert.equal(meter.bytesAfter(0), 100 * MIB);
  assert.equal(meter.bytesAfter(200), 50 * MIB);
  assert.equal(meter.bytesAfter(202), 50 * MIB);
  assert.equal(meter.indexWithin(16 * MIB), 336);
  meter.release(336);
  assert.equal(meter.bytesAfter(336), 16 * MIB);
  assert.equal(meter.bytesAfter(400), 0);
});
