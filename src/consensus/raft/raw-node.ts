import { asConfChangeV2 } from "./confchange.ts";
import type { RaftConfig } from "./config.ts";
import { entriesBytes } from "./entries.ts";
import type { LogView } from "./log.ts";
import { Raft } from "./raft.ts";
import { applyConfChange, step, tick } from "./step.ts";
import type { Configuration, ProgressMap } from "./tracker.ts";
import {
  CONF_CHANGE_TYPE,
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  ENTRY_TYPE,
  type Entry,
  encodeConfChange,
  encodeConfChangeV2,
  type HardState,
  hex,
  isLocalTarget,
  isLocalType,
  isResponseType,
  LOCAL_APPEND,
  LOCAL_APPLY,
  LOCAL_MESSAGE,
  MESSAGE_TYPE,
  type Message,
  message,
  NONE,
  panic,
  PEER_NOT_FOUND,
  type ReadState,
  type Refusal,
  type Snapshot,
  type SoftState,
} from "./types.ts";

/** The work to do now. `RawNode.ready` explains the order. */
export interface Ready {
  /** The leader and this member's role, if one of them has changed. They need not be saved. */
  readonly softState: SoftState | undefined;
  /** The hard state to save with the entries. */
  readonly hardState: HardState | undefined;
  /** Entries to append to the log. They replace those from the index of the first one on. */
  readonly entries: readonly Entry[];
  /** A snapshot to save before the entries. */
  readonly snapshot: Snapshot | undefined;
  /** Messages to send at once. */
  readonly messages: readonly Message[];
  /** Messages to send when hard state, entries and snapshot are durable. */
  readonly messagesAfterAppend: readonly Message[];
  /** Committed entries to apply after `entries` are appended, which may include some of them. */
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Whether the write must be synced. If not, only the commit index has changed. */
  readonly mustSync: boolean;
}

export interface Status {
  readonly id: bigint;
  readonly term: number;
  readonly vote: bigint;
  readonly commit: number;
  readonly lastIndex: number;
  readonly softState: SoftState;
  readonly applied: number;
  readonly leadTransferee: bigint;
  /** Ticks since the leader's last message, or since the election timer was last reset. */
  readonly electionElapsed: number;
  readonly configuration: Configuration;
  /**
   * What the leader knows about each member's log; empty on other members. Do not keep or change
   * it.
   */
  readonly progress: ProgressMap;
}

const NO_PROGRESS: ProgressMap = new Map();

