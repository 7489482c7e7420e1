import type { MemberPort } from "../../../../src/server/members-file/ports.ts";
import { idToHex, writeChange } from "../../../../src/state/cluster/index.ts";
import { api, decodeMessage, type Failure, fail } from "../../../../src/wire/proto/index.ts";
import type { Server } from "./server.ts";

const REQUEST_MS = 7000;
/** A result comes up to this much after raft has it. */
const POLL_MS = 50;

/** A server as the reconciler sees it. The judge checks each change that is proposed. */
export function memberPort(server: Server, sleep: (ms: number) => Promise<void>): MemberPort {
  const { pod, node, members } = server;
  const { world, judge } = pod.site;
  /** Fails if the request times out, or if the member loses the lead before. */
  const until = async (holds: () => boolean): Promise<Failure | undefined> => {
    server.work();
    for (let ms = 0; ms < REQUEST_MS && server.isLeader && !holds(); ms += POLL_MS)
      await sleep(POLL_MS);
    return holds() ? undefined : fail("timeout");
  };
  return {
    ids: server.log,
    get leader() {
      return server.leader;
    },
    get isStopped() {
      return server.end !== undefined;
    },
    state: {
      members,
      alarms: {
        get hasCorrupt() {
          return server.alarms.size > 0;
        },
        list: () =>
          [...server.alarms].map((memberID) => ({ memberID, alarm: api.ALARM_TYPE.CORRUPT })),
      },
    },
    // The reconciler proposes only to clear alarms, and must not depend on hearing the result.
    propose: (_field, request, waiter) => {
      server.write(`alarm off ${decodeMessage(api.AlarmRequest, request).memberID}`);
      waiter.fail(fail("timeout"));
    },
    now: () => world.nowMs,
    sleep,
    raftStatus: () => node.status(),
    caughtUp: () => {
      server.read();
      return until(() => server.appliedIndex >= (server.readIndex ?? Infinity));
    },
    moveLeader: (to) => {
      pod.note(`gives the lead to ${idToHex(to)}`);
      node.transferLeader(to);
      return until(() => server.leader === to);
    },
    membership: {
      connectedPeers: () => [...server.streams.keys()],
      propose: async (change) => {
        pod.note(`proposes to ${change.kind} ${idToHex(change.id)}`);
        judge.proposes(server, change);
        const id = judge.drawId();
        node.proposeConfChange({ ...writeChange(change), id });
        return (await until(() => server.lastChangeId === id)) ?? server.listed;
      },
    },
  };
}
