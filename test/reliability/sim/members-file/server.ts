/** A running member: the real raft, member list and health monitor, with a model of the transport. */
import { bytesToText, textToBytes } from "../../../../src/common/base/index.ts";
import { HealthMonitor } from "../../../../src/consensus/member/health/health-monitor.ts";
import { requestTimeoutMs } from "../../../../src/consensus/member/timeouts.ts";
import {
  decodeConfChange,
  ENTRY_TYPE,
  type Entry,
  type Message,
  RawNode,
  type Ready,
} from "../../../../src/consensus/raft/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/index.ts";
import { changeMembers } from "../../../../src/state/apply/member-change.ts";
import { type ClusterMember, Members, memberToJson } from "../../../../src/state/cluster/index.ts";
import { newDb } from "../../../../src/state/cluster/testkit.ts";
import { roleIn, type Routes } from "../../../../src/state/member-list/index.ts";
import { MESSAGE_TYPE } from "../../../../src/wire/proto/index.ts";
import { allSettled } from "../event-queue.ts";
import { LateQueue } from "./late-queue.ts";
import type { Log, OpenLog } from "./log.ts";
import type { Pod } from "./pod.ts";

/** Coarser than in production, because heartbeats take most of a run's time. */
const TICK_MS = 300;
const ELECTION_TICKS = 5;
/** A stream that carries nothing ends after this time. */
const SILENCE_MS = 5000;
const LATENCY_MS_MAX = 20;

interface Stream {
  readonly writer: Server;
  heardAt: number;
}

export class Server {
  readonly pod: Pod;
  readonly log: Log;
  readonly wal: OpenLog;
  readonly id: bigint;
  readonly node: RawNode;
  readonly members = new Members({ db: newDb() });
  /** `members.list()`, which is needed at each tick. */
  listed: readonly ClusterMember[] = [];
  /** The ids of the members that have an alarm. */
  readonly alarms = new Set<bigint>();
  leader = 0n;
  appliedIndex = 0;
  /** The index of the last read; undefined until a quorum has confirmed it. */
  readIndex: number | undefined;
  /** The id of the last change of the members that was applied. */
  lastChangeId = 0n;
  isRemoved = false;
  /** "closed" if the system has closed its connections, and "silent" if peers notice nothing. */
  end: "closed" | "silent" | undefined;
  /** The streams that this member reads, by the id of the peer. */
  readonly streams = new Map<bigint, Stream>();
  readonly #health: HealthMonitor;
  readonly #queues: { readonly writes: LateQueue; readonly applies: LateQueue };
  readonly #readers = new Map<bigint, Server>();
  /** The URLs of senders that this member's list does not have yet. */
  readonly #strangers = new Map<bigint, string>();
  readonly #awaited = new Map<() => boolean, () => void>();
  /** When the last message of each peer came. */
  readonly #heardAt = new Map<bigint, number>();
  #routes: Routes = new Map();
  #reads = 0;

  /** `start` is set if the log has no committed entry. */
  constructor(pod: Pod, log: Log, wal: OpenLog, start: Bootstrap | undefined) {
    [this.pod, this.log, this.wal, this.id] = [pod, log, wal, log.memberId];
    this.node = new RawNode({
      id: this.id,
      storage: wal.storage,
      electionTicks: ELECTION_TICKS,
      heartbeatTicks: 1,
      random: (bound) => pod.site.world.random.below(bound),
      // Small messages make a learner need some time to catch up.
      messageBytesMax: 400,
      committedBytesMax: Number.MAX_SAFE_INTEGER,
      inflightMessagesMax: 2,
      asyncStorageWrites: true,
      acknowledgesOnlySent: true,
      repeatsProbesEmpty: true,
      stepDownOnRemoval: true,
      checkQuorum: true,
      preVote: true,
    });
    this.node.applyUnstable(true);
    const { world } = pod.site;
    this.#queues = { writes: new LateQueue(world), applies: new LateQueue(world) };
    this.#health = newHealthMonitor(this);
    if (log.replacedId !== undefined) this.members.remove(log.replacedId);
    this.members.expect(start?.members ?? []);
    this.listed = this.members.list();
    if (start?.isFounder !== true || wal.storage.lastIndex > 0) return;
    const contextOf = (member: ClusterMember) => textToBytes(memberToJson(member));
    this.node.bootstrap(start.members.map((one) => ({ id: one.id, context: contextOf(one) })));
  }

  get isLeader(): boolean {
    return this.leader === this.id;
  }

  get isPublished(): boolean {
    return this.members.get(this.id)?.clientUrls.length === 1;
  }

  setRoutes(routes: Routes): void {
    this.#routes = routes;
  }

