import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import { message } from "../../raft/index.ts";
import { ReceivedMessages } from "./received-messages.ts";

const MIB = 1024 * 1024;
/** What a message and its one entry need beside the data. */
const OVERHEAD_BYTES = 96;

for (const [size, waiting, perPass] of [
  [100, 10_000, 1000],
  [MIB, 64, 2],
  [MIB + 1, 63, 1],
  [65 * MIB, 1, 1],
] as const) {
  test(`of messages of ${size} bytes, ${waiting} may wait, and a pass takes ${perPass}`, () => {
    const queue = new ReceivedMessages();
    const entries = [
      { type: 0, term: 1, index: 1, data: new Uint8Array(size - OVERHEAD_BYTES) },
    ] as const;
    let index = 0;
    const fill = (): number => {
      while (
        index < 20_000 &&
        queue.add(message({ type: MESSAGE_TYPE.app, to: 1n, index, entries }))
      )
        index++;
      return index;
    };
    assert.equal(fill(), waiting);
    assert.deepEqual(
      queue.take().map((one) => one.index),
      [...Array(perPass).keys()],
    );
    assert.equal(fill(), waiting + perPass);
  });
}
