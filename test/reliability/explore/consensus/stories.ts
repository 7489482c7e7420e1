import type { Change } from "../../../../src/state/cluster/index.ts";
import { MESSAGE_TYPE } from "../../../../src/wire/proto/index.ts";
import type { Story } from "../search.ts";

export type Event =
  | "last change"
  | "new leader"
  | "replaced entry"
  | "two changes in one append"
  | "torn write"
  | "installed snapshot"
  | "snapshot over a waiting change"
  | "late message of an earlier term"
  | "read on a voter"
  | "read on a replica"
  | "read by a pair";

export interface ConsensusStory extends Story {
  /** The members at the beginning. The voters have the ids from 1 on, and n1 leads. */
  readonly voters: number;
  readonly learners: number;
  /** Any leader may propose the first of these that its log lacks. */
  readonly changes: readonly Change[];
  readonly slowDisk?: bigint;
  readonly slowApplier?: bigint;
  /** If set, only this member campaigns and crashes. */
  readonly unstable?: bigint;
  /** The default is true, as in a server. */
  readonly preVote?: boolean;
  /** The types of the messages for `lateCopies`. */
  readonly copied?: readonly number[];
  readonly shows: readonly Event[];
}

export function add(id: bigint, role: "voter" | "learner"): Change {
  const urls = { peerUrls: [`http://n${id}`], clientUrls: [] };
  return { kind: "add", id, member: { id, name: "", ...urls, isLearner: role === "learner" } };
}

const promote = (id: bigint): Change => ({ kind: "promote", id });
const remove = (id: bigint): Change => ({ kind: "remove", id });

const VOTES = [
  MESSAGE_TYPE.preVote,
  MESSAGE_TYPE.preVoteResp,
  MESSAGE_TYPE.vote,
  MESSAGE_TYPE.voteResp,
];

const STEADY = { voters: 3, learners: 0, changes: [] };
const GROW = { voters: 1, learners: 2, changes: [promote(2n), promote(3n)] };
const SHRINK = { voters: 3, learners: 0, changes: [remove(3n), remove(2n)] };
const REPLACE = { voters: 3, learners: 1, changes: [remove(3n), promote(4n)] };

/** A candidate can lose entries and its term in a crash, and campaign for that term again. */
const OLD_VOTES: Omit<ConsensusStory, "name"> = {
  ...STEADY,
  slowDisk: 3n,
  unstable: 3n,
  copied: VOTES,
  budget: { puts: 1, elections: 2, crashes: 1, lateCopies: 2 },
  shows: ["new leader", "replaced entry", "torn write", "late message of an earlier term"],
};

/** Two candidates can compete for one term, and a voter can crash between their requests. */
const LATE_VOTES: Omit<ConsensusStory, "name"> = {
  ...STEADY,
  copied: VOTES,
  budget: { puts: 1, elections: 2, crashes: 1, lateCopies: 2 },
  shows: ["new leader", "replaced entry", "torn write", "late message of an earlier term"],
};

export const CONSENSUS_STORIES: readonly ConsensusStory[] = [
  {
    name: "grow",
    ...GROW,
    budget: { elections: 1, crashes: 1, interruptions: 1 },
    shows: ["last change", "new leader", "two changes in one append", "torn write"],
  },
  {
    name: "shrink",
    ...SHRINK,
    budget: { elections: 1, crashes: 1, interruptions: 1 },
    shows: ["last change", "new leader", "replaced entry", "torn write"],
  },
  {
    name: "replace",
    ...REPLACE,
    budget: { elections: 1, crashes: 1, interruptions: 1 },
    shows: ["last change", "new leader", "two changes in one append", "torn write"],
  },
  {
    name: "grow-snapshot",
    voters: 1,
    learners: 1,
    changes: [add(3n, "learner"), promote(3n)],
    slowApplier: 2n,
    budget: { snapshots: 1, crashes: 1 },
    shows: ["last change", "installed snapshot", "snapshot over a waiting change", "torn write"],
  },
  {
    name: "shrink-snapshot",
    ...SHRINK,
    budget: { elections: 1, snapshots: 1, crashes: 1 },
    shows: ["last change", "new leader", "installed snapshot", "torn write"],
  },
  {
    name: "replace-snapshot",
    ...REPLACE,
    slowApplier: 4n,
    budget: { snapshots: 1, crashes: 1 },
    shows: ["last change", "installed snapshot", "snapshot over a waiting change", "torn write"],
  },
  {
    name: "grow-late",
    ...GROW,
    budget: { elections: 1, reads: 1, delays: 1 },
    shows: ["last change", "late message of an earlier term", "read on a replica"],
  },
  {
    name: "shrink-late",
    ...SHRINK,
    budget: { elections: 1, reads: 1, delays: 1 },
    shows: ["last change", "late message of an earlier term", "read by a pair"],
  },
  {
    name: "replace-leader",
    voters: 2,
    learners: 1,
    changes: [promote(3n), remove(1n)],
    budget: { elections: 1, reads: 1, delays: 1 },
    shows: ["last change", "late message of an earlier term", "read on a replica"],
  },
  {
    name: "shrink-replica",
    voters: 2,
    learners: 1,
    changes: [remove(1n)],
    budget: { elections: 1, reads: 1, crashes: 1, snapshots: 1, delays: 1 },
    shows: ["last change", "installed snapshot", "torn write", "read on a replica"],
  },
  {
    name: "slow-applier",
    ...GROW,
    slowApplier: 1n,
    budget: { elections: 1, reads: 1, puts: 1 },
    shows: ["last change", "new leader", "read by a pair"],
  },
  {
    name: "slow-leader",
    ...STEADY,
    slowDisk: 1n,
    budget: { puts: 1, elections: 1, crashes: 1 },
    shows: ["new leader", "replaced entry", "torn write"],
  },
  {
    name: "slow-follower",
    ...STEADY,
    slowDisk: 2n,
    budget: { puts: 1, elections: 1, crashes: 1 },
    shows: ["new leader", "replaced entry", "torn write"],
  },
  {
    name: "grow-slow",
    ...GROW,
    slowDisk: 1n,
    budget: { elections: 1, crashes: 1 },
    shows: ["last change", "new leader", "torn write"],
  },
  {
    name: "shrink-slow",
    ...SHRINK,
    slowDisk: 1n,
    budget: { elections: 1, crashes: 1 },
    shows: ["last change", "new leader", "torn write"],
  },
  {
    name: "elections",
    ...STEADY,
    budget: { elections: 2, crashes: 1, interruptions: 1 },
    shows: ["new leader", "replaced entry", "torn write"],
  },
  {
    name: "replica",
    voters: 1,
    learners: 1,
    changes: [],
    slowDisk: 1n,
    budget: { puts: 1, reads: 1, elections: 1, crashes: 1, snapshots: 1, delays: 1 },
    shows: ["new leader", "read on a replica", "torn write", "installed snapshot"],
  },
  { name: "old-votes", ...OLD_VOTES },
  { name: "old-votes-no-pre-vote", ...OLD_VOTES, preVote: false },
  { name: "late-votes", ...LATE_VOTES },
  { name: "late-votes-no-pre-vote", ...LATE_VOTES, preVote: false },
  {
    name: "late-appends",
    ...STEADY,
    copied: [MESSAGE_TYPE.app, MESSAGE_TYPE.appResp],
    budget: { puts: 1, elections: 1, crashes: 1, lateCopies: 2 },
    shows: ["new leader", "replaced entry", "torn write", "late message of an earlier term"],
  },
];
