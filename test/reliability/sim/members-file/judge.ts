/** The invariants that hold at each step. The judge sees the truth, and uses none of the decisions. */
import { equalBytes } from "../../../../src/common/base/index.ts";
import type { Entry } from "../../../../src/consensus/raft/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/index.ts";
import { type Change, type ClusterMember, idToHex } from "../../../../src/state/cluster/index.ts";
import type { MemberList } from "../../../../src/state/member-list/index.ts";
import { Violation, type World } from "../backup/world.ts";
import type { Pod } from "./pod.ts";
import type { Log } from "./log.ts";
import type { Server } from "./server.ts";

/** The run has met a combination of faults that `main.ts` lists as inherent. */
export class Inherent extends Error {}

export const ALL_WERE_EMPTY = "all listed processes were empty";

const HAND_OVER_MS_MIN = 60_000;

interface Founding {
  readonly ids: readonly bigint[];
  /** Whether each voter's line led to an empty process of its name that had no witness. */
  readonly wasUnaware: boolean;
}

/** What a cluster has applied, and its members after that. */
interface History {
  readonly clusterId: bigint | undefined;
  readonly entries: Entry[];
  members: readonly ClusterMember[];
}

export class Judge {
  /** The cluster that has had a leader. */
  clusterId: bigint | undefined;
  /** Its applied entries, each of which may have been acknowledged to a client. */
  entries: Entry[] = [];
  /** Its members after these entries. */
  members: readonly ClusterMember[] = [];
  /** The cluster before a takeover. Its members may go on, under the same invariants. */
  replaced: History | undefined;
  /** Set once a disk was lost, or a list has changed before all founders had started. */
  mayLoseQuorum = false;
  readonly #foundings = new Map<bigint, Founding>();
  /** The names that a list of the operator has left out, or that two processes have had. */
  readonly doubted = new Set<string>();
  /** The names that a list of the operator has had as a replica, and as a voter. */
  readonly #replicas = new Set<string>();
  readonly #voters = new Set<string>();
  readonly #handedOverAtMs = new Map<Server, number>();
  readonly #world: World;
  readonly #pods: () => readonly Pod[];
  readonly #logs = new Map<bigint, Log>();
  /** The names of the processes that have promised with an id, and had no witness. */
  readonly #promisers = new Map<bigint, string>();
  /** The members that each one could have reached at some time since its round began. */
  readonly #reached = new Map<Server, Set<bigint>>();
  #hasReplacedLed = false;
  #lastId = 0n;

