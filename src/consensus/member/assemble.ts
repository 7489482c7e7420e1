import { api, encodeMessage, type Failure, REQUEST } from "../../wire/proto/index.ts";
import type { MemberRole } from "../../state/cluster/index.ts";
import { AppliedLog } from "./storage/applied-log.ts";
import { Applier } from "./writes/applier.ts";
import type { AutoCompactorOptions } from "./storage/auto-compactor.ts";
import { ClusterLogger } from "./membership/cluster-logger.ts";
import { ClusterQuota } from "./space/cluster-quota.ts";
import { Compactor } from "./storage/compactor.ts";
import { CorruptionChecker } from "./checks/corruption-checker.ts";
import { DiskMonitor } from "./health/disk-monitor.ts";
import { Events } from "./events.ts";
import { ForwardedProposals } from "./writes/forwarded-proposals.ts";
import { HealthMonitor } from "./health/health-monitor.ts";
import { HeartbeatMonitor } from "./leader/heartbeat-monitor.ts";
import { HeartbeatSummaries } from "./checks/heartbeat-summaries.ts";
import { HistoryGuard } from "./history/history-guard.ts";
import { Inbox } from "./membership/inbox.ts";
import { Elections } from "./leader/elections.ts";
import { LeaderTransfer } from "./leader/leader-transfer.ts";
import { Leadership } from "./leader/leadership.ts";
import { PreVoteOrder } from "./leader/pre-vote-order.ts";
import { LeaseExpiry } from "./leases/lease-expiry.ts";
import { LeaseTime } from "./leases/lease-time.ts";
import { LogSnapshotter } from "./storage/log-snapshotter.ts";
import { LogSize } from "./storage/log-size.ts";
import { LogWriter } from "./writes/log-writer.ts";
import { LostProposals } from "./writes/lost-proposals.ts";
import { LowSpaceCompactor } from "./space/low-space-compactor.ts";
import { MachineLimits } from "./space/machine-limits.ts";
import { Maintenance } from "./storage/maintenance.ts";
import { MemberChanges } from "./writes/member-changes.ts";
import { RaiseCheck } from "./membership/learner-limit.ts";
import { Membership } from "./membership/membership.ts";
import type { MemberMetrics } from "./checks/metrics.ts";
import type { MemberConfig, MemberOptions } from "./options.ts";
import { Outbox } from "./writes/outbox.ts";
import { PageCommitter } from "./storage/page-committer.ts";
import { PeerCheck } from "./membership/peer-check.ts";
import { Peers } from "./membership/peers.ts";
import type { NetworkPort, Ports } from "./ports.ts";
import { Proposals, type ProposalWaiter } from "./writes/proposals.ts";
import { RaftLoop } from "./raft-loop.ts";
import { LinearizableReads } from "./reads/linearizable-reads.ts";
import { ReceivedSnapshots } from "./storage/received-snapshots.ts";
import { LeaseRenewals } from "./leases/lease-renewals.ts";
import { ReplicaLags } from "./replicas/replica-lags.ts";
import { RequestLog } from "./checks/request-log.ts";
import { SentSnapshots } from "./storage/sent-snapshots.ts";
import { Slicer } from "./work/slices.ts";
import { OpenImages } from "./space/open-images.ts";
import { QuotaAlarm } from "./storage/quota-alarm.ts";
import { SpaceGauge } from "./space/space-gauge.ts";
import { StateComparer } from "./checks/state-comparer.ts";
import { StateHistory } from "./checks/state-history.ts";
import { StorageLogger } from "./storage/storage-logger.ts";
import { Tasks, unlessStopped } from "./work/tasks.ts";
import { requestTimeoutMs } from "./timeouts.ts";
import { VersionMonitor } from "./membership/version-monitor.ts";

/**
 * The settings, ports and helpers that `assemble` passes to every part of a member. Each part
 * declares the fields that it needs in an options type of its own.
 */
export interface Context extends Ports, MemberConfig, MemberOptions {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly metrics: MemberMetrics;
  readonly requestLog: RequestLog;
  readonly requestTimeoutMs: number;
  /** Runs long work of requests. */
  readonly slicer: Slicer;
  /** Runs work that must not wait for the work of requests, such as applying entries. */
  readonly ownSlicer: Slicer;
  /** See `Member.promptSlicer`. */
  readonly promptSlicer: Slicer;
  readonly events: Events;
  readonly logSize: LogSize;
  readonly history: StateHistory;
  readonly summaries: HeartbeatSummaries;
  /** See `Member.roleOf`. */
  readonly roleOf: (id: bigint) => MemberRole | undefined;

