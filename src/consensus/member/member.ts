import type { Slices } from "../../common/base/index.ts";
import {
  api,
  encodeMessage,
  type Failure,
  fail,
  type Identity,
  REQUEST,
} from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import type { State } from "../../state/apply/index.ts";
import type { ClusterMember, MemberRole } from "../../state/cluster/index.ts";
import type { LogView, RawNode } from "../raft/index.ts";
import { assemble, type Parts } from "./assemble.ts";
import type { AppliedLog } from "./storage/applied-log.ts";
import type { DiskMonitor } from "./health/disk-monitor.ts";
import { HashedImage } from "./storage/image.ts";
import type { Leadership } from "./leader/leadership.ts";
import type { LeaseExpiry } from "./leases/lease-expiry.ts";
import type { Membership } from "./membership/membership.ts";
import type { MemberMetrics } from "./checks/metrics.ts";
import type { StateVerdict } from "./checks/state-verdict.ts";
import type { MemberOptions } from "./options.ts";
import type { ProposalWaiter } from "./writes/proposals.ts";
import type { RaftLoop } from "./raft-loop.ts";
import type { LinearizableReads } from "./reads/linearizable-reads.ts";
import type { ReadWaiter } from "./reads/read-queue.ts";
import type { LeaseRenewals } from "./leases/lease-renewals.ts";
import type { RequestLog } from "./checks/request-log.ts";
import { publishedOrCutOff } from "./replicas/cut-off-start.ts";
import type { ReplicaLag } from "./replicas/replica-lags.ts";
import { startSchedule } from "./schedule.ts";
import { Overtime } from "./work/overtime.ts";
import type { Slicer } from "./work/slices.ts";
import type { SpaceGauge } from "./space/space-gauge.ts";
import type { LowSpaceCompactor } from "./space/low-space-compactor.ts";
import type { QuotaAlarm } from "./storage/quota-alarm.ts";
import type { StorageLogger } from "./storage/storage-logger.ts";
import type { VersionMonitor } from "./membership/version-monitor.ts";

/** After this time, publishing the attributes of this member is tried again. */
const PROPOSE_AGAIN_MS = 50;

type Attributes = Pick<ClusterMember, "name" | "clientUrls">;

/**
 * One member of a cluster: what services and the server call. `RaftLoop` describes the way of a
 * write, `assemble` creates the parts.
 */