/**
 * One member of a raft group. Messages, proposals and ticks change it, and `ready` returns the work
 * that follows. It has no clock, disk or network: the owner does the work of each Ready, and
 * reports its end as `ready` explains.
 *
 * Bytes that are given to it (in proposals and entries) are not copied. They must not change until
 * the entry is durable and applied.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #isAsync: boolean;
  #appliesUnstable: boolean;
  #previousSoft: SoftState;
  #previousHard: HardState;
  /** Messages from this member to itself, which `advance` steps when the last Ready is done. */
  #onAdvance: Message[] = [];

  /**
   * Starts a new member, or one that continues with what its storage has. Throws if the
   * configuration is invalid.
   */
  constructor(config: RaftConfig) {
    this.#raft = new Raft(config);
    this.#isAsync = config.asyncStorageWrites ?? false;
    this.#appliesUnstable = !this.#isAsync;
    this.#previousSoft = this.#raft.softState;
    this.#previousHard = this.#raft.hardState;
  }

  /**
   * Writes the first entries of a new group into an empty log: one for each member, as if they were
   * committed in term 1. All founding members must use the same list.
   */
  bootstrap(peers: readonly { readonly id: bigint; readonly context: Uint8Array }[]): void {
    const raft = this.#raft;
    if (peers.length === 0) throw new Error("must provide at least one peer to Bootstrap");
    if (raft.log.storage.lastIndex !== 0) throw new Error("can't bootstrap a nonempty Storage");
    this.#previousHard = { term: 0, vote: NONE, commit: 0 };
    raft.becomeFollower(1, NONE);
    const changes = peers.map(({ id, context }) => ({
      id: 0n,
      type: CONF_CHANGE_TYPE.addNode,
      nodeId: id,
      context,
    }));
    const entries = changes.map((change, i) => ({
      term: 1,
      index: i + 1,
      type: ENTRY_TYPE.confChange,
      data: encodeConfChange(change),
    }));
    raft.log.append(entries);
    raft.log.committed = entries.length;
    // The changes take effect now, so that the member can campaign, and again when they are
    // applied.
    for (const change of changes) this.applyConfChange(change);
  }

  tick(): void {
    tick(this.#raft);
  }

  campaign(): void {
    step(this.#raft, message({ type: MESSAGE_TYPE.hup, to: NONE }));
  }

  /** Proposes entries. Either all are accepted or none. A follower forwards them to the leader. */
  propose(datas: readonly Uint8Array[]): Refusal | undefined {
    const entries = datas.map((data) => ({ term: 0, index: 0, type: ENTRY_TYPE.normal, data }));
    return this.#propose(entries);
  }

  proposeConfChange(change: ConfChange | ConfChangeV2): Refusal | undefined {
    const isV2 = "changes" in change;
    const type = isV2 ? ENTRY_TYPE.confChangeV2 : ENTRY_TYPE.confChange;
    const data = isV2 ? encodeConfChangeV2(change) : encodeConfChange(change);
    return this.#propose([{ term: 0, index: 0, type, data }]);
  }

  /**
   * Whether this leader would ignore a configuration change only because committed entries are not
   * applied yet. The change before it may have been acknowledged, so the owner should hold it back.
   */
  get isSettlingConfChange(): boolean {
    const { pendingConfIndex, log } = this.#raft;
    return log.applied < pendingConfIndex && pendingConfIndex <= log.committed;
  }

  #propose(entries: readonly Entry[]): Refusal | undefined {
    const from = this.#raft.id;
    return step(this.#raft, message({ type: MESSAGE_TYPE.prop, to: NONE, from, entries }));
  }

  /**
   * Applies a configuration change. Call this for each committed change, in order. If the
   * application refuses a change, replace its node id by 0. Returns the new configuration.
   */
  applyConfChange(change: ConfChange | ConfChangeV2): ConfState {
    return applyConfChange(this.#raft, asConfChangeV2(change));
  }

  /**
   * Takes a message from another member. With asynchronous storage, it may also come from local
   * storage.
   */
  step(m: Message): Refusal | undefined {
    if (!isLocalTarget(m.from)) {
      if (isLocalType(m.type)) return LOCAL_MESSAGE;
      if (isResponseType(m.type) && !this.#raft.tracker.progress.has(m.from)) {
        return PEER_NOT_FOUND;
      }
    }
    return step(this.#raft, m);
  }

  get log(): LogView {
    return this.#raft.log;
  }

  /**
   * Requests a read index. A ReadState with this context follows. If none follows, request it
   * again.
   */
  readIndex(context: Uint8Array): void {
    const entries = [{ term: 0, index: 0, type: ENTRY_TYPE.normal, data: context }];
    step(this.#raft, message({ type: MESSAGE_TYPE.readIndex, to: NONE, entries }));
  }

  transferLeader(to: bigint): void {
    step(this.#raft, message({ type: MESSAGE_TYPE.transferLeader, to: NONE, from: to }));
  }

  /** While a member abstains it does not campaign, even if the leader asks it to take over. */
  abstain(isAbstaining: boolean): void {
    this.#raft.isAbstaining = isAbstaining;
  }

  /** Makes a leader a follower without a leader. The others elect one when they miss heartbeats. */
  stepDown(): void {
    if (this.#raft.role === "leader") this.#raft.becomeFollower(this.#raft.term, NONE);
  }

  /**
   * Sets whether committed entries are handed out before they are durable on this member, which
   * asynchronous storage does not do by default. A quorum has them, so they cannot be lost. The
   * owner must keep its durable state from getting ahead of its durable log.
   */
  applyUnstable(isAllowed: boolean): void {
    this.#appliesUnstable = isAllowed;
  }

  /** Makes a follower forget its leader, so that it can vote for another one at once. */
  forgetLeader(): void {
    step(this.#raft, message({ type: MESSAGE_TYPE.forgetLeader, to: NONE }));
  }

  /** Reports that the last message to a member could not be sent. */
  reportUnreachable(id: bigint): void {
    step(this.#raft, message({ type: MESSAGE_TYPE.unreachable, to: NONE, from: id }));
  }

  /** The index of the snapshot that is being installed, or 0 if there is none. */
  get restoringIndex(): number {
    return this.#raft.log.unstable.snapshot?.meta.index ?? 0;
  }

  /** Reports the result of sending a snapshot. Call this for each snapshot message. */
  reportSnapshot(id: bigint, outcome: "finished" | "failed"): void {
    const reject = outcome === "failed";
    step(this.#raft, message({ type: MESSAGE_TYPE.snapStatus, to: NONE, from: id, reject }));
  }

  /**
   * Takes the confirmed read states, which are then not in the next Ready. A leader without
   * followers confirms reads at once, so they need not wait for the current write.
   */
  takeReadStates(): readonly ReadState[] {
    const states = this.#raft.readStates;
    this.#raft.readStates = [];
    return states;
  }

  /** Index of the last entry of the log, durable or not. */
  get lastIndex(): number {
    return this.#raft.log.lastIndex;
  }

  get hasReady(): boolean {
    const { log, messages, messagesAfterAppend, readStates } = this.#raft;
    return (
      messages.length > 0 ||
      messagesAfterAppend.length > 0 ||
      log.unstable.hasNextEntries ||
      log.hasNextCommitted(this.#appliesUnstable) ||
      readStates.length > 0 ||
      log.unstable.nextSnapshot() !== undefined ||
      this.#changedSoftState() !== undefined ||
      this.#changedHardState() !== undefined
    );
  }

  /**
   * Returns the work to do now. The next call does not return it again. The order: send `messages`
   * at any time; save the snapshot, then entries and hard state; send `messagesAfterAppend`; append
   * the entries to the storage that raft reads; apply `committed`; call `advance`. There is one
   * Ready at a time. With `asyncStorageWrites`, the saving and applying come as messages to the
   * local storage in `messages` instead, and there is no `advance`.
   */
  ready(): Ready {
    const { unstable } = this.#raft.log;
    const hardState = this.#changedHardState();
    const entries = unstable.nextEntries();
    const ready = {
      softState: this.#changedSoftState(),
      hardState,
      entries,
      snapshot: unstable.nextSnapshot(),
      messages: this.#raft.messages,
      messagesAfterAppend: this.#raft.messagesAfterAppend,
      committed: this.#raft.log.nextCommitted(this.#appliesUnstable),
      readStates: this.#raft.readStates,
      mustSync: entries.length > 0 || this.#changesVote(hardState),
    };
    return this.#isAsync ? this.#acceptAsync(ready) : this.#accept(ready);
  }

  #changedSoftState(): SoftState | undefined {
    const { lead, role } = this.#raft;
    const { lead: oldLead, role: oldRole } = this.#previousSoft;
    return lead === oldLead && role === oldRole ? undefined : { lead, role };
  }

  #changedHardState(): HardState | undefined {
    const { term, vote, log } = this.#raft;
    const old = this.#previousHard;
    const isSame = term === old.term && vote === old.vote && log.committed === old.commit;
    return isSame ? undefined : { term, vote, commit: log.committed };
  }

  #changesVote(state: HardState | undefined): boolean {
    const { term, vote } = this.#previousHard;
    return state !== undefined && (state.term !== term || state.vote !== vote);
  }

  #accept(ready: Ready): Ready {
    if (this.#onAdvance.length > 0) panic("two accepted Ready structs without call to Advance");
    const { id } = this.#raft;
    const steps = ready.messagesAfterAppend.filter((m) => m.to === id);
    if (this.#needsAppendResponse(ready)) steps.push(this.#appendResponse(ready));
    if (ready.committed.length > 0) steps.push(this.#applyResponse(ready.committed));
    this.#onAdvance = steps;
    this.#begin(ready);
    return { ...ready, messagesAfterAppend: ready.messagesAfterAppend.filter((m) => m.to !== id) };
  }

  /** With asynchronous storage, the work of a Ready is sent as messages to the local storage. */
  #acceptAsync(ready: Ready): Ready {
    const messages = [...ready.messages];
    if (this.#needsAppend(ready)) messages.push(this.#appendRequest(ready));
    if (ready.committed.length > 0) messages.push(this.#applyRequest(ready.committed));
    this.#begin(ready);
    return { ...ready, messages, messagesAfterAppend: [] };
  }

  #begin(ready: Ready): void {
    const raft = this.#raft;
    this.#previousSoft = ready.softState ?? this.#previousSoft;
    this.#previousHard = ready.hardState ?? this.#previousHard;
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    const last = ready.committed.at(-1);
    if (last === undefined) return;
    raft.log.acceptApplying(last.index, entriesBytes(ready.committed), this.#appliesUnstable);
  }

  #needsAppend(ready: Ready): boolean {
    return (
      ready.entries.length > 0 ||
      ready.hardState !== undefined ||
      ready.snapshot !== undefined ||
      ready.messagesAfterAppend.length > 0
    );
  }

  #needsAppendResponse(ready: Ready): boolean {
    return this.#raft.log.unstable.entries.length > 0 || ready.snapshot !== undefined;
  }

  #appendRequest(ready: Ready): Message {
    const { entries, hardState, snapshot } = ready;
    const responses = [...ready.messagesAfterAppend];
    // This response is last, so that the member counts its own copy while the entries are still in
    // memory.
    if (this.#needsAppendResponse(ready)) responses.push(this.#appendResponse(ready));
    return message({
      type: MESSAGE_TYPE.storageAppend,
      to: LOCAL_APPEND,
      from: this.#raft.id,
      entries,
      term: hardState?.term ?? 0,
      vote: hardState?.vote ?? NONE,
      commit: hardState?.commit ?? 0,
      snapshot,
      responses,
    });
  }

  /**
   * Makes the message by which the storage tells this member that a write is durable. If the
   * member's term has changed when it arrives, its entries are not marked as durable: they may have
   * been replaced and restored since, by writes that are still under way. The message names the
   * last unstable entry even if this Ready has no entries, so that a later response makes up for an
   * ignored one.
   */
  #appendResponse(ready: Ready): Message {
    const { id, term, log } = this.#raft;
    const last = log.unstable.entries.at(-1);
    return message({
      type: MESSAGE_TYPE.storageAppendResp,
      to: id,
      from: LOCAL_APPEND,
      term,
      index: last?.index ?? 0,
      logTerm: last?.term ?? 0,
      snapshot: ready.snapshot,
    });
  }

  #applyRequest(entries: readonly Entry[]): Message {
    return message({
      type: MESSAGE_TYPE.storageApply,
      to: LOCAL_APPLY,
      from: this.#raft.id,
      entries,
      responses: [this.#applyResponse(entries)],
    });
  }

  #applyResponse(entries: readonly Entry[]): Message {
    const { id } = this.#raft;
    return message({ type: MESSAGE_TYPE.storageApplyResp, to: id, from: LOCAL_APPLY, entries });
  }

  /** Reports that the work of the last Ready is done. Not used with asynchronous storage. */
  advance(): void {
    if (this.#isAsync) panic("Advance must not be called when using AsyncStorageWrites");
    const steps = this.#onAdvance;
    this.#onAdvance = [];
    for (const m of steps) step(this.#raft, m);
  }

  /** Logs a change of the leader. In etcd, `node.go` does this. */
  logLeader(before: bigint): void {
    const { id, lead, term, logger } = this.#raft;
    if (lead === before || logger.info === undefined) return;
    const node = `raft.node: ${hex(id)}`;
    if (lead === NONE) logger.info(`${node} lost leader ${hex(before)} at term ${term}`);
    else if (before === NONE) logger.info(`${node} elected leader ${hex(lead)} at term ${term}`);
    else {
      logger.info(`${node} changed leader from ${hex(before)} to ${hex(lead)} at term ${term}`);
    }
  }

  status(): Status {
    const { id, term, vote, log, softState, leadTransferee, tracker, role } = this.#raft;
    const { electionElapsed } = this.#raft;
    return {
      id,
      term,
      vote,
      commit: log.committed,
      lastIndex: log.lastIndex,
      softState,
      applied: log.applied,
      leadTransferee,
      electionElapsed,
      configuration: tracker.configuration,
      progress: role === "leader" ? tracker.progress : NO_PROGRESS,
    };
  }
}
