/** Bounds on waiting that hold in every plan, whatever its features and faults. */
import { PageMiss, textToBytes } from "../../../../src/common/base/index.ts";
import type { State } from "../../../../src/state/apply/index.ts";
import { api, decodeMessage, encodeMessage } from "../../../../src/wire/proto/index.ts";
import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import { THROTTLE, TURN_MS_MAX } from "../cluster/machine-time.ts";

/**
 * The slow reads, one after the other, for which entries may wait before a commit begins. With a
 * cold cache, the commit's own rows take about six, and the pruning of one row of times a few more.
 */
const READS_MAX = 16;
/** A put and its event take as long as this many of the longest turns, with network and disks. */
const TURNS_MAX = 32;
const TRIES_MAX = 100;

/** Reports a commit whose upkeep keeps entries waiting for more than a few reads of a slow disk. */
export function boundUpkeep(state: State, report: (what: string) => void): void {
  const beforeCommit = state.beforeCommit.bind(state);
  let reads = 0;
  state.beforeCommit = () => {
    try {
      beforeCommit();
      reads = 0;
    } catch (error) {
      if (error instanceof PageMiss && error.isSlow && ++reads > READS_MAX)
        report(`keeps its entries waiting for more than ${READS_MAX} slow reads`);
      throw error;
    }
  };
}

/**
 * After the faults, each member must answer a put and send its event in time. A late try is
 * repeated only if the rest of a fault, a restart or an election has met it.
 */
export async function expectPromptWrites(cluster: Cluster, load: Load): Promise<void> {
  const { clock, health, plan } = cluster;
  const boundMs = TURNS_MAX * TURN_MS_MAX + (plan.hasSlowProcessor ? 4 * THROTTLE.pauseMsMax : 0);
  const epoch = (): string =>
    cluster.members.map(({ host }) => [host?.bornAt, host?.member?.raftStatus().term]).join();
  for (const { name } of cluster.members) {
    for (let tries = 1; ; tries++) {
      const [since, before] = [clock.now, epoch()];
      if (await writesWithin(cluster, load, name, boundMs)) break;
      const isWhole = cluster.leader !== undefined && cluster.members.every(({ host }) => host);
      const isCalm = isWhole && epoch() === before && health.during(since, clock.now).length === 0;
      if (isCalm || tries === TRIES_MAX)
        return cluster.violate(`a put and its event take more than ${boundMs} ms at ${name}`);
    }
  }
}

function writesWithin(cluster: Cluster, load: Load, name: string, ms: number): Promise<boolean> {
  const dialer = new Dialer("judge", cluster);
  const key = `w/${load.operations.length}`;
  const event = Promise.withResolvers<void>();
  const call = dialer.open(name, "/etcdserverpb.Watch/Watch", {
    message: (bytes) => {
      if (decodeMessage(api.WatchResponse, bytes).events.length > 0) event.resolve();
    },
    end: () => {},
  });
  const createRequest = { key: textToBytes(key), startRevision: cluster.agreement.revision + 1 };
  call?.write(encodeMessage(api.WatchRequest, { createRequest }));
  const put = perform(load, dialer, name, { kind: "put", key, value: key }, ms);
  const both = Promise.all([put, event.promise]).then(([{ refusal }]) => refusal === undefined);
  const late = cluster.clock.sleep(ms).then(() => false);
  return Promise.race([both, late]).finally(() => call?.cancel());
}
