/** Bounds on waiting that hold in every plan, whatever its features and faults. */
import { PageMiss, textToBytes } from "../../../../src/common/base/index.ts";
import type { State } from "../../../../src/state/apply/index.ts";
import { api, decodeMessage, encodeMessage } from "../../../../src/wire/proto/index.ts";
import { compact, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import { THROTTLE } from "../cluster/machine-time.ts";
import type { Machine } from "../cluster/machine.ts";

/**
 * The slow reads, one after the other, for which entries may wait before a commit begins. With a
 * cold cache, the commit's own rows take about six, and the pruning of one row of times a few more.
 */
const READS_MAX = 16;
/** What a put and its event may take, with network and disks: in time, and in turns of the member. */
const WRITE_MS = 256;
const TURNS_MAX = 32;
const TIMEOUT_MS = 4000;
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
 * After the faults, each member must answer a put and send its event in time. It must also do so
 * within a number of turns, beside a compaction. All turns are long then, so that a wait for the
 * disk or the network counts as few of them.
 */
export async function expectPromptWrites(cluster: Cluster, load: Load): Promise<void> {
  const { members, plan, agreement } = cluster;
  const boundMs = WRITE_MS + (plan.hasSlowProcessor ? 4 * THROTTLE.pauseMsMax : 0);
  await expectOfEach(cluster, `${boundMs} ms`, ({ name }) =>
    writesWithin(cluster, load, name, boundMs),
  );
  for (const { clock } of members) clock.isBusy = true;
  await compact(load, new Dialer("judge", cluster), members[0]!.name, agreement.revision);
  await expectOfEach(cluster, `${TURNS_MAX} turns`, async ({ name, clock }) => {
    const before = clock.turns;
    const isDone = await writesWithin(cluster, load, name, TIMEOUT_MS);
    const turns = clock.turns - before;
    cluster.say("judge", `has waited ${turns} turns of ${name}`);
    return isDone && turns <= TURNS_MAX;
  });
  for (const { clock } of members) clock.isBusy = false;
}

/** A late try is repeated only if the rest of a fault, a restart or an election has met it. */
async function expectOfEach(
  cluster: Cluster,
  bound: string,
  isPrompt: (machine: Machine) => Promise<boolean>,
): Promise<void> {
  const { clock, health } = cluster;
  const epoch = (): string =>
    cluster.members.map(({ host }) => [host?.bornAt, host?.member?.raftStatus().term]).join();
  for (const machine of cluster.members) {
    for (let tries = 1; ; tries++) {
      const [since, before] = [clock.now, epoch()];
      if (await isPrompt(machine)) break;
      const isWhole = cluster.leader !== undefined && cluster.members.every(({ host }) => host);
      const isCalm = isWhole && epoch() === before && health.during(since, clock.now).length === 0;
      if (isCalm || tries === TRIES_MAX)
        return cluster.violate(`a put and its event take more than ${bound} at ${machine.name}`);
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
