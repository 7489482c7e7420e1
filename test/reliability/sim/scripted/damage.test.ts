/** Stories for the findings of damage that random faults rarely or never reach. */
import assert from "node:assert/strict";
import { DamageError } from "../../../../src/common/base/index.ts";
import { RPC, Writer } from "../../../../src/wire/proto/index.ts";
import { segmentsOf } from "../../../../src/storage/wal/index.ts";
import { DIR } from "../data-dir.ts";
import { clusterTest, testWith } from "./cluster.ts";
import type { Server } from "./server.ts";

const SHORT_LOG = ["--snapshot-count=5", "--snapshot-catchup-entries=1"];

/** Starts a server, and resolves to the message of the damage with which it stops. */
async function damageAtStart(server: Server): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  server.onFatal = resolve;
  server.start().catch(resolve);
  const error = await promise;
  assert.ok(error instanceof DamageError, `${error}`);
  return error.message;
}

clusterTest("a follower stops if it has lost entries that it acknowledged", async (cluster) => {
  const { leader, follower, sleep } = cluster;
  const earlier = follower.disk.copy();
  await leader.put("k");
  await sleep(100);
  follower.cutPower();
  follower.disk = earlier;
  assert.match(await damageAtStart(follower), /has lost entries/);
});

for (const [puts, finding] of [
  [0, /the revision is 2 here, but 1/],
  [1, /revision 2 is another write/],
] as const) {
  testWith({ size: 3, flags: SHORT_LOG })(
    `a snapshot at revision ${1 + puts} of another history does not replace an acknowledged write`,
    async (cluster) => {
      const { leader: witness, followers, servers, sleep } = cluster;
      const earlier = followers.map(({ disk }) => disk.copy());
      await witness.put("only copy");
      await sleep(500);
      for (const one of servers) one.cutPower();
      for (const [at, one] of followers.entries()) one.disk = earlier[at]!;
      await Promise.all(followers.map((one) => one.start()));
      // Like members of etcd, they give no summaries of their states, which would show it first.
      for (const { inbox } of followers) inbox.stateSummary = () => undefined;
      if (puts > 0) await cluster.leader.put("other");
      // A term that begins after the end of the witness's log leaves only the states to compare.
      await cluster.leader.member.moveLeader(followers.find((one) => one !== cluster.leader)!.id);
      for (let count = 0; count < 12; count++)
        await cluster.leader.call(RPC.Lease.LeaseGrant, { TTL: 60 });
      await sleep(500);
      assert.match(await damageAtStart(witness), finding);
      assert.deepEqual(witness.logged("applied snapshot"), []);
    },
  );
}

testWith({ flags: SHORT_LOG })(
  "a backup gets no entry from a damaged record on",
  async ({ leader, sleep }) => {
    const { appliedLog } = leader.member;
    const readCount = async (): Promise<number> => {
      const counts = await Array.fromAsync(
        appliedLog.read({ from: 1, last: appliedLog.end.index }, new Writer()),
      );
      return counts.reduce((sum, count) => sum + count, 0);
    };
    await leader.put("damaged");
    const { appliedIndex } = leader.member.state;
    for (let count = 0; count < 12; count++) await leader.put("k");
    await sleep(500);
    assert.equal(await readCount(), appliedLog.end.index);
    const file = leader.disk.file(`${DIR.wal}/${segmentsOf(leader.disk.list(DIR.wal))[0]!.file}`);
    const bytes = Buffer.alloc(file.size);
    file.read(bytes, 0);
    file.write(Buffer.from("D"), bytes.indexOf("damaged"));
    assert.ok((await readCount()) < appliedIndex);
  },
);