  // From `Tasks`.
  readonly isStopped: () => boolean;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly every: (ms: number, work: () => void) => void;
  readonly stopProcess: (error: unknown) => void;

  // These functions call the loop, the reads and the page file, which are created after some of
  // their users.
  readonly wake: () => void;
  readonly propose: (field: number, request: Uint8Array, waiter: ProposalWaiter) => void;
  /** Resolves to undefined when the request was applied. */
  readonly proposeOnce: (field: number, request: Uint8Array) => Promise<Failure | undefined>;
  readonly caughtUp: () => Promise<Failure | undefined>;
  readonly committed: () => Promise<void>;
}

/**
 * The parts that take a write from its proposal through the log to the state. `RaftLoop` drives
 * them.
 */
interface WriteParts {
  readonly loop: RaftLoop;
  readonly proposals: Proposals;
  readonly changes: MemberChanges;
  readonly forwarded: ForwardedProposals;
  readonly lost: LostProposals;
  readonly logWriter: LogWriter;
  readonly heartbeats: HeartbeatMonitor;
  readonly applier: Applier;
  readonly historyGuard: HistoryGuard;
}

/** Parts for the page file, the log and the snapshots. */
interface StorageParts {
  readonly pages: PageCommitter;
  readonly logSnapshotter: LogSnapshotter;
  readonly appliedLog: AppliedLog;
  readonly space: SpaceGauge;
  readonly images: OpenImages;
  readonly compactor: Compactor;
  readonly sentSnapshots: SentSnapshots;
  readonly receivedSnapshots: ReceivedSnapshots;
  readonly maintenance: Maintenance;
  readonly storageLogger: StorageLogger;
}

/** Parts that remove history when space is short. */
interface SpaceParts {
  readonly lowSpace: LowSpaceCompactor;
}

/** Parts for the members and the version of the cluster. */
interface ClusterParts {
  readonly peers: Peers;
  readonly peerCheck: PeerCheck;
  readonly raiseCheck: RaiseCheck;
  readonly replicaLags: ReplicaLags;
  readonly membership: Membership;
  readonly versions: VersionMonitor;
  readonly clusterLogger: ClusterLogger;
}

interface LeaseParts {
  readonly leaseExpiry: LeaseExpiry;
  readonly leaseTime: LeaseTime;
  readonly renewals: LeaseRenewals;
}

interface CheckParts {
  readonly quotaAlarm: QuotaAlarm;
  readonly corruption: CorruptionChecker;
  readonly comparer: StateComparer;
}

/** All parts of a member. */
export interface Parts
  extends WriteParts,
    StorageParts,
    SpaceParts,
    ClusterParts,
    LeaseParts,
    CheckParts {
  readonly context: Context;
  readonly tasks: Tasks;
  readonly network: NetworkPort;
  readonly leadership: Leadership;
  readonly elections: Elections;
  readonly preVoteOrder: PreVoteOrder;
  readonly diskMonitor: DiskMonitor;
  readonly health: HealthMonitor;
  readonly leaderTransfer: LeaderTransfer;
  readonly reads: LinearizableReads;
}

/** The context and the parts that are made first. */
type Base = Context &
  Pick<Parts, "network" | "leadership" | "elections" | "diskMonitor" | "health" | "leaderTransfer">;

/**
 * Creates the parts of a member and connects them. Some parts need each other. A part that is
 * created earlier reaches a later one through `later`, which must not be called before all parts
 * exist.
 */
export function assemble(options: MemberOptions): Parts {
  const later = (): Parts => parts;
  const tasks = new Tasks({ time: options.ports.time, onFatal: options.onFatal });
  const context = newContext(options, tasks, later);
  const { times, store } = context.state;
  times.start = { revision: store.currentRevision, timeMs: context.wallMs() };
  const network = context.connect(new Inbox(options.ids, later));
  const leadership = new Leadership({ ...context, network });
  const isWritingLog = (): boolean => later().logWriter.isWriting;
  const elections = new Elections({ ...context, network, leadership, isWritingLog });
  const diskMonitor = new DiskMonitor({
    ...context,
    oldestWrite: () => later().logWriter.oldestWrite,
  });
  const leaderTransfer = new LeaderTransfer({ ...context, network, leadership, diskMonitor });
  const health = new HealthMonitor({
    ...context,
    diskMonitor,
    leaderTransfer,
    receivesSnapshot: (since) => later().receivedSnapshots.isActiveSince(since),
  });
  const base = { ...context, network, leadership, elections, diskMonitor, health, leaderTransfer };
  const writes = newWriteParts(base);
  const checks = newCheckParts(base);
  const storage = newStorageParts(base, writes, checks);
  const parts: Parts = {
    context,
    tasks,
    network,
    leadership,
    elections,
    preVoteOrder: new PreVoteOrder({ ...context, deliver: (m) => writes.loop.receive(m) }),
    diskMonitor,
    health,
    leaderTransfer,
    ...writes,
    reads: newReads(base, writes),
    ...storage,
    ...newSpaceParts(base, storage),
    ...newClusterParts(base, writes, storage),
    ...newLeaseParts(base, writes),
    ...checks,
  };
  return parts;
}

