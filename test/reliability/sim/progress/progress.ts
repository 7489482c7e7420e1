import { requestTimeoutMs } from "../../../../src/consensus/member/index.ts";
import { fail } from "../../../../src/wire/proto/index.ts";
import type { Operation, Request } from "../../../lib/history/index.ts";
import { insist, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { ELECTION_MS } from "../settings/config.ts";
import { Dialer } from "../cluster/dialer.ts";
import { leaseOf } from "../cluster/encode.ts";
import { THROTTLE } from "../cluster/machine-time.ts";
import type { Machine } from "../cluster/machine.ts";
import { isMemoryFull } from "../features/shares.ts";
import { JOINED_MS } from "../roles/plan.ts";
import type { Incident } from "./health.ts";
import { awaitReplica, BEGIN_MS } from "./joining.ts";

/** What one fault may cost a call. With the default timing that is three seconds. */
const FAULT_COSTS_MS = 3 * ELECTION_MS;
/**
 * Between distant members, a fault also costs these round trips: three for the election and its
 * first commit, one to find the leader, and two for each of the three renewals of one call.
 */
const FAULT_ROUND_TRIPS = 10;
/** Only after this time can a member tell a disk or a link that hangs from a slow one. */
const OVERDUE_MS = requestTimeoutMs(ELECTION_MS);
const PAUSE_MS = 150;
/** More split votes than these on the way to one leader are no longer bad luck. */
const SPLIT_VOTES_MAX = 2;
/** Longer than the member's own timeout, so that the member ends each call. */
const TIMEOUT_MS = 12_000;

/** The lease that is renewed through all members, all the time. */
const KEPT = "f0000";
const KEPT_SECONDS = 3;
/** A lease that nobody renews lasts a second, and the leader looks for it twice a second. */
const DROPPED_MS = 1000 + 500;

const OLD_AUTH = fail("authOldRevision").message;

type Called = Operation & { readonly refusal: string | undefined };

/**
 * The invariant of progress: while a majority is healthy, the writes, reads, renewals and expiries
 * of its members finish within a bounded time. The bound is three election timeouts for each fault.
 * Lost entries cost the timeout of a request more.
 * It also checks what a stalled disk must and must not cause.
 */
export class Progress {
  readonly #cluster: Cluster;
  readonly #load: Load;
  /** These incidents give calls more time, but are no reason for a leader to lose its lead. */
  readonly #splitVotes = new Set<Incident>();

  constructor(cluster: Cluster, load: Load) {
    this.#cluster = cluster;
    this.#load = load;
  }

  /** Calls through every member until the load is over, and through a replica once it has served. */
  async run(): Promise<void> {
    const { clock, machines, replica } = this.#cluster;
    let joining = replica;
    const joined =
      replica && awaitReplica(this.#cluster, replica).then(() => (joining = undefined));
    await clock.sleep(BEGIN_MS + (replica === undefined ? 0 : JOINED_MS));
    const grant = { kind: "grant", lease: KEPT, ttlSeconds: KEPT_SECONDS } as const;
    await insist(this.#cluster, "no member grants a lease", async () => {
      const machine = machines.find((one) => !isMemoryFull(one));
      return machine !== undefined && !(await this.#call(machine, grant)).isVoid;
    });
    const repeatAt = (machine: Machine, call: () => Promise<unknown>): Promise<void> =>
      this.#repeat(() => machine !== joining && call());
    const callers = machines.flatMap((machine) => [
      repeatAt(machine, this.#writer(machine)),
      repeatAt(machine, () => this.#call(machine, { kind: "range", key: keyOf(machine) })),
      repeatAt(machine, () => this.#renew(machine)),
      this.#repeat(this.#stallWatcher(machine)),
      this.#repeat(() => this.#allowLateSnapshot(machine)),
    ]);
    // The last calls and leases outlast the load, and an election gives them more time, too.
    let hasEnded = false;
    const isOver = (): boolean => hasEnded;
    const calls = Promise.all([...callers, this.#dropLeases()]).then(() => (hasEnded = true));
    await Promise.all([calls, joined, this.#watchTerm(isOver), this.#watchVotes(isOver)]);
    this.#checkOrder();
  }

  async #repeat(work: () => unknown, isOver = (): boolean => this.#load.isOver): Promise<void> {
    while (!isOver()) {
      await work();
      await this.#cluster.clock.sleep(PAUSE_MS);
    }
  }

  /** A write may fail when its leader is lost. Then the bound holds for the writes that follow. */
  #writer(machine: Machine): () => Promise<void> {
    let count = 0;
    let since: number | undefined;
    const authRevision = (): number | undefined => machine.life?.member?.state.auth.revision;
    return async () => {
      const value = `${machine.name}-${++count}`;
      const authBefore = authRevision();
      const { calledAt, answer, isVoid, refusal } = await this.#call(machine, {
        kind: "put",
        key: keyOf(machine),
        value,
      });
      since ??= calledAt;
      const { health, clock } = this.#cluster;
      if (health.isHealthy(machine.name, since, clock.now)) {
        this.#checkTime(machine, "a write and its repetitions", since);
      }
      // A member whose memory is full only has to refuse in time.
      if (answer !== undefined || (isVoid && isMemoryFull(machine))) since = undefined;
      if (refusal !== OLD_AUTH) return;
      // As in etcd, a write is refused when it is applied after a change of users that overtook it.
      if (authRevision() !== authBefore) since = undefined;
      else if (health.isHealthy(machine.name, calledAt, clock.now)) {
        this.#cluster.violate(`${machine.name} refused a write, but no user changed: ${refusal}`);
      }
    };
  }

  async #renew(machine: Machine): Promise<void> {
    const { answer } = await this.#call(machine, { kind: "renew", lease: KEPT });
    // After the end of the load nobody renews the lease.
    if (answer?.ttlSeconds !== 0 || this.#load.isOver) return;
    this.#cluster.violate("a lease that was renewed all along ended");
  }

  async #call(machine: Machine, request: Request): Promise<Called> {
    const { name } = machine;
    const { health, clock } = this.#cluster;
    const dialer = new Dialer(`p-${name}`, this.#cluster);
    const { operation, refusal } = await perform(this.#load, dialer, name, request, TIMEOUT_MS);
    const { calledAt } = operation;
    const incidents = health.during(calledAt, clock.now);
    const isDiskHung = incidents.every(hangsInThreads);
    // A renewal needs no disk.
    const mustRenew = request.kind === "renew" && (isDiskHung || incidents.every(isSlowLogOrMove));
    const isHealthy = mustRenew || health.isHealthy(name, calledAt, clock.now);
    if (isHealthy) this.#checkTime(machine, `a ${request.kind}`, calledAt);
    else if (isDiskHung) {
      // Once its disk is overdue, a member must refuse its calls within the bound.
      const overdueAt = Math.max(...incidents.map(({ from }) => from)) + OVERDUE_MS;
      this.#checkTime(machine, `a ${request.kind}`, Math.max(calledAt, overdueAt));
    }
    const mayFail = request.kind === "put" || request.kind === "grant";
    if (refusal !== undefined && !mayFail && isHealthy) {
      this.#cluster.violate(`a ${request.kind} through ${name} failed: ${refusal.message}`);
    }
    return { ...operation, refusal: refusal?.message };
  }

  #checkTime({ name }: Machine, what: string, since: number): void {
    const { health, clock } = this.#cluster;
    const boundMs = Math.max(
      FAULT_COSTS_MS,
      costMs(health.during(since, clock.now), this.#cluster),
    );
    const ms = Math.round(clock.now - since);
    if (ms > boundMs) this.#cluster.violate(`${what} through ${name} took ${ms} ms`);
  }

  /** A stalled member does not become the leader, and takes no entries that it cannot apply. */
  #stallWatcher(machine: Machine): () => void {
    let before: { leads: boolean; entries: number; isBlocking: boolean } | undefined;
    return () => {
      const member = machine.life?.member;
      const was = before;
      before = undefined;
      if (member?.disk.refusal === undefined) return;
      const { softState, lastIndex } = member.raftStatus();
      const now = {
        leads: softState.role === "leader",
        // A snapshot that was on its way raises the last index, but adds no entry.
        entries: lastIndex - member.raftLog.firstIndex + 1,
        isBlocking: member.disk.isBlocking,
      };
      before = now;
      if (was === undefined) return;
      if (now.leads && !was.leads) this.#cluster.violate(`${machine.name} took the lead, stalled`);
      if (was.isBlocking && now.isBlocking && now.entries > was.entries) {
        this.#cluster.violate(`the log of ${machine.name} grows while its disk hangs`);
      }
    };
  }

  /** A machine that needs a snapshot after its fault cannot recover while the leader's disk hangs. */
  #allowLateSnapshot({ name, life }: Machine): void {
    const { health, clock, leader } = this.#cluster;
    const [member, log] = [life?.member, leader?.life?.member?.raftLog];
    if (member === undefined || log === undefined) return;
    if (member.raftStatus().lastIndex + 1 >= log.firstIndex) return;
    const incidents = health.during(clock.now, clock.now);
    const hangsAtLeader = ({ fault, machine, until }: Incident): boolean =>
      fault.kind === "hungDisk" && machine === leader?.name && until > clock.now;
    if (!incidents.some(hangsAtLeader)) return;
    for (const own of incidents)
      if (own.machine === name) own.until = Math.max(own.until, clock.now);
  }

  /** Grants leases that nobody renews, one after the other, and waits for the end of each. */
  #dropLeases(): Promise<void> {
    const { machines, health, clock } = this.#cluster;
    let count = 0;
    return this.#repeat(async () => {
      const machine = machines.find(({ name }) => health.isHealthy(name, clock.now, clock.now));
      if (machine === undefined) return;
      const lease = (0xe0000 + ++count).toString(16);
      const { answer } = await this.#call(machine, { kind: "grant", lease, ttlSeconds: 1 });
      if (answer !== undefined) await this.#awaitExpiry(machine, lease);
    });
  }

  /** Each fault may bring a new leader, which gives the lease its whole time again. */
  async #awaitExpiry(machine: Machine, lease: string): Promise<void> {
    const { health, clock } = this.#cluster;
    const since = clock.now;
    while (machine.host?.member?.state.lessor.get(leaseOf(lease)) !== undefined) {
      if (!health.isHealthy(machine.name, since, clock.now)) return;
      const faults = health.during(since, clock.now);
      const boundMs =
        DROPPED_MS + ELECTION_MS + costMs(faults, this.#cluster) + faults.length * DROPPED_MS;
      if (clock.now - since > boundMs) {
        return this.#cluster.violate(`a lease of 1 s is still there after ${boundMs} ms`);
      }
      await clock.sleep(PAUSE_MS);
    }
  }

  /**
   * There is no election without a fault of a voter, with a slow log, and while all disks are
   * equally slow. Only a member with the role "follower" may give its lead away.
   */
  #watchTerm(isOver: () => boolean): Promise<void> {
    const { health, clock, replica, follower } = this.#cluster;
    let leader: Machine | undefined;
    let term: number | undefined;
    return this.#repeat(() => {
      const [former, before] = [leader, term];
      leader = this.#cluster.leader;
      term = leader?.life?.member?.raftStatus().term;
      const incidents = health
        .during(clock.now - PAUSE_MS, clock.now)
        .filter((incident) => !this.#splitVotes.has(incident));
      if (before === undefined || term === before) return;
      if (former === follower) return void this.#allowElection(former);
      const isOfVoter = ({ machine }: Incident): boolean => !replica || machine !== replica.name;
      // When the disks become fast again, the leader's may be the last that is slow.
      const isReason = ({ fault, until }: Incident): boolean =>
        fault.kind === "slowDisks" ? until < clock.now : fault.kind !== "slowLog";
      if (this.#load.isOver || incidents.filter(isOfVoter).some(isReason)) return;
      this.#cluster.violate(`the leader of term ${before} lost its lead without need`);
    }, isOver);
  }

  /**
   * Members campaign one after the other, but their ticks are not aligned, and raft's own timeout
   * is random. So votes can still split, which counts as a further fault.
   */
  async #watchVotes(isOver: () => boolean): Promise<void> {
    const { machines } = this.#cluster;
    let splitTerm = 0;
    let splits = 0;
    await this.#repeat(() => {
      const terms = machines.flatMap(({ life }) => {
        const status = life?.member?.raftStatus();
        return status?.softState.role === "candidate" ? [status.term] : [];
      });
      const shared = terms.find((term, i) => term > splitTerm && terms.indexOf(term) < i);
      if ((this.#cluster.leader?.life?.member?.raftStatus().term ?? 0) >= splitTerm) splits = 0;
      if (shared === undefined) return;
      splitTerm = shared;
      if (++splits <= SPLIT_VOTES_MAX) this.#splitVotes.add(this.#allowElection(undefined));
    }, isOver);
  }

  /** Gives calls the time of one more fault, as a move of the lead does. */
  #allowElection(cause: Machine | undefined): Incident {
    const { health, clock } = this.#cluster;
    const fault = { kind: "move", who: "leader", at: clock.now, ms: 0 } as const;
    const incident = { fault, machine: cause?.name, from: fault.at, until: fault.at };
    health.add(incident);
    return incident;
  }

  /** A write that a member has given up must not overwrite what its client wrote afterwards. */
  #checkOrder(): void {
    const latest = new Map<string, number>();
    const changes = this.#cluster.agreement.watched.messages.flatMap((told) => told.changes);
    for (const { key, pair } of changes) {
      if (!key.startsWith(PREFIX) || pair === undefined) continue;
      const count = Number(pair.value.split("-")[1]);
      const later = latest.get(key) ?? 0;
      if (count < later) this.#cluster.violate(`write ${count} of ${key} overwrote write ${later}`);
      latest.set(key, count);
    }
  }
}

function costMs(incidents: readonly Incident[], { plan, network }: Cluster): number {
  const late = incidents.filter(({ fault }) => fault.kind === "lostEntries");
  // A leader counts this timeout in ticks, and has none while its machine stands still.
  const runningShare = plan.hasSlowProcessor ? 1 - THROTTLE.pauseMsMax / 2 / THROTTLE.periodMs : 1;
  const faultMs = FAULT_COSTS_MS + FAULT_ROUND_TRIPS * network.longestRoundTripMs;
  return incidents.length * faultMs + (late.length * OVERDUE_MS) / runningShare;
}

const PREFIX = "p/";
const keyOf = ({ name }: Machine): string => PREFIX + name;

/** A read of the page file that hangs stops the whole process, as a pause does. */
const hangsInThreads = ({ fault }: Incident): boolean =>
  fault.kind === "hungDisk" && fault.of !== "reads";

const isSlowLogOrMove = ({ fault }: Incident): boolean =>
  fault.kind === "slowLog" || fault.kind === "move";
