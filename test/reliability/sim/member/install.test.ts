import assert from "node:assert/strict";
import { test } from "node:test";
import { INSTALL_CALLS, interruptInstall } from "./installs.ts";

for (const [how, step] of [
  ["cut", 2],
  ["killed", 5],
  ["EIO", 5],
  ["full", 5],
] as const) {
  const broken: string[] = [];
  for (let nth = INSTALL_CALLS.first; nth <= INSTALL_CALLS.last; nth += step) {
    const note = (error: Error) => {
      broken.push(`call ${nth}: ${error.stack}`);
    };
    await interruptInstall({ nth, how }).catch(note);
  }
  test(`a snapshot is installed whole or not at all: ${how} at any moment`, () => {
    assert.deepEqual(broken, []);
  });
}