  constructor(world: World, pods: () => readonly Pod[]) {
    [this.#world, this.#pods] = [world, pods];
  }

  /** Ids are short for the log, in random order, and never drawn twice. */
  drawId(): bigint {
    return BigInt(this.#world.between(1, 15) << 12) + ++this.#lastId;
  }

  noteRoles(list: MemberList): void {
    for (const { name, role } of list)
      (role === "replica" ? this.#replicas : this.#voters).add(name);
  }

  /** Whether this member has its data on a pod that the operator has never listed as a voter. */
  #isReplica(id: bigint): boolean {
    return this.#pods().some(
      ({ name, disk }) =>
        disk.log?.memberId === id && this.#replicas.has(name) && !this.#voters.has(name),
    );
  }

  /** Only a follower gives a sound lead away, and seldom, whatever the files of the others say. */
  handsOver(leader: Server): void {
    const { pod } = leader;
    const { nowMs } = this.#world;
    pod.note("hands over");
    if (
      !pod.list.some(
        ({ name, url, role }) => (name === pod.name || url === pod.url) && role === "follower",
      )
    )
      throw new Violation(`${pod.name} hands over, and is no follower`);
    if (nowMs - (this.#handedOverAtMs.get(leader) ?? -Infinity) < HAND_OVER_MS_MIN)
      throw new Violation(`${pod.name} hands over twice within a minute`);
    this.#handedOverAtMs.set(leader, nowMs);
  }

  noteListChange(): void {
    const founders = this.#foundings.get(this.clusterId ?? 0n)?.ids ?? [];
    if (this.clusterId === undefined || founders.some((id) => !this.#logs.has(id)))
      this.mayLoseQuorum = true;
  }

  promises({ name }: Pod, { id, hasWitness }: { id: bigint; hasWitness: boolean }): void {
    if (!hasWitness) this.#promisers.set(id, name);
  }

  founds({ ids: { clusterId }, members }: Bootstrap, list: MemberList): void {
    const ids = members.map(({ id }) => id);
    const names = new Set(ids.map((id) => this.#promisers.get(id)));
    const wasUnaware = list.every(({ name, role }) => role === "replica" || names.has(name));
    if (!this.#foundings.has(clusterId)) this.#foundings.set(clusterId, { ids, wasUnaware });
  }

  /** From now on, the cluster of this log is the one that has to become the list. */
  takesOver(log: Log): void {
    const { clusterId, entries, members } = this;
    this.replaced = { clusterId, entries, members };
    [this.clusterId, this.entries, this.members] = [log.clusterId, [], log.roster!.members];
    log.isStray = false;
  }

  isReplaced(clusterId: bigint | undefined): boolean {
    return this.replaced !== undefined && clusterId === this.replaced.clusterId;
  }

  #historyFor(clusterId: bigint): History {
    return this.isReplaced(clusterId) ? this.replaced! : this;
  }

  /** Never two clusters. One that never gets a leader has never served, and does not count. */
  leads({ log: { clusterId, isStray }, pod }: Server): void {
    pod.note("leads");
    this.#hasReplacedLed ||= this.isReplaced(clusterId);
    if (isStray || this.isReplaced(clusterId)) return;
    this.clusterId ??= clusterId;
    if (clusterId === this.clusterId) return;
    if (this.lookedLikeFirstStart(clusterId)) throw new Inherent(ALL_WERE_EMPTY);
    throw new Violation(`${pod.name} leads a second cluster`);
  }

  /** Whether this is a second cluster, whose founders could not know of the first. */
  lookedLikeFirstStart(clusterId: bigint): boolean {
    if (this.clusterId === undefined || clusterId === this.clusterId) return false;
    // A takeover continues the cluster that it replaces, and has no founding of its own.
    const firstId = this.replaced?.clusterId ?? this.clusterId;
    const [first, second] = [firstId, clusterId].map((id) => this.#foundings.get(id));
    const sharesFounder = first?.ids.some((id) => second?.ids.includes(id));
    // A cluster that began without the file has no founding, and may be the later one to lead.
    return (second ?? first)?.wasUnaware === true && !sharesFounder;
  }

  /** No id runs in a cluster without the log in which it has voted there. */
  starts({ id, log, pod }: Server): void {
    pod.note(`runs as ${idToHex(id)} of cluster ${idToHex(log.clusterId).slice(0, 4)}`);
    if (log.isStray) return;
    const earlier = this.#logs.get(id) ?? log;
    if (earlier !== log && earlier.clusterId === log.clusterId)
      throw new Violation(`${pod.name} runs as ${idToHex(id)}, which has had another log`);
    this.#logs.set(id, earlier);
    this.noteContacts();
  }

  becomesReady({ id, pod, members }: Server): void {
    pod.note("is ready");
    if (members.get(id)?.isLearner !== false && !this.#replicas.has(pod.name))
      throw new Violation(`${pod.name} is ready without a vote`);
  }

  /** Nothing that was acknowledged is lost or changed. */
  applies({ log, pod, members }: Server, entry: Entry): void {
    const history = this.#historyFor(log.clusterId);
    if (log.isStray || log.clusterId !== history.clusterId) return;
    const known = history.entries[entry.index];
    if (entry.index >= history.entries.length) history.members = members.allKnown();
    if (
      known === undefined &&
      history.members.some((one) => !one.isLearner && this.#isReplica(one.id))
    )
      throw new Violation(`a replica has a vote after entry ${entry.index}`);
    if (known === undefined) history.entries[entry.index] = entry;
    else if (known.term !== entry.term || !equalBytes(known.data, entry.data))
      throw new Violation(`${pod.name} applies another entry ${entry.index}`);
  }

  /** Data is put aside only if the cluster has removed its member. A run is shorter than a day. */
  putsAside(pod: Pod, { isRepair }: { readonly isRepair: boolean }): void {
    const { memberId, clusterId } = pod.disk.log!;
    const history = this.#historyFor(clusterId);
    pod.note("puts its data aside");
    if (isRepair && pod.isDiskFull) throw new Violation(`${pod.name} repairs on a full disk`);
    if (isRepair && pod.repairedAtMs !== undefined)
      throw new Violation(`${pod.name} repairs itself twice without a person`);
    // Nobody can tell that damaged data without ids is of another cluster. And a damaged member
    // that the cluster knows by neither its name nor its URL is removed later, as an unlisted one.
    const lacksIds = isRepair && pod.disk.damage?.ids === undefined;
    const isForeign = clusterId !== history.clusterId && !lacksIds;
    const isItsMember = ({ id, name, peerUrls }: ClusterMember): boolean =>
      id === memberId && (!isRepair || name === pod.name || peerUrls.includes(pod.url));
    // Without ids, a member joins whichever cluster lists it, also the one before a takeover.
    const serving = this.#hasReplacedLed ? [this, this.replaced!] : [this];
    const candidates = lacksIds ? serving : [history];
    const isMember = candidates.every(({ members }) => members.some(isItsMember));
    if (this.clusterId === undefined || isForeign || isMember)
      throw new Violation(`${pod.name} puts the data of a member aside`);
  }

  beginsRound(server: Server): void {
    this.#reached.set(server, new Set());
    this.#noteContactsOf(server);
  }

  /** Call this whenever members can reach each other that could not before. */
  noteContacts(): void {
    for (const { server } of this.#pods()) if (server !== undefined) this.#noteContactsOf(server);
  }

  #noteContactsOf(one: Server): void {
    for (const { server } of this.#pods())
      if (server !== undefined && one.reaches(server)) this.#reached.get(one)?.add(server.id);
  }

  /** No step costs the quorum, as far as the leader could know during its round. */
  proposes(leader: Server, change: Change): void {
    const { kind, id } = change;
    const before = leader.listed.filter(({ isLearner }) => !isLearner).map((one) => one.id);
    if (kind === "remove" && before.includes(id)) this.#checkRemoval(leader, id);
    // A lone voter is the majority that confirms its own half-written file.
    const isMisled = before.length === 1 && leader.pod.list !== leader.pod.site.list;
    if (kind === "remove" && this.#isReplica(id) && !isMisled) this.#checkRemoval(leader, id);
    if (kind === "update") return;
    if (kind === "promote" && leader.members.get(id)?.clientUrls.length === 0)
      throw new Violation(`${idToHex(id)} is promoted before it has served clients`);
    const after = kind === "remove" ? before.filter((one) => one !== id) : [...before];
    if (kind === "promote" || (change.kind === "add" && !change.member.isLearner)) after.push(id);
    const up = after.filter((one) => this.#reached.get(leader)!.has(one));
    if (2 * up.length <= after.length)
      throw new Violation(`to ${kind} ${idToHex(id)} leaves ${up.length} of ${after.length} up`);
  }

  /** A voter or a replica that has its data is removed only for a reason. */
  #checkRemoval(leader: Server, id: bigint): void {
    const pod = this.#pods().find(({ disk }) => disk.log?.memberId === id);
    if (pod === undefined) return;
    const canRepair = !pod.isDiskFull && pod.repairedAtMs === undefined;
    if (pod.disk.damage !== undefined && canRepair) return;
    if (!this.doubted.has(pod.name)) throw new Violation(`${pod.name} is removed without a reason`);
    if (leader.streams.has(id) && leader.pod.list.some(({ name }) => name === pod.name))
      throw new Violation(`${pod.name} is removed while it is listed and connected`);
  }
}
