import { EMPTY_BYTES } from "../../common/base/index.ts";
import { describeConfiguration } from "./describe.ts";
import {
  beginElection,
  describeVoter,
  handleVoteRequest,
  isTransfer,
  rejectVote,
  tickElection,
} from "./election.ts";
import { entriesBytes, payloadBytes } from "./entries.ts";
import { stepCandidate, stepFollower } from "./follower.ts";
import { propose, stepLeader } from "./leader.ts";
import type { Raft } from "./raft.ts";
import { broadcastAppend, maybeSendAppend } from "./replicate.ts";
import {
  type ConfChangeV2,
  type ConfState,
  ENTRY_TYPE,
  hex,
  MESSAGE_TYPE,
  type Message,
  message,
  NONE,
  type Refusal,
  messageName,
} from "./types.ts";

/**
 * Handles a message. One with term 0, such as a local message or a proposal, skips the comparison
 * of terms. The message is not modified, and may arrive more than once.
 */
export function step(raft: Raft, m: Message): Refusal | undefined {
  if (m.term > raft.term && !admitNewerTerm(raft, m)) return undefined;
  if (m.term < raft.term && m.term !== 0) {
    handleOlderTerm(raft, m);
    return undefined;
  }
  switch (m.type) {
    case MESSAGE_TYPE.hup:
      beginElection(raft);
      return undefined;
    case MESSAGE_TYPE.storageAppendResp:
      handleStorageAppendResponse(raft, m);
      return undefined;
    case MESSAGE_TYPE.storageApplyResp:
      handleStorageApplyResponse(raft, m);
      return undefined;
    case MESSAGE_TYPE.vote:
    case MESSAGE_TYPE.preVote:
      handleVoteRequest(raft, m);
      return undefined;
    default:
      return stepRole(raft, m);
  }
}

function stepRole(raft: Raft, m: Message): Refusal | undefined {
  if (raft.role === "leader") return stepLeader(raft, m);
  return raft.role === "follower" ? stepFollower(raft, m) : stepCandidate(raft, m);
}

/**
 * Handles a message from a later term: this member becomes a follower in that term, except for a
 * pre-vote or its grant. Returns false if the message must be ignored: a vote request while the
 * leader's lease holds.
 */
function admitNewerTerm(raft: Raft, m: Message): boolean {
  const { type } = m;
  const isRequest = type === MESSAGE_TYPE.vote || type === MESSAGE_TYPE.preVote;
  // A vote request from this member's own leader is not ignored: that member leads no more, so no
  // leader is disturbed.
  if (isRequest && inLease(raft) && m.from !== raft.lead && !isTransfer(m)) {
    const ticks = raft.config.electionTicks - raft.electionElapsed;
    raft.logger.info?.(
      `${describeVoter(raft)} ignored ${messageName(type)} from ${hex(m.from)} ` +
        `[logterm: ${m.logTerm}, index: ${m.index}] at term ${raft.term}: ` +
        `lease is not expired (remaining ticks: ${ticks})`,
    );
    return false;
  }
  // A pre-vote and its grant carry a future term that no member has entered, so this member keeps
  // its own. A refusal carries the real term of the member that refuses, which is adopted below.
  if (type === MESSAGE_TYPE.preVote) return true;
  if (type === MESSAGE_TYPE.preVoteResp && !m.reject) return true;
  raft.logger.info?.(
    `${hex(raft.id)} [term: ${raft.term}] received a ${messageName(type)} message with higher ` +
      `term from ${hex(m.from)} [term: ${m.term}]`,
  );
  const isLeader =
    type === MESSAGE_TYPE.app || type === MESSAGE_TYPE.heartbeat || type === MESSAGE_TYPE.snap;
  raft.becomeFollower(m.term, isLeader ? m.from : NONE);
  return true;
}

/**
 * Whether the leader was heard within the election timeout, so that vote requests are ignored
 * (thesis §4.2.3). Always false without `checkQuorum`.
 */
function inLease(raft: Raft): boolean {
  const { checkQuorum, electionTicks } = raft.config;
  return checkQuorum === true && raft.lead !== NONE && raft.electionElapsed < electionTicks;
}

function handleOlderTerm(raft: Raft, m: Message): void {
  const { type } = m;
  const { checkQuorum, preVote } = raft.config;
  const isFromLeader = type === MESSAGE_TYPE.heartbeat || type === MESSAGE_TYPE.app;
  if (isFromLeader && (checkQuorum === true || preVote === true)) {
    // This member has a later term, perhaps after it was cut off from the others, which ignore its
    // vote requests while they have a leader. The answer tells the leader that term. Otherwise this
    // member could never rejoin.
    raft.send(message({ type: MESSAGE_TYPE.appResp, to: m.from }));
  } else if (type === MESSAGE_TYPE.preVote || (type === MESSAGE_TYPE.vote && preVote === true)) {
    // The refusal tells the term to a candidate that has a lower term and a longer log. etcd only
    // refuses a pre-vote. But this member's own pre-votes raise nobody's term, so a candidate
    // without pre-vote would gain only one term with each timeout.
    rejectVote(raft, m);
  } else if (type === MESSAGE_TYPE.storageAppendResp) {
    handleStaleStorageResponse(raft, m);
  } else {
    raft.logger.info?.(
      `${hex(raft.id)} [term: ${raft.term}] ignored a ${messageName(type)} message with lower ` +
        `term from ${hex(m.from)} [term: ${m.term}]`,
    );
  }
}

