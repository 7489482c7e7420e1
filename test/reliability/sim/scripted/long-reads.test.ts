import assert from "node:assert/strict";
import { textToBytes } from "../../../../src/common/base/index.ts";
import { RPC } from "../../../../src/wire/proto/index.ts";
import { testWith } from "./cluster.ts";

const key = textToBytes("k");
const OPERATIONS = 128;

for (const phase of ["compares", "reads"]) {
  testWith({ hasShortSlices: true })(
    `a transaction sees one revision, although a compaction overtakes it while it ${phase}`,
    async ({ leader, sleep }, t) => {
      await leader.put("k", "old");
      const compares = phase === "compares" ? OPERATIONS : 0;
      const { mock } = t.mock.method(leader.member.state.store, compares > 0 ? "holds" : "range");
      const txn = leader.open(RPC.KV.Txn, {
        compare: Array.from({ length: compares }, () => ({ key, version: 1 })),
        success: Array.from({ length: OPERATIONS }, () => ({ requestRange: { key } })),
        failure: [{ requestRange: { key } }],
      });
      while (mock.callCount() === 0) await sleep(0.01);
      const revision = await leader.put("k", "new");
      await leader.call(RPC.KV.Compact, { revision });
      assert.equal(txn.outcome, "open");
      await txn.over;
      const { succeeded, responses } = txn.answers[0]!;
      const seen = new Set(
        responses.map(({ responseRange }) => responseRange!.kvs[0]?.modRevision),
      );
      assert.deepEqual([succeeded, ...seen], [compares === 0, revision]);
    },
  );
}
