import assert from "node:assert/strict";
import { test } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import type { State } from "../../state/apply/index.ts";
import { createWal, openWal } from "../../storage/disk/index.ts";
import { MemoryFiles } from "../../storage/disk/memory-files.ts";
import type { Entry } from "../../wire/proto/index.ts";
import { makeConfig, parseFlags } from "../config/index.ts";
import { restoreLog } from "./raft-node.ts";

test("the entries of a torn first write are ignored, since founders may be missing", async () => {
  const options = { io: new MemoryFiles(), directory: "/wal" };
  const wal = await createWal(options, { nodeId: 1n, clusterId: 2n });
  const entries: Entry[] = [{ index: 1, term: 1, type: 0, data: Uint8Array.of(1) }];
  await wal.append({ entries, hardState: undefined, mustSync: true });
  await wal.close();
  const opened = await openWal(options);
  const state = { members: { allKnown: () => [] } } as unknown as State;
  const config = makeConfig(parseFlags([], {}));
  const logger = new Logger({ level: "fatal" });
  const { storage } = await restoreLog(state, opened, { config, logger });
  await opened.wal.close();
  assert.deepEqual([opened.lastIndex, storage.lastIndex], [1, 0]);
});
