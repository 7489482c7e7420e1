/** Starts a member on a disk, and compares its state with the ledger. */
import assert from "node:assert/strict";
import { bytesToKey, bytesToText, concatBytes } from "../../../../src/common/base/index.ts";
import { toEnd } from "../../../../src/common/base/testkit.ts";
import type { State } from "../../../../src/state/apply/index.ts";
import type { KeyValue } from "../../../../src/storage/mvcc/index.ts";
import { readWal, walExists } from "../../../../src/storage/disk/index.ts";
import { api, decodeMessage } from "../../../../src/wire/proto/index.ts";
import { decodeSnapFile, snapFileName } from "../../../../src/storage/wal/index.ts";
import { DIR } from "../data-dir.ts";
import type { Disk } from "../disk.ts";
import { DiskCalls, type Fault } from "../disk-calls.ts";
import { hashOf } from "./fresh-replay.ts";
import type { Ledger } from "./ledger.ts";
import { type Life, live, type Outcome } from "./life.ts";
import type { Change, Pair } from "../model.ts";
import { put } from "./requests.ts";
import { SimTime } from "./time.ts";
import { withBlockingReads } from "../random-reads.ts";

/**
 * Starts the next process on a disk. It must start, have everything that was promised and nothing
 * else, and accept a write. Throws otherwise. With a fault, the process may end before that.
 */
export async function examine(options: {
  disk: Disk;
  ledger: Ledger;
  seed: number;
  fault?: Fault;
}): Promise<Outcome> {
  const { disk, ledger, fault, seed } = options;
  if (seed % 3 === 0) await checkSnapFiles(disk);
  const outcome = await live({
    ...options,
    work: async (life) => {
      check(life, ledger);
      // The most expensive check, so it runs only now and then.
      if (seed % 3 === 0) checkHashes(life, ledger);
      await life.ask(put("alive", `life ${ledger.lives}`));
      await life.member.committed();
      checkPages(life);
      ledger.settle();
    },
  });
  if (fault === undefined && outcome.end !== "stopped") throw outcome.error;
  return outcome;
}

/** Checks that the state in memory equals that of the model. */
export function check(life: Life, ledger: Ledger): void {
  const { state } = life.member;
  ledger.settle();
  const { model } = ledger;
  assert.equal(state.appliedIndex, ledger.lastIndex, "entries were applied once and are gone");
  assert.equal(state.store.currentRevision, model.revision);
  assert.equal(Math.max(0, state.store.compactedRevision), model.compacted);
  checkHistory(life, ledger);
  checkPairs(life, ledger);
}

export function checkHistory({ member: { state } }: Life, ledger: Ledger): void {
  ledger.settle();
  assert.deepEqual(
    withBlockingReads(() => changesOf(state)),
    ledger.model.history,
  );
}

export function checkPairs({ member: { state } }: Life, ledger: Ledger): void {
  ledger.settle();
  const { model } = ledger;
  const pairs = withBlockingReads(() => pairsOf(state));
  assert.deepEqual(pairs, new Map([...model.pairs].toSorted(byName)));
  assert.deepEqual(leasesOf(state, pairs), new Map([...model.leases].toSorted(byName)));
}

/** Checks HashKV and the hashes of compactions against a replay of all entries. */
export function checkHashes({ member }: Life, ledger: Ledger): void {
  const { store } = member.state;
  const replay = ledger.replay();
  assert.deepEqual(
    withBlockingReads(() => hashOf(store)),
    replay.hash(),
  );
  const known = replay.state.store.compactionHashes();
  for (const hash of store.compactionHashes()) {
    const same = known.find(({ hashRevision }) => hashRevision === hash.hashRevision);
    if (same !== undefined) assert.deepEqual(hash, same);
  }
}

/** Checks that the last snapshot record of the log has its file, which etcd needs. */
async function checkSnapFiles(disk: Disk): Promise<void> {
  const time = new SimTime(0);
  const calls = new DiskCalls({ disk, time, seed: 0, fault: undefined, onEnd: () => {} });
  if (!(await time.run(walExists(calls, DIR.wal)))) return;
  const { snapshot } = await time.run(readWal(calls, DIR.wal));
  if (snapshot.index === 0) return;
  const file = disk.file(`${DIR.snap}/${snapFileName(snapshot.term, snapshot.index)}`);
  const bytes = new Uint8Array(file.size);
  file.read(bytes, 0);
  assert.equal(decodeSnapFile(bytes).meta.index, snapshot.index);
}

/** Checks the newest commit of the page file. */
export function checkPages({ member }: Pick<Life, "member">): void {
  const pages = member.db.check();
  withBlockingReads(() => toEnd(pages.run()));
  assert.deepEqual(pages.problems, []);
}

function changesOf({ store }: State): Change[] {
  const changes: Change[] = [];
  const scan = store.scan(Math.max(0, store.compactedRevision) + 1);
  while (scan.next()) {
    const { main, sub, key, tombstone } = scan;
    changes.push({
      main,
      sub,
      key: bytesToKey(key),
      pair: tombstone ? undefined : pairOf(scan.pair),
    });
  }
  return changes;
}

function pairsOf({ store }: State): Map<string, Pair> {
  const range = toEnd(store.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
  assert.ok(typeof range !== "string", "the current revision can be read");
  const { kvs } = decodeMessage(api.RangeResponse, concatBytes(range.kvs.chunks));
  assert.equal(range.count, kvs.length);
  return new Map(kvs.map((kv) => [bytesToKey(kv.key), pairOf(kv)]));
}

function pairOf({ createRevision, modRevision, version, value, lease }: KeyValue): Pair {
  const [create, mod] = [createRevision, modRevision];
  return { create, mod, version, value: bytesToText(value), lease };
}

/** Checks the leases with their times to live, and the keys attached to them. */
function leasesOf({ lessor }: State, pairs: ReadonlyMap<string, Pair>): Map<bigint, number> {
  const leases = toEnd(lessor.ids()).map((id) => lessor.get(id)!);
  for (const { id, keys } of leases) {
    const attached = [...pairs].filter(([, pair]) => pair.lease === id).map(([key]) => key);
    assert.deepEqual([...keys].toSorted(), attached);
  }
  return new Map(leases.map(({ id, ttlSeconds }) => [id, ttlSeconds] as const).toSorted(byName));
}

function byName<K extends string | bigint>([a]: readonly [K, unknown], [b]: readonly [K, unknown]) {
  return a < b ? -1 : a > b ? 1 : 0;
}
