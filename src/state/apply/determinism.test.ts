import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, textToBytes } from "../../common/base/index.ts";
import { withSliceOf } from "../../common/base/testkit.ts";
import { api, ENTRY_TYPE, type Init } from "../../wire/proto/index.ts";
import { TestFile } from "../../storage/mvcc/testkit.ts";
import { type Applied, assembleState, readState, type State } from "./index.ts";
import { Bench, entryData, keys, SETTINGS } from "./testkit.ts";

test("missing pages, short slices, commits and restarts change no answer and no state", () => {
  const prng = new Prng(1);
  const calm = new Bench();
  const file = new TestFile({ prng, missEvery: 4 });
  let state = start(file);
  for (let index = 1; index <= 400; index++) {
    const data = entryData(drawRequest(prng, index));
    const expected = outcomeOf(calm.applyData(data), calm.state);
    const applied = withSliceOf(1, () => {
      const entry = { type: ENTRY_TYPE.normal, term: 1, index, data };
      const begun = state.apply(entry, { has: () => true });
      return "next" in begun ? file.run(begun) : begun;
    });
    assert.deepEqual(outcomeOf(applied, state), expected, `entry ${index}`);
    if (prng.oneIn(2)) continue;
    file.call(() => state.beforeCommit());
    file.commit();
    if (!prng.oneIn(40)) continue;
    file.reopen();
    state = start(file);
  }
});

function start(file: TestFile): State {
  const state = file.call(() => assembleState(file.db, SETTINGS));
  file.run(readState(state, file.db));
  return state;
}

function outcomeOf({ error, message }: Applied, { store, lessor }: State): unknown[] {
  const leased = [1n, 2n].map((id) => lessor.get(id)?.keys.size);
  return [error, message && Buffer.from(message), store.digest, leased];
}

function drawRequest(prng: Prng, index: number): Init<api.InternalRaftRequest> {
  const key = (): string => "abcde"[prng.below(5)]!;
  const span = (): ReturnType<typeof keys> => keys(prng.oneIn(3) ? `${key()}-e` : key());
  const ID = BigInt(1 + prng.below(2));
  const put = {
    key: textToBytes(key()),
    prevKv: prng.oneIn(2),
    ...(prng.oneIn(4) ? { ignoreValue: true } : { value: textToBytes(`${index}`.repeat(100)) }),
    ...(prng.oneIn(4) ? { ignoreLease: true } : { lease: BigInt(prng.below(3)) }),
  };
  const deleteRange = { ...span(), prevKv: prng.oneIn(2) };
  const read = { requestRange: span() };
  const txn = {
    compare: [{ ...span(), target: api.COMPARE_TARGET.LEASE, lease: 0n }],
    success: [read, { requestPut: put }, read],
    failure: [{ requestTxn: { success: [{ requestDeleteRange: deleteRange }] } }, read],
  };
  if (prng.oneIn(2)) return { put };
  const leaseGrant = { ID, TTL: 60 };
  const others = [{ txn }, { txn }, { deleteRange }, { leaseGrant }, { leaseRevoke: { ID } }];
  return others[prng.below(others.length)]!;
}