  linkedIds(): bigint[] {
    return this.listed.map(({ id }) => id).filter((id) => this.streams.has(id) || this.#isRead(id));
  }

  heardIds(): bigint[] {
    const since = this.pod.site.world.nowMs - SILENCE_MS;
    const recent = [...this.#heardAt].flatMap(([id, atMs]) => (atMs > since ? id : []));
    return [...this.streams.keys(), ...recent];
  }

  /** Whether this peer reads a stream from this member. */
  #isRead(id: bigint): boolean {
    const reader = this.#readers.get(id);
    return reader?.end === undefined && reader?.streams.get(this.id)?.writer === this;
  }

  /** Calls `notify` once, at the first tick at which `holds` is true. */
  when(holds: () => boolean, notify: () => void): void {
    this.#awaited.set(holds, notify);
  }

  /** Restores the stored state, and then ticks until the member ends. */
  run(): void {
    this.work();
    this.#tick();
  }

  #tick(): void {
    if (this.end !== undefined) return;
    for (const peer of this.listed) if (peer.id !== this.id) this.#tendStream(peer);
    // As in `Elections`, a replica forgets a leader that it has lost. Raft alone would not.
    if (!this.streams.has(this.leader) && this.#isReplica()) this.node.forgetLeader();
    this.node.tick();
    this.#health.ticked();
    if (!this.isPublished && this.leader !== 0n) this.write(`publish ${this.id} ${this.pod.name}`);
    this.work();
    // The database file never gets ahead of the durable log.
    if (this.#queues.writes.isEmpty && this.appliedIndex > (this.log.storedIndex ?? 0))
      [this.log.storedIndex, this.log.roster] = [this.appliedIndex, this.members.roster()];
    for (const [holds, notify] of this.#awaited) {
      if (!holds()) continue;
      this.#awaited.delete(holds);
      notify();
    }
    this.pod.site.world.after(TICK_MS, () => this.#tick());
  }

  #isReplica(): boolean {
    const { getsFile, list } = this.pod;
    const own = this.members.get(this.id);
    return getsFile && own !== undefined && roleIn(list, own) === "replica";
  }

  write(text: string): void {
    this.node.propose([textToBytes(text)]);
    this.work();
  }

  /** Begins a linearizable read, which sets `readIndex` if a quorum confirms it. */
  read(): void {
    this.readIndex = undefined;
    this.node.readIndex(textToBytes(`${++this.#reads}`));
    this.work();
  }

  /** Does what raft asks for. As in `RaftLoop`, it waits neither for writes nor for applies. */
  work(): void {
    const { node } = this;
    while (node.hasReady && this.end === undefined) {
      const ready = node.ready();
      for (const m of ready.messages) {
        if (m.type === MESSAGE_TYPE.storageAppend) this.#storeLater(ready, m);
        else if (m.type === MESSAGE_TYPE.storageApply) this.#applyLater(m);
        else this.#send(m);
      }
      for (const { index, context } of ready.readStates)
        if (bytesToText(context) === `${this.#reads}`) this.readIndex = index;
      this.leader = ready.softState?.lead ?? this.leader;
      if (ready.softState?.role === "leader") this.pod.site.judge.leads(this);
    }
  }

  #storeLater(ready: Ready, { responses }: Message): void {
    const { storage } = this.wal;
    storage.append(ready.entries);
    if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
    this.#queues.writes.add(async () => {
      if (this.end !== undefined) return;
      if (ready.entries.length > 0 || ready.hardState !== undefined) await this.#store(ready);
      if (this.end === undefined) this.#respond(responses);
      await allSettled();
    });
  }

  /** The power may fail in the write, which is likelier in a change of the members. */
  #store(ready: Ready): Promise<void> {
    const { pod, wal } = this;
    const { world, crashesAtWrites } = pod.site;
    const hasChange = ready.entries.some(({ type }) => type !== ENTRY_TYPE.normal);
    if (!crashesAtWrites || !ready.mustSync || !world.random.oneIn(hasChange ? 8 : 100))
      return wal.write(ready);
    pod.kill("silent");
    pod.startIn(world.between(1, 3000));
    return wal.losePowerIn(ready, world.random);
  }

  /** The entries that a database file would have are in effect from the start. */
  #applyLater({ entries, responses }: Message): void {
    const { storedIndex = 0 } = this.log;
    for (const entry of entries) if (entry.index <= storedIndex) this.#apply(entry);
    this.#queues.applies.add(() => {
      if (this.end !== undefined) return;
      for (const entry of entries) if (entry.index > storedIndex) this.#apply(entry);
      this.#respond(responses);
    });
  }

  #respond(responses: readonly Message[]): void {
    for (const m of responses) {
      if (m.to === this.id) this.node.step(m);
      else this.#send(m);
    }
    this.work();
  }

  #apply(entry: Entry): void {
    const { members, node } = this;
    this.appliedIndex = entry.index;
    if (entry.index === 1) this.#learnOfTakeover();
    if (entry.type === ENTRY_TYPE.confChange) {
      const { changed } = changeMembers(decodeConfChange(entry.data), {
        members,
        isReplayed: false,
        learnersMax: 1,
        toRaft: (change) => node.applyConfChange(change),
      });
      this.lastChangeId = changed.id;
      this.isRemoved ||= members.isRemoved(this.id);
      if (changed.removed !== undefined) this.streams.delete(changed.removed.id);
      this.listed = members.list();
    } else if (entry.data[0] === "p".charCodeAt(0)) {
      const [, id, name] = bytesToText(entry.data).split(" ");
      members.setAttributes(BigInt(id!), { name: name!, clientUrls: ["-"] }, { store: false });
      this.listed = members.list();
    } else if (entry.data[0] === "a".charCodeAt(0)) {
      const [, action, id] = bytesToText(entry.data).split(" ");
      if (action === "on") this.alarms.add(BigInt(id!));
      else this.alarms.delete(BigInt(id!));
    }
    this.pod.site.judge.applies(this, entry);
  }

  /** A real member that joins gets the replaced cluster's id with its first snapshot. */
  #learnOfTakeover(): void {
    const { clusterId, replaced } = this.pod.site.judge;
    if (replaced === undefined || this.log.clusterId !== clusterId) return;
    this.log.replacedId = replaced.clusterId!;
    this.members.remove(this.log.replacedId);
  }

  /** Keeps a stream from the peer open. An open stream does not depend on the peer's name. */
  #tendStream({ id, peerUrls }: ClusterMember): void {
    const { nowMs } = this.pod.site.world;
    const stream = this.streams.get(id);
    if (stream !== undefined) {
      const { writer } = stream;
      if (this.reaches(writer)) stream.heardAt = nowMs;
      const isClosed = writer.end === "closed" || writer.members.isRemoved(this.id);
      const isKnown = isClosed && this.pod.side === writer.pod.side;
      if (!isKnown && nowMs - stream.heardAt < SILENCE_MS) return;
      this.streams.delete(id);
    }
    const writer = this.#dial(this.#routes.get(id) ?? peerUrls[0]!);
    if (writer === undefined) return;
    if (writer.members.isRemoved(this.id)) this.isRemoved = true;
    else if (writer.members.get(this.id) === undefined) writer.#meet(this);
    else if (writer.id === id) {
      this.streams.set(id, { writer, heardAt: nowMs });
      writer.#readers.set(this.id, this);
    }
  }

  reaches(other: Server): boolean {
    return other.end === undefined && other.pod.side === this.pod.side;
  }

  #dial(url: string): Server | undefined {
    const found = this.pod.dial(url)?.server;
    return found?.log.clusterId === this.log.clusterId ? found : undefined;
  }

  #meet({ id, pod }: Server): void {
    if (!this.#strangers.has(id)) this.#strangers.set(id, pod.url);
  }

  /** A message goes into the stream that its receiver reads, or else to the receiver's URL. */
  #send(m: Message): void {
    const reader = this.#readers.get(m.to);
    const isOpen = this.#isRead(m.to);
    const url =
      this.#routes.get(m.to) ?? this.members.get(m.to)?.peerUrls[0] ?? this.#strangers.get(m.to);
    const to = isOpen ? reader : url === undefined ? undefined : this.#dial(url);
    if (to?.id !== m.to) return;
    const { world } = this.pod.site;
    world.after(world.between(1, LATENCY_MS_MAX), () => {
      if (!this.reaches(to) || to.members.isRemoved(this.id)) return;
      if (!isOpen) to.#meet(this);
      to.#heardAt.set(this.id, world.nowMs);
      if (m.type === MESSAGE_TYPE.heartbeatResp) to.#health.heartbeatAnswered(m);
      to.node.step(m);
      to.work();
    });
  }
}

/** No disk stalls here, so a leader hands over only because of its role. */
function newHealthMonitor(server: Server): HealthMonitor {
  const { id: memberId, node, members, pod } = server;
  const { world, judge } = pod.site;
  const electionMs = ELECTION_TICKS * TICK_MS;
  const resign = async (successors: readonly bigint[]): Promise<void> =>
    node.transferLeader(world.pick(successors)!);
  const flags = { isLogSlow: false, isApplyingStuck: false, isStalled: false, isBlocking: false };
  return new HealthMonitor({
    memberId,
    node,
    tickMs: TICK_MS,
    electionMs,
    requestTimeoutMs: requestTimeoutMs(electionMs),
    time: { now: () => world.nowMs },
    diskMonitor: { ...flags, waitMs: 0, refusal: undefined },
    receivesSnapshot: () => false,
    roleOf: (id) => {
      const member = members.get(id);
      return member && pod.getsFile ? roleIn(pod.list, member) : undefined;
    },
    leaderTransfer: { isResigning: false, resign },
    logger: { warn: () => judge.handsOver(server) },
    spawn: () => {},
    wake: () => {},
  });
}
