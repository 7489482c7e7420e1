import { Elections, type ElectionsOptions } from "./elections.ts";
import { LeaderTransfer, type LeaderTransferOptions } from "./leader-transfer.ts";
import { Leadership, type LeadershipOptions } from "./leadership.ts";

export const ELECTION_MS = 1000;

/** The state of raft that tests set and read. */
interface Raft {
  lead: bigint;
  term: number;
  vote: bigint;
  electionElapsed: number;
  /** The times at which the member campaigned. */
  readonly campaigns: number[];
  ticks: number;
}

const FIXED_PARTS = {
  text: { duration: (ms: number) => `${ms}ms` },
  tickMs: 100,
  electionMs: ELECTION_MS,
  requestTimeoutMs: 7000,
  roleOf: () => undefined,
  isStopped: () => false,
  wake: () => {},
};

/**
 * Member 1 of three voters and a learner, 4. `matches`: which members are connected, and how much
 * of the log they have.
 */
export function newWorld(
  matches: Record<string, number>,
  { takesOver = true, memberId = 1n, preVote = true, isWritingLog = false } = {},
) {
  let now = 0;
  const wall = { aheadMs: 0 };
  let leadership: Leadership | undefined;
  const lines: string[] = [];
  const asked: bigint[] = [];
  const raft: Raft = { lead: 1n, term: 1, vote: 0n, electionElapsed: 0, campaigns: [], ticks: 0 };
  const members = [1n, 2n, 3n, 4n].map((id) => ({ id, isLearner: id === 4n }));
  const time = {
    now: () => now,
    sleep: async (ms: number) => void (now += ms),
  };
  const parts = {
    memberId,
    preVote,
    electionTickAdvance: true,
    state: {
      members: {
        list: () => members,
        get: (wanted: bigint) => members.find(({ id }) => id === wanted),
      },
    },
    node: {
      ...nodeOf(matches, raft),
      campaign: () => raft.campaigns.push(now),
      transferLeader: (to: bigint) => {
        asked.push(to);
        if (takesOver) leadership!.change({ lead: to, role: "follower" });
      },
    },
    network: { activeSince: (id: bigint) => (matches[`${id}`] === undefined ? undefined : 0) },
    time,
    wallMs: () => now + wall.aheadMs,
    logger: { info: (line: string) => lines.push(line), warn: (line: string) => lines.push(line) },
    isWritingLog: () => isWritingLog,
    ...FIXED_PARTS,
  };
  leadership = new Leadership(parts as unknown as LeadershipOptions);
  const all = { ...parts, leadership };
  const elections = new Elections(all as unknown as ElectionsOptions);
  const transfer = new LeaderTransfer(all as unknown as LeaderTransferOptions);
  leadership.change({ lead: 1n, role: "leader" });
  const silence = async (ticks: number) => {
    for (raft.electionElapsed = 1; raft.electionElapsed <= ticks; raft.electionElapsed++) {
      now += 100;
      elections.ticked();
    }
    await new Promise((resolve) => setImmediate(resolve));
  };
  /** Lets `ms` pass without a tick, as if the process stood still, and then ticks once. */
  const tickAfter = (ms: number) => {
    now += ms;
    elections.ticked();
  };
  return {
    leadership,
    elections,
    transfer,
    members,
    lines,
    asked,
    now: () => now,
    wall,
    raft,
    silence,
    tickAfter,
  };
}

function nodeOf(matches: Record<string, number>, raft: Raft) {
  return {
    status: () => ({
      progress: new Map(Object.entries(matches).map(([id, match]) => [BigInt(id), { match }])),
      softState: { lead: raft.lead, role: "follower" },
      term: raft.term,
      vote: raft.vote,
      electionElapsed: raft.electionElapsed,
      configuration: { voters: { incoming: [1n, 2n, 3n], outgoing: [] } },
    }),
    tick: () => raft.ticks++,
    forgetLeader: () => (raft.lead = 0n),
  };
}