export class Member {
  readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };
  readonly state: State;
  readonly db: Db;
  /** Runs long work of requests. */
  readonly slicer: Slicer;
  readonly metrics: MemberMetrics;
  readonly requestLog: RequestLog;
  readonly storageLogger: StorageLogger;
  readonly appliedLog: AppliedLog;
  readonly leadership: Leadership;
  readonly disk: DiskMonitor;
  readonly membership: Membership;
  readonly versions: VersionMonitor;
  readonly leaseExpiry: LeaseExpiry;
  readonly renewals: LeaseRenewals;
  readonly quotaAlarm: QuotaAlarm;
  readonly space: Pick<SpaceGauge, "noteFullShare" | "quota">;
  readonly lowSpace: LowSpaceCompactor;
  readonly #loop: RaftLoop;
  readonly #reads: LinearizableReads;
  readonly #parts: Parts;

  constructor(options: MemberOptions) {
    const parts = assemble(options);
    const { context } = parts;
    this.ids = options.ids;
    this.state = options.state;
    this.db = options.db;
    this.slicer = context.slicer;
    this.metrics = context.metrics;
    this.requestLog = context.requestLog;
    this.storageLogger = parts.storageLogger;
    this.appliedLog = parts.appliedLog;
    this.leadership = parts.leadership;
    this.disk = parts.diskMonitor;
    this.membership = parts.membership;
    this.versions = parts.versions;
    this.leaseExpiry = parts.leaseExpiry;
    this.renewals = parts.renewals;
    this.quotaAlarm = parts.quotaAlarm;
    this.space = parts.space;
    this.lowSpace = parts.lowSpace;
    this.#loop = parts.loop;
    this.#reads = parts.reads;
    this.#parts = parts;
  }

  // ---- requests

  /** Takes a request through the log. The request is copied. The waiter gets the result once. */
  propose(field: number, request: Uint8Array, waiter: ProposalWaiter, identity?: Identity): void {
    this.#loop.propose(field, request, waiter, identity);
  }

  /** Calls the waiter when everything acknowledged before this call has been applied here. */
  linearizable(waiter: ReadWaiter): void {
    this.#reads.linearizable(waiter);
  }

  /** `linearizable` as a promise, which resolves to undefined, or to the error. */
  caughtUp(): Promise<Failure | undefined> {
    return this.#reads.caughtUp();
  }

  /** An id for a lease or a request, unique among all members. */
  nextId(): bigint {
    return this.#parts.proposals.nextId();
  }

  /** Moves the lead to another member. Resolves to undefined when that member leads. */
  moveLeader(to: bigint): Promise<Failure | undefined> {
    return this.#parts.leaderTransfer.moveTo(to);
  }

  // ---- the page file

  /** Resolves when everything applied before this call is in the durable page file. */
  committed(): Promise<void> {
    return this.#parts.maintenance.committed();
  }

  /**
   * Resolves when the compaction to `revision` is finished, and the durable page file shows that.
   */
  compacted(revision: number): Promise<void> {
    return this.#parts.maintenance.compacted(revision);
  }

  /** Makes the file as small as it can be. Resolves to false if the member has stopped before. */
  defragment(): Promise<boolean> {
    return this.#parts.maintenance.defragment();
  }

  /** An image of everything applied before this call. The caller has to close it. */
  async openSnapshot(): Promise<HashedImage> {
    await this.committed();
    return new HashedImage(this.#parts.images.open(), this.#parts.context.sha256());
  }

  // ---- how it is

  get leader(): bigint {
    return this.leadership.leader;
  }

  get hasLeader(): boolean {
    return this.leadership.isKnown;
  }

  /** The role of any member, by this one's members file as it is now. A replica is a learner. */
  roleOf(id: bigint): MemberRole | undefined {
    return this.#parts.context.roleOf(id);
  }

  get isReplica(): boolean {
    return this.roleOf(this.ids.memberId) === "replica";
  }

  /** Undefined unless this member leads, and `id` is a replica. */
  lagOf(id: bigint): ReplicaLag | undefined {
    return this.#parts.replicaLags.of(id);
  }

  get committedIndex(): number {
    return this.raftStatus().commit;
  }

  raftStatus(): ReturnType<RawNode["status"]> {
    return this.#parts.context.node.status();
  }

  get raftLog(): LogView {
    return this.#parts.context.node.log;
  }

  get hasUnappliedEntries(): boolean {
    return this.raftLog.committed > this.state.appliedIndex;
  }

  get pendingProposals(): number {
    return this.#parts.proposals.pendingCount;
  }

  /** Whether a write, or a change of the members, waits for its result. */
  get hasPendingWrites(): boolean {
    return this.pendingProposals > 0 || this.#parts.changes.hasPending;
  }

  get failedProposals(): number {
    return this.#parts.proposals.failed;
  }

  get isStopped(): boolean {
    return this.#parts.tasks.isStopped();
  }

  /** The result of the last comparison of the state; undefined before the first. */
  get comparison(): StateVerdict["kind"] | undefined {
    return this.#parts.comparer.verdict;
  }

  /** Whether a majority has another state. The member then runs only to wait for an alarm. */
  get isOutvoted(): boolean {
    return this.comparison === "outvoted";
  }

  /** Whether a voter has another state, and no majority tells which is right. */
  get isDisputed(): boolean {
    return this.comparison === "disputed";
  }

  // ---- time and work of its own

  now(): number {
    return this.#parts.context.time.now();
  }

  /** Milliseconds since 1970, by a clock that can jump. */
  wallMs(): number {
    return this.#parts.context.wallMs();
  }

  /** Runs work in the background. An error in it stops the process. */
  spawn(work: Promise<unknown>): void {
    this.#parts.tasks.spawn(work);
  }

  sleep(ms: number): Promise<void> {
    return this.#parts.context.time.sleep(ms);
  }

  nextTurn(): Promise<void> {
    return this.#parts.context.time.nextTurn();
  }

  /** Repeats work until the member stops. */
  every(ms: number, work: () => void): void {
    this.#parts.tasks.every(ms, work);
  }

  /** Runs the work that writes, renewals and locks wait for. It never queues behind `slicer`'s. */
  get promptSlicer(): Slicer {
    return this.#parts.context.promptSlicer;
  }

  newOvertime(cpuMs: number): Pick<Overtime, "isSpent"> {
    return new Overtime(this.#parts.context, cpuMs);
  }

  /**
   * Starts sliced work in the next turn, with `promptSlicer`. Work that `isAlone` queues behind
   * nothing and takes a slice in every turn, so there must be only a few such jobs.
   */
  runSoon(begin: () => Slices<void>, { isAlone = false }: { isAlone?: boolean } = {}): void {
    const { time, ownSlicer, promptSlicer } = this.#parts.context;
    time.soon(() => this.spawn((isAlone ? ownSlicer : promptSlicer).run(begin())));
  }

  // ---- beginning and end

  /**
   * Compares the data of this member with the others before the start. Returns why the member must
   * not start, or undefined.
   */
  checkInitially(): Promise<string | undefined> {
    const { peers, corruption } = this.#parts;
    peers.follow();
    return corruption.checkInitially();
  }

  /** Starts the raft loop, and everything that is done at intervals. */
  start(): void {
    const { clusterLogger, peers, loop } = this.#parts;
    clusterLogger.recovered();
    peers.follow();
    startSchedule(this.#parts);
    loop.start();
  }

  /**
   * Tells the cluster the name and client URLs of this member. Retries until that was applied, and
   * compares the state with the other members'. Resolves then, or when the member stops. For a
   * replica that is cut off it resolves earlier, and the retries go on.
   */
  publish(attributes: Attributes): Promise<void> {
    const published = this.#publish(attributes);
    return this.isReplica ? publishedOrCutOff(this.#parts, published) : published;
  }

  async #publish(attributes: Attributes): Promise<void> {
    const { context, clusterLogger, loop, peerCheck, comparer } = this.#parts;
    const request = encodeMessage(api.ClusterMemberAttrSetRequest, {
      memberID: context.memberId,
      memberAttributes: attributes,
    });
    const published = { attributes, timeout: context.text.duration(context.requestTimeoutMs) };
    for (;;) {
      let failure = peerCheck.isNeeded ? await peerCheck.run() : undefined;
      failure ??= await loop.proposeOnce(REQUEST.clusterMemberAttrSet, request);
      if (this.isStopped) return;
      // These two refusals pass by themselves, so they are not logged. For example, requests are
      // refused as too many while a long log is applied after the start.
      const isPassing = failure === fail("tooManyRequests") || failure === fail("diskStalled");
      if (!isPassing) clusterLogger.published(published, failure);
      if (failure === undefined) return comparer.beforeServing();
      await context.time.sleep(PROPOSE_AGAIN_MS);
    }
  }

  /** Resolves when the cluster has a version, which its first leader sets. */
  versionKnown(): Promise<void> {
    return this.versions.known();
  }

  /** If this member leads, tries to move the lead to another voter. To be called before `stop`. */
  handOver(): Promise<void> {
    return this.#parts.leaderTransfer.beforeStop();
  }

  /**
   * Stops at once, as if the process had died: no further message is sent, and what was applied is
   * not committed. The caller must close the files.
   */
  halt(): void {
    const { tasks, context, network, applier } = this.#parts;
    tasks.stop();
    tasks.spawn(applier.stop());
    tasks.spawn(network.stop());
    // The caller may be in the middle of a request.
    context.time.soon(() => this.#failRequests());
  }

  /** Stops the loop, commits what was applied, and closes the files. */
  async stop(): Promise<void> {
    const { tasks, context, network, loop, applier } = this.#parts;
    if (tasks.isStopped()) return;
    tasks.stop();
    await loop.stopped();
    await applier.stop();
    this.#failRequests();
    context.flush();
    await network.stop();
    await this.#parts.receivedSnapshots.stop();
    await this.#parts.logSnapshotter.settled();
    await this.#parts.pages.flush();
    await context.log.close();
    // Reads of calls that have ended may still wait for their turn, and will find the file closed.
    tasks.abandon();
    await context.pageFile.close();
  }

  #failRequests(): void {
    const failure = fail("stopped");
    this.#parts.proposals.failAll(failure);
    this.#parts.changes.failAll(failure);
    this.#reads.failAll(failure);
  }
}
