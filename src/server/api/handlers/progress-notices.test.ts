import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { api } from "../../../wire/proto/index.ts";
import { LoopTime } from "../../process/time.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

/** A clock that stands still until the test moves it. */
class SteppedTime extends LoopTime {
  #nowMs = 0;
  readonly #wakeAtMs = new Map<() => void, number>();

  override now(): number {
    return this.#nowMs;
  }

  override sleep(ms: number): Promise<void> {
    return new Promise((wake) => this.#wakeAtMs.set(wake, this.#nowMs + ms));
  }

  async pass(ms: number): Promise<void> {
    for (let step = 0; step < ms; step++) {
      this.#nowMs++;
      for (const [wake, atMs] of this.#wakeAtMs) {
        if (atMs <= this.#nowMs && this.#wakeAtMs.delete(wake)) wake();
      }
      await this.nextTurn();
    }
  }
}

test("an idle watch gets its notices at the shortest interval that the flag allows", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "quord-notices-"));
  t.after(() => rmSync(dir, { recursive: true }));
  const time = new SteppedTime();
  const flags = ["--watch-progress-notify-interval=100ms"];
  const server = await TestServer.start(dir, flags, { ...HOST, time });
  const createRequest = { key: textToBytes("a"), progressNotify: true };
  const call = server.begin("/etcdserverpb.Watch/Watch", [api.WatchRequest, { createRequest }]);
  await time.pass(1_210);
  const notices = call.sent.length - 1;
  assert.ok(notices >= 10 && notices <= 12, `${notices} notices`);
});
