/** A leader of etcd ignores a change of the members while an earlier one is under way. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster as ClusterApi } from "../../lib/api.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { freePort } from "../../lib/processes.ts";

const FLAGS = ["--election-timeout=3000", "--max-learners=2", "--strict-reconfig-check=false"];

/** Two members of quord each add a learner at the same time, and both additions succeed. */
export async function ignoredChanges(): Promise<void> {
  const cluster = await Cluster.start({ programs: ["etcd", "quord", "quord"], flags: FLAGS });
  try {
    const [leader, ...followers] = cluster.nodes;
    await cluster.lead(leader!);
    // The leader finds both proposals in its sockets when it continues.
    leader!.pause();
    const additions = followers.map(async ({ client }) => {
      const learner = { peerURLs: [`http://127.0.0.1:${await freePort()}`], isLearner: true };
      return client.call(ClusterApi.method.memberAdd, learner, { deadline: Date.now() + 20_000 });
    });
    await Promise.all([...additions, sleep(400).then(() => leader!.resume())]);
    const { members } = await leader!.client.call(ClusterApi.method.memberList, {
      linearizable: true,
    });
    assert.equal(members.filter(({ isLearner }) => isLearner).length, 2);
    say("two additions at the same time have both passed a leader of etcd");
  } finally {
    await cluster.stop();
  }
}