function newContext(options: MemberOptions, tasks: Tasks, later: () => Parts): Context {
  const { config, ids, ports, metrics } = options;
  const { isStopped, spawn, every, stopProcess } = tasks;
  const history = new StateHistory(options.state, options.node.status().lastIndex);
  return {
    ...options,
    ...config,
    ...ids,
    ...ports,
    isStopped,
    spawn,
    every,
    stopProcess,
    metrics,
    requestLog: new RequestLog({ ...ports, ...config, metrics }),
    requestTimeoutMs: requestTimeoutMs(config.electionMs),
    slicer: Slicer.shared(ports),
    ownSlicer: Slicer.alone(ports),
    promptSlicer: Slicer.prompt(ports),
    logSize: new LogSize(),
    history,
    summaries: new HeartbeatSummaries(history),
    roleOf: (id) => {
      const member = options.state.members.get(id);
      return member && options.listedRole?.(member);
    },
    events: new Events(later),
    wake: () => later().loop.wake(),
    propose: (field, request, waiter) => later().loop.propose(field, request, waiter),
    proposeOnce: (field, request) => later().loop.proposeOnce(field, request),
    caughtUp: () => later().reads.caughtUp(),
    committed: () => later().maintenance.committed(),
  };
}

function newWriteParts(base: Base): WriteParts {
  const { leadership, memberId, requestLog } = base;
  const timeouts = {
    timeoutMs: base.requestTimeoutMs,
    timeoutOf: (since: number) => leadership.timeoutOf(since),
  };
  const changes = new MemberChanges(timeouts);
  const proposals = new Proposals({
    ...timeouts,
    member: Number(memberId & 0xffffn),
    firstSequence: base.firstSequence,
    requestBytesMax: base.requestBytesMax,
    wallMs: base.wallMs,
    metrics: base.metrics,
    slowMs: requestLog.limitMs,
  });
  const forwarded = new ForwardedProposals(base);
  const heartbeats = new HeartbeatMonitor(base);
  const outbox = new Outbox({ ...base, forwarded, heartbeats });
  const log = new LogWriter(base);
  const applier = new Applier({
    ...base,
    proposals,
    slicer: base.ownSlicer,
    reply: (applied) => loop.reply(applied),
  });
  const historyGuard = new HistoryGuard({
    ...base,
    nextId: () => proposals.nextId(),
    send: (message) => outbox.add(message),
  });
  const shared = { applier, changes, forwarded, historyGuard, proposals };
  const loop = new RaftLoop({ ...base, ...shared, outbox, log });
  const lost = new LostProposals({ ...base, proposals, changes });
  return { ...shared, heartbeats, logWriter: log, loop, lost };
}

function newReads(base: Base, { historyGuard, loop, proposals }: WriteParts): LinearizableReads {
  return new LinearizableReads({
    ...base,
    needsConfirmation: (request) => historyGuard.needsConfirmation(request),
    nextId: () => proposals.nextId(),
    send: (message) => loop.send(message),
    asked: () => loop.hasWork && loop.wake(),
  });
}