/**
 * Handles a response of the storage to a write of an earlier term. Its entries are not marked as
 * durable, because they may have been replaced since. Its snapshot still counts as installed.
 */
function handleStaleStorageResponse(raft: Raft, m: Message): void {
  if (m.index !== 0) {
    raft.logger.info?.(
      `${hex(raft.id)} [term: ${raft.term}] ignored entry appends from a ` +
        `${messageName(m.type)} message with lower term [term: ${m.term}]`,
    );
  }
  if (m.snapshot !== undefined) appliedSnapshot(raft, m.snapshot.meta.index);
}

function handleStorageAppendResponse(raft: Raft, m: Message): void {
  if (m.index !== 0) raft.log.unstable.stableTo({ index: m.index, term: m.logTerm });
  if (m.snapshot !== undefined) appliedSnapshot(raft, m.snapshot.meta.index);
}

function appliedSnapshot(raft: Raft, index: number): void {
  raft.log.unstable.stableSnapshotTo(index);
  appliedTo(raft, index, 0);
}

function handleStorageApplyResponse(raft: Raft, m: Message): void {
  const last = m.entries.at(-1);
  if (last === undefined) return;
  appliedTo(raft, last.index, entriesBytes(m.entries));
  raft.releaseUncommitted(payloadBytes(m.entries));
}

function appliedTo(raft: Raft, index: number, bytes: number): void {
  const { log, tracker } = raft;
  const applied = Math.max(index, log.applied);
  log.appliedTo(applied, bytes);
  if (!tracker.configuration.autoLeave || raft.role !== "leader") return;
  if (applied >= raft.pendingConfIndex) leaveJoint(raft);
}

/**
 * Proposes to leave the joint configuration. If the proposal is dropped, it is repeated after the
 * next applied entry.
 */
function leaveJoint(raft: Raft): void {
  const change = { term: 0, index: 0, type: ENTRY_TYPE.confChangeV2, data: EMPTY_BYTES };
  const configuration = describeConfiguration(raft.tracker.configuration);
  const refusal = propose(raft, [change]);
  if (refusal === undefined) {
    raft.logger.info?.(
      `initiating automatic transition out of joint configuration ${configuration}`,
    );
  } else {
    raft.logger.debug?.(
      "not initiating automatic transition out of joint configuration " +
        `${configuration}: ${refusal}`,
    );
  }
}

/** Applies a committed configuration change. */
export function applyConfChange(raft: Raft, change: ConfChangeV2): ConfState {
  raft.useMembership(raft.changed(change));
  const state = raft.tracker.confState();
  if (raft.role === "leader") settleLeader(raft);
  return state;
}

/**
 * Updates the leader after a configuration change: whether it still leads, what is committed now,
 * and which members are new.
 */
function settleLeader(raft: Raft): void {
  if (raft.isLearner || !raft.tracker.progress.has(raft.id)) {
    if (raft.config.stepDownOnRemoval === true) raft.becomeFollower(raft.term, NONE);
    return;
  }
  if (raft.maybeCommit()) {
    broadcastAppend(raft);
  } else {
    // New members get entries now, not with the next heartbeat.
    for (const [to, progress] of raft.others()) {
      maybeSendAppend(raft, to, progress, { empty: false });
    }
  }
  if (!raft.tracker.isVoter(raft.leadTransferee)) raft.leadTransferee = NONE;
}

/** Advances the clock by one tick. */
export function tick(raft: Raft): void {
  if (raft.role === "leader") tickHeartbeat(raft);
  else tickElection(raft);
}

function tickHeartbeat(raft: Raft): void {
  const { electionTicks, heartbeatTicks, checkQuorum } = raft.config;
  raft.heartbeatElapsed++;
  raft.electionElapsed++;
  if (raft.electionElapsed >= electionTicks) {
    raft.electionElapsed = 0;
    const from = raft.id;
    if (checkQuorum) step(raft, message({ type: MESSAGE_TYPE.checkQuorum, to: NONE, from }));
    raft.leadTransferee = NONE;
  }
  if (raft.role !== "leader" || raft.heartbeatElapsed < heartbeatTicks) return;
  raft.heartbeatElapsed = 0;
  step(raft, message({ type: MESSAGE_TYPE.beat, to: NONE, from: raft.id }));
}
