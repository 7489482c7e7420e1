/**
 * What must be true at the moment at which a member sends a message, answers a client, or writes
 * something that makes other data disposable. "Synced" is what a power loss at that moment would
 * leave at least. A broken rule loses data only after several further faults, which few seeds have,
 * but it shows here in the first run that breaks it.
 *
 * The rules come from Ongaro's thesis, "Consensus: Bridging Theory and Practice", and from the order
 * of etcd's server. Each names its source. An empty row claims nothing, and has a reason above it.
 */
import type { NetworkPort } from "../../../../src/consensus/member/index.ts";
import type { MESSAGE_TYPE } from "../../../../src/wire/proto/index.ts";
import * as answer from "./answer-rules.ts";
import * as lease from "./lease-rules.ts";
import * as raft from "./raft-rules.ts";
import type { Rule } from "./rule.ts";
import * as write from "./write-rules.ts";

/** Raft's messages to a peer. */
export const MESSAGES: Record<keyof typeof MESSAGE_TYPE, readonly Rule<raft.Sent>[]> = {
  vote: [raft.ownVoteIsSynced, raft.namesSyncedLog],
  voteResp: [raft.termIsSynced, raft.voteIsSynced, raft.votesOnce, raft.candidateIsUpToDate],
  // A leader may send entries before it has synced them (thesis §10.2.1).
  app: [raft.leadsTerm, raft.entriesMatch, raft.announcesCommit],
  appResp: [raft.termIsSynced, raft.entriesAreSynced],
  snap: [raft.leadsTerm, raft.snapshotIsCommitted],
  heartbeat: [raft.leadsTerm, raft.announcesCommit, raft.commitsAcknowledged],
  // It only rules out later terms, so its own term need not be synced.
  heartbeatResp: [raft.hasNoLaterTerm],
  readIndexResp: [raft.leadsTerm, raft.leaderIsConfirmed, raft.coversCommits],
  timeoutNow: [raft.leadsTerm, raft.successorIsUpToDate],
  // A pre-vote binds nobody (thesis §9.6).
  preVote: [],
  preVoteResp: [],
  // These only ask the leader for something. `entry-history.ts` finds a repeated proposal.
  prop: [],
  readIndex: [],
  transferLeader: [],
  hup: [raft.isLocal],
  beat: [raft.isLocal],
  checkQuorum: [raft.isLocal],
  unreachable: [raft.isLocal],
  snapStatus: [raft.isLocal],
  forgetLeader: [raft.isLocal],
  storageAppend: [raft.isLocal],
  storageAppendResp: [raft.isLocal],
  storageApply: [raft.isLocal],
  storageApplyResp: [raft.isLocal],
};

/** All ways to a peer, and what checks each. A member passes some answers on to its client. */
export const PEER_CALLS: Record<keyof NetworkPort, string> = {
  send: "MESSAGES",
  sendSnapshot: "MESSAGES",
  renewLease: "the answer to LeaseKeepAlive",
  renewLeases: "the answer to LeaseKeepAlive",
  timeToLive: "the answer to LeaseTimeToLive",
  promote: "the answer to MemberPromote",
  hashKv: "`agreement.ts`, which allows no alarm CORRUPT",
  stateSummary: "`damages.ts`, which allows no false report of damage",
  version: "nothing, since it only says which program runs",
  setPeer: "nothing is sent",
  removePeer: "nothing is sent",
  activeSince: "nothing is sent",
  stop: "nothing is sent",
};

/** Steps within a member, on which its messages and answers rest. */
export const STEPS = {
  start: [raft.startsFromSyncedLog, write.startsFromSyncedFiles],
  lead: [raft.isOnlyLeader, raft.isElected, raft.hasCommittedEntries],
  /** A leader has appended a change of the members. */
  change: [raft.isOnlyChange],
  commit: [raft.isOfOwnTerm, raft.quorumHasSynced],
  /** A follower raises its commit index, or a member starts with one. */
  learnCommit: [raft.isCommitted],
  apply: [raft.isCommitted],
  read: [raft.readIsConfirmed, raft.seesCommits],
  /** Checked when a client is told a TTL, and from then on with each applied entry. */
  keepLease: [lease.expiresAfterTtl, lease.leaderKeepsLease, lease.checkpointKeepsLease],
  /** Checked at each member before each entry, so also after a start or a snapshot. */
  rememberLease: [lease.memberKeepsLease],
} as const;

/** Changes of a data directory. */
export const WRITES = {
  /** It discards the entries from its index on. */
  entry: [write.followsLog, write.cutsOnlyConflicts, write.commitsEarlierChange],
  /** It discards the previous one. */
  hardState: [write.keepsTermAndVote, write.commitsOwnEntries],
  /** It discards the entries up to its index. */
  snapshot: [write.snapshotIsSynced],
  segmentBytes: [write.keepsRecords],
  pages: [write.keepsUsedPages],
  /** It discards the commit before the last one. */
  metaPage: [write.pagesAreSynced, write.keepsSyncedCommit, write.staysBehindLog],
  rename: [write.contentIsSynced, write.replacesForSnapshot],
  unlink: [write.keepsNeededSegments, write.keepsSnapshotFiles],
} as const;

/** These compare a member only with its own disk, so they hold even after a disk has gone back. */
export const OF_OWN_DISK: ReadonlySet<Rule<never>> = new Set([
  raft.termIsSynced,
  raft.ownVoteIsSynced,
  raft.voteIsSynced,
  ...STEPS.start,
  ...Object.values(WRITES).flat(),
]);