function newStorageParts(
  base: Base,
  { applier, historyGuard, logWriter }: WriteParts,
  { comparer }: CheckParts,
): StorageParts {
  const { node, state, ownSlicer: slicer } = base;
  const space = new SpaceGauge(base);
  const pages = new PageCommitter({ ...base, space, slicer, logged: () => logWriter.appended });
  const storageLogger = new StorageLogger(base);
  const images = new OpenImages({ ...base, space });
  const compactor = new Compactor({
    ...base,
    space,
    store: state.store,
    pages,
    slicer,
    wake: () => applier.wake(),
    onDone: (result, tookMs) => storageLogger.compacted(result, tookMs),
  });
  const sentSnapshots = new SentSnapshots({
    ...base,
    images,
    comparer,
    durable: () => pages.durable,
    matchOf: (to) => node.status().progress.get(to)?.match ?? 0,
    failed: (to) => node.reportSnapshot(to, "failed"),
    released: () => logSnapshotter.dropEntries(),
  });
  const logSnapshotter: LogSnapshotter = new LogSnapshotter({ ...base, pages, sentSnapshots });
  return {
    pages,
    space,
    images,
    compactor,
    logSnapshotter,
    sentSnapshots,
    storageLogger,
    appliedLog: new AppliedLog(base),
    maintenance: new Maintenance({ ...base, pages, compactor, storageLogger, applier }),
    receivedSnapshots: new ReceivedSnapshots({
      ...base,
      pages,
      compactor,
      logSnapshotter,
      applier,
      historyGuard,
    }),
  };
}

function newSpaceParts(base: Base, { space, maintenance }: StorageParts): SpaceParts {
  const { holdings, members } = base.state;
  const spawn = (work: Promise<unknown>): void => base.spawn(work.catch(unlessStopped(base)));
  const machine = new MachineLimits({
    ...base,
    space,
    memory: () => ({
      usedBytes: holdings.memoryBytes,
      historyBytes: holdings.historyMemoryBytes,
      limitBytes: base.storeMemoryBytesMax(),
    }),
    // A member publishes its client URLs through the log, after all that it has to catch up with.
    hasJoined: () => (members.get(base.memberId)?.clientUrls.length ?? 0) > 0,
  });
  const lowSpace = new LowSpaceCompactor({
    ...base,
    compact: compactingOptions(base).compact,
    spawn,
    space,
    machine,
    maintenance,
    clusterQuota: new ClusterQuota({ ...base, space }),
    role: () => {
      if (base.roleOf(base.memberId) === "replica") return "replica";
      return base.leadership.isOwn ? "leader" : "follower";
    },
    // Writes depend on this work, so it must not queue behind lists.
    runSlices: (slices) => base.promptSlicer.run(slices),
  });
  return { lowSpace };
}

/** The options that all parts share which propose compactions. */
export function compactingOptions(
  base: Context & Pick<Parts, "leadership">,
): Pick<AutoCompactorOptions, "sleep" | "state" | "compact" | "logger"> {
  const { time, proposeOnce, isStopped, leadership, logger } = base;
  return {
    sleep: (ms) => time.sleep(ms),
    state: () => {
      if (isStopped()) return "stopped";
      return leadership.isOwn ? "leading" : "following";
    },
    compact: (revision) =>
      proposeOnce(REQUEST.compaction, encodeMessage(api.CompactionRequest, { revision })),
    logger,
  };
}

function newClusterParts(
  base: Base,
  { applier, loop }: WriteParts,
  { logSnapshotter }: StorageParts,
): ClusterParts {
  const { ids, state, logger, ownSlicer } = base;
  const raiseCheck = new RaiseCheck(base);
  return {
    raiseCheck,
    peers: new Peers(base),
    peerCheck: new PeerCheck(base),
    replicaLags: new ReplicaLags(base),
    clusterLogger: new ClusterLogger({ ids, members: state.members, logger }),
    membership: new Membership({
      ...base,
      raiseCheck,
      change: (change, waiter) => loop.changeMembers(change, waiter),
    }),
    versions: new VersionMonitor({
      ...base,
      propose: base.proposeOnce,
      snapshotIndex: () => logSnapshotter.snapshotIndex,
      change: (work) => applier.alone(() => ownSlicer.retry(work)),
    }),
  };
}

function newLeaseParts(base: Base, { loop }: WriteParts): LeaseParts {
  const leaseExpiry = new LeaseExpiry({
    ...base,
    lessor: base.state.lessor,
    // A revoke must not be forwarded to another leader, at which the lease may have been renewed.
    propose: (field, request, waiter) => loop.proposeAsLeader(field, request, waiter),
  });
  const leaseTime = new LeaseTime(base);
  const renewals = new LeaseRenewals({ ...base, leaseExpiry, leaseTime });
  return { leaseExpiry, leaseTime, renewals };
}

function newCheckParts(base: Base): CheckParts {
  const { store, members } = base.state;
  return {
    quotaAlarm: new QuotaAlarm(base),
    corruption: new CorruptionChecker({ ...base, store, members }),
    comparer: new StateComparer(base),
  };
}
