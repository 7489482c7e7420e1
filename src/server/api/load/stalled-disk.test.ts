import assert from "node:assert/strict";
import { test } from "node:test";
import { freshDir } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";
import { api, encodeMessage, fail } from "../../../wire/proto/index.ts";
import type { FileIo } from "../../../storage/disk/index.ts";
import { FakeCall } from "../testkit.ts";
import { LoopTime } from "../../process/time.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

const GO = { "user-agent": "grpc-go/1.80.0", "client-api-version": "3.7" };

const TICK_MS = 20;

/** While `isHurried`, the wait for a tick takes one turn, and pushes the clock. */
class HurriedTime extends LoopTime {
  isHurried = false;
  #pushedMs = 0;

  override now(): number {
    return super.now() + this.#pushedMs;
  }

  override sleep(ms: number): Promise<void> {
    if (!this.isHurried || ms > TICK_MS) return super.sleep(ms);
    this.#pushedMs += Math.max(0, ms);
    return this.nextTurn();
  }
}

test("a compaction that waits for a page file that hangs ends, and the next one is refused", async (t) => {
  let pageFile: number | undefined;
  let hang: PromiseWithResolvers<void> | undefined;
  let isHanging = false;
  const io: FileIo = {
    ...HOST.io,
    async open(path, ...rest) {
      const fd = await HOST.io.open(path, ...rest);
      if (path.endsWith("snap/db")) pageFile ??= fd;
      return fd;
    },
    async sync(fd) {
      if (fd === pageFile && hang !== undefined) {
        isHanging = true;
        await hang.promise;
      }
      return HOST.io.sync(fd);
    },
  };
  const flags = [`--heartbeat-interval=${TICK_MS}`, "--election-timeout=100"];
  const time = new HurriedTime();
  const server = await TestServer.start(freshDir(), flags, { ...HOST, io, time });
  t.after(() => {
    hang?.resolve();
    return server.stop();
  });
  const compact = (revision: number): FakeCall => {
    const call = new FakeCall("/etcdserverpb.KV/Compact", GO);
    server.api.serve(call);
    call.onMessage(encodeMessage(api.CompactionRequest, { revision, physical: true }), call);
    return call;
  };
  for (const key of ["a", "b"]) await server.put(key);
  hang = Promise.withResolvers();
  const { appliedIndex } = server.member.state;
  const waiting = compact(2);
  await until(() => isHanging && server.member.state.appliedIndex > appliedIndex);
  time.isHurried = true;
  await until(() => server.member.disk.isStalled && !waiting.isOpen);
  time.isHurried = false;
  // The entry was applied, so the error must not say that nothing has happened.
  assert.equal(waiting.ended, fail("timeout"));
  assert.equal(compact(3).ended?.message, "there is no connection available");
});