const { applied, changed, isRead, revisionIsCommitted } = answer;

/** Answers to clients, by the paths of their methods. */
export const ANSWERS: Readonly<Record<string, readonly Rule<answer.Answer>[]>> = {
  "/etcdserverpb.KV/Range": [answer.rangeIsRead, revisionIsCommitted],
  "/etcdserverpb.KV/RangeStream": [answer.rangeIsRead],
  "/etcdserverpb.KV/Put": [applied("put", "bytes"), revisionIsCommitted],
  "/etcdserverpb.KV/DeleteRange": [applied("deleteRange", "bytes"), revisionIsCommitted],
  "/etcdserverpb.KV/Txn": [answer.txnIsApplied, answer.txnIsRead, revisionIsCommitted],
  "/etcdserverpb.KV/Compact": [applied("compaction", "bytes"), revisionIsCommitted],
  "/etcdserverpb.Watch/Watch": [revisionIsCommitted],

  "/etcdserverpb.Lease/LeaseGrant": [answer.grantIsApplied],
  "/etcdserverpb.Lease/LeaseRevoke": [applied("leaseRevoke", "bytes")],
  "/etcdserverpb.Lease/LeaseKeepAlive": [answer.unrenewedIsGone],
  "/etcdserverpb.Lease/LeaseTimeToLive": [answer.expiredIsGone, answer.revokedIsGone],

  "/etcdserverpb.Cluster/MemberList": [answer.listIsRead],
  "/etcdserverpb.Cluster/MemberAdd": [changed("add")],
  "/etcdserverpb.Cluster/MemberRemove": [changed("remove")],
  "/etcdserverpb.Cluster/MemberUpdate": [changed("update")],
  "/etcdserverpb.Cluster/MemberPromote": [changed("promote")],

  "/etcdserverpb.Maintenance/Alarm": [answer.alarmIsApplied, answer.alarmsAreRead],
  "/etcdserverpb.Maintenance/Downgrade": [answer.downgradeIsApplied],

  "/etcdserverpb.Auth/AuthEnable": [applied("authEnable")],
  "/etcdserverpb.Auth/AuthDisable": [applied("authDisable")],
  "/etcdserverpb.Auth/UserAdd": [applied("authUserAdd")],
  "/etcdserverpb.Auth/UserDelete": [applied("authUserDelete")],
  "/etcdserverpb.Auth/UserChangePassword": [applied("authUserChangePassword")],
  "/etcdserverpb.Auth/UserGrantRole": [applied("authUserGrantRole")],
  "/etcdserverpb.Auth/UserRevokeRole": [applied("authUserRevokeRole")],
  "/etcdserverpb.Auth/RoleAdd": [applied("authRoleAdd")],
  "/etcdserverpb.Auth/RoleDelete": [applied("authRoleDelete")],
  "/etcdserverpb.Auth/RoleGrantPermission": [applied("authRoleGrantPermission")],
  "/etcdserverpb.Auth/RoleRevokePermission": [applied("authRoleRevokePermission")],
  "/etcdserverpb.Auth/Authenticate": [isRead],
  "/etcdserverpb.Auth/AuthStatus": [isRead],
  "/etcdserverpb.Auth/UserGet": [isRead],
  "/etcdserverpb.Auth/UserList": [isRead],
  "/etcdserverpb.Auth/RoleGet": [isRead],
  "/etcdserverpb.Auth/RoleList": [isRead],

  "/v3lockpb.Lock/Lock": [applied("txn")],
  "/v3lockpb.Lock/Unlock": [applied("deleteRange")],
  "/v3electionpb.Election/Campaign": [applied("txn")],
  "/v3electionpb.Election/Proclaim": [applied("txn")],
  "/v3electionpb.Election/Resign": [applied("txn")],
  "/v3electionpb.Election/Leader": [isRead],
  "/v3electionpb.Election/Observe": [revisionIsCommitted],

  "/quordpb.History/Changes": [isRead],
  "/quordpb.History/RevisionAt": [isRead],
  "/quordpb.History/Times": [isRead],
  "/quordpb.History/Rollback": [isRead, revisionIsCommitted],
  "/quordpb.Policies/Try": [isRead],
  "/quordpb.Policies/Preview": [isRead],

  // These copy or describe one member's applied state, which may lag.
  "/etcdserverpb.Lease/LeaseLeases": [revisionIsCommitted],
  "/etcdserverpb.Maintenance/Status": [revisionIsCommitted],
  "/etcdserverpb.Maintenance/Hash": [revisionIsCommitted],
  "/etcdserverpb.Maintenance/HashKV": [revisionIsCommitted],
  "/etcdserverpb.Maintenance/Snapshot": [],
  "/quordpb.Backup/Entries": [],
  "/quordpb.Insight/RevisionAges": [],
  "/quordpb.Insight/Usage": [],
  "/quordpb.Insight/Holders": [],
  "/quordpb.Policies/List": [],
  "/quordpb.Policies/Check": [],

  // These neither change nor show what the members agree on.
  "/etcdserverpb.Maintenance/Defragment": [],
  "/etcdserverpb.Maintenance/MoveLeader": [],
  "/quordpb.Insight/Activity": [],
  "/quordpb.Insight/Peers": [],
  "/grpc.health.v1.Health/Check": [],
  "/grpc.health.v1.Health/List": [],
  "/grpc.health.v1.Health/Watch": [],
  "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo": [],
  "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": [],
};
