import assert from "node:assert/strict";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { api, encodeMessage, fail } from "../../wire/proto/index.ts";
import type { FileIo } from "../../storage/disk/index.ts";
import { FakeCall } from "../api/testkit.ts";
import { HOST, TestServer } from "./testkit.ts";

const GO = { "user-agent": "grpc-go/1.80.0", "client-api-version": "3.7" };

test("a compaction that waits for a page file that hangs ends, and the next one is refused", async (t) => {
  let pageFile: number | undefined;
  let hang: PromiseWithResolvers<void> | undefined;
  const io: FileIo = {
    ...HOST.io,
    async open(path, ...rest) {
      const fd = await HOST.io.open(path, ...rest);
      if (path.endsWith("snap/db")) pageFile ??= fd;
      return fd;
    },
    async sync(fd) {
      if (fd === pageFile) await hang?.promise;
      return HOST.io.sync(fd);
    },
  };
  const flags = ["--heartbeat-interval=20", "--election-timeout=100"];
  const server = await TestServer.start(freshDir(), flags, { ...HOST, io });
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
  const waiting = compact(2);
  await until(() => server.member.disk.isStalled && !waiting.isOpen);
  // The entry was applied, so the error must not say that nothing has happened.
  assert.equal(waiting.ended, fail("timeout"));
  assert.equal(compact(3).ended?.message, "there is no connection available");
});
