import type { Member } from "../../../../src/consensus/member/index.ts";
import type { RaftLog } from "../../../../src/consensus/raft/log.ts";
import {
  api,
  decodeMessage,
  ENTRY_TYPE,
  type Entry,
  MESSAGE_TYPE,
  type Message,
  messageName,
  requestIn,
} from "../../../../src/wire/proto/index.ts";
import type { Agreement } from "../cluster/agreement.ts";
import type { Disk } from "../disk.ts";
import { observeDisk } from "./disk-claims.ts";
import { Facts } from "./facts.ts";
import type { OfLease } from "./lease-rules.ts";
import { type LeaseFacts, Leases } from "./leases.ts";
import type { Actor } from "./raft-rules.ts";
import type { Check } from "./rule.ts";
import type { StoredLog } from "./stored-log.ts";
import { ANSWERS, MESSAGES, OF_OWN_DISK, STEPS } from "./table.ts";

const ROWS = new Map(
  Object.entries(MESSAGES).map(([kind, rules]) => [
    MESSAGE_TYPE[kind as keyof typeof MESSAGES] as number,
    rules,
  ]),
);

/** The answers to these have the id and the TTL of a lease in the same fields. */
const TELLS_TTL = /\/(LeaseGrant|LeaseKeepAlive)$/;

export interface ClaimsOptions {
  readonly agreement: Pick<Agreement, "entries" | "revision">;
  /** The highest rate of any machine's clock. */
  readonly fastest: number;
  readonly say: (violation: string) => void;
  /** Whether disks may have gone back. Then only `OF_OWN_DISK` still holds. */
  readonly mayDisagree: () => boolean;
}

/** Where a member runs. `present` is the simulated time there, see `MachineClock`. */
export interface Site {
  readonly name: string;
  readonly clock: { readonly present: number };
}

interface Observed extends Actor {
  readonly site: Site;
  readonly check: Check;
  /** The serial at which the latest of its finished linearizable reads began. */
  readSerial: number;
}

/** Shows each message, step, answer and write of a cluster to its rules in `table.ts`. */
export class Claims {
  readonly #options: ClaimsOptions;
  readonly #facts = new Facts();
  readonly #leases: Leases;
  /** By the name of the machine. */
  readonly #syncedLogs = new Map<string, StoredLog>();
  readonly #observed = new WeakMap<Member, Observed>();
  #appliedIndex = 0;

  constructor(options: ClaimsOptions) {
    this.#options = options;
    this.#leases = new Leases(options.fastest);
  }

  /** To be called before a process starts on a disk. */
  boots(name: string, disk: Disk): void {
    this.#syncedLogs.set(name, observeDisk(disk, this.#checkOf(name)).synced);
  }

  /** To be called when that process has opened its member, before the member applies an entry. */
  observe(site: Site, member: Member): void {
    const facts = this.#facts;
    const synced = this.#syncedLogs.get(site.name)!;
    const one = { facts, member, synced, site, check: this.#checkOf(site.name), readSerial: 0 };
    this.#observed.set(member, one);
    facts.logs.set(member.ids.memberId, synced);
    one.check(STEPS.start, one, () => `starts in term ${member.raftStatus().term}`);
    this.#commits(one, member.committedIndex);
    this.#observeChanges(one);
    this.#observeCommits(one);
    this.#observeEntries(one);
    this.#observeReads(one);
  }

  sent(member: Member, m: Message): void {
    const one = this.#observed.get(member)!;
    // A leader begins with appends, and may be deposed before they leave.
    if (m.type === MESSAGE_TYPE.app) this.#leads(one, m.term);
    const what = (): string =>
      `sends ${messageName(m.type)} of term ${m.term} at ${m.logTerm}/${m.index}`;
    one.check(ROWS.get(m.type)!, { ...one, m }, what);
    this.#facts.sent(m);
  }

  /** To be called when a client's request arrives. The result takes each message that answers it. */
  asked(member: Member, path: string, request: Uint8Array): (response: Uint8Array) => void {
    const { agreement } = this.#options;
    const one = this.#observed.get(member)!;
    const { serial } = this.#facts.now();
    const { lastIndex } = agreement.entries;
    const entries = (): readonly Entry[] => agreement.entries.after(lastIndex);
    const asked = { request, askedAt: one.site.clock.present, entries, leases: this.#leases };
    return (response) => {
      const known = { hasRead: one.readSerial > serial, revision: agreement.revision };
      one.check(ANSWERS[path]!, { ...asked, ...known, response }, () => `answers ${path}`);
      if (TELLS_TTL.test(path)) this.#tellsTtl(one, asked.askedAt, response);
    };
  }

  #checkOf(name: string): Check {
    return (rules, event, what) => {
      const { say, mayDisagree } = this.#options;
      for (const rule of rules) {
        if (mayDisagree() && !OF_OWN_DISK.has(rule)) continue;
        if (!rule.holds(event)) say(`${name} ${what()}, but ${rule.says}`);
      }
    };
  }

  #leads(one: Observed, term: number): void {
    if (this.#facts.term(term).leader === one.member) return;
    one.check(STEPS.lead, { ...one, term }, () => `leads term ${term}`);
    this.#facts.leads(one.member, term);
  }

  #observeChanges(one: Observed): void {
    const log = one.member.raftLog as RaftLog;
    const append = log.append.bind(log);
    log.append = (entries) => {
      append(entries);
      if (one.member.raftStatus().softState.role !== "leader") return;
      for (const entry of entries.filter(({ type }) => type !== ENTRY_TYPE.normal)) {
        one.check(STEPS.change, { ...one, entry }, () => `appends entry ${entry.index}`);
      }
    };
  }

  #observeCommits(one: Observed): void {
    const log = one.member.raftLog as RaftLog;
    const commitTo = log.commitTo.bind(log);
    log.commitTo = (index) => {
      if (index > log.committed) this.#commits(one, index);
      commitTo(index);
    };
  }

  #commits(one: Observed, index: number): void {
    const { member, check } = one;
    const { term, softState } = member.raftStatus();
    const entry = { index, term: member.raftLog.term(index)! };
    const leads = softState.role === "leader";
    if (leads) this.#leads(one, term);
    const what = (): string => `commits entry ${entry.term}/${index}`;
    check(leads ? STEPS.commit : STEPS.learnCommit, { ...one, entry }, what);
    this.#facts.commits(member, index);
    if (leads) this.#facts.term(term).committed = index;
  }

  #observeEntries(one: Observed): void {
    const { state } = one.member;
    const apply = state.apply.bind(state);
    const applyConfChange = state.applyConfChange.bind(state);
    state.apply = (entry, waiting) => {
      this.#applies(one, entry);
      return apply(entry, waiting);
    };
    state.applyConfChange = (entry, toRaft) => {
      this.#applies(one, entry);
      return applyConfChange(entry, (change) => {
        this.#facts.reconfigured = this.#facts.now().serial;
        return toRaft(change);
      });
    };
  }

  #applies(one: Observed, entry: Entry): void {
    const what = (): string => `applies entry ${entry.term}/${entry.index}`;
    one.check(STEPS.apply, { ...one, entry }, what);
    this.#checkRemembered(one, entry.index);
    const { present } = one.site.clock;
    if (entry.index <= this.#appliedIndex) {
      const changed = this.#leases.applyAgain(entry.index, present);
      for (const lease of changed) this.#checkLease(one, lease, what);
      return;
    }
    this.#appliedIndex = entry.index;
    const request = entry.type === ENTRY_TYPE.normal ? requestIn(entry.data) : undefined;
    const leases = [...this.#leases.alive];
    if (request !== undefined) this.#leases.apply(entry.index, request, present);
    for (const lease of leases) this.#checkLease(one, lease, what);
  }

  #observeReads(one: Observed): void {
    const { member, check } = one;
    const begin = (): (() => void) => {
      const begun = this.#facts.now();
      return () => {
        check(STEPS.read, { ...one, begun }, () => `reads at entry ${member.state.appliedIndex}`);
        one.readSerial = Math.max(one.readSerial, begun.serial);
      };
    };
    const linearizable = member.linearizable.bind(member);
    const caughtUp = member.caughtUp.bind(member);
    member.linearizable = (waiter) => {
      const end = begin();
      const ready = (): void => {
        end();
        waiter.ready();
      };
      linearizable({ ready, fail: (failure) => waiter.fail(failure) });
    };
    member.caughtUp = async () => {
      const end = begin();
      const failure = await caughtUp();
      if (failure === undefined) end();
      return failure;
    };
  }

  #tellsTtl(one: Observed, askedAt: number, response: Uint8Array): void {
    const { ID, TTL } = decodeMessage(api.LeaseKeepAliveResponse, response);
    const lease = this.#leases.get(ID);
    if (lease === undefined || TTL <= 0) return;
    this.#leases.promise(lease, askedAt, TTL);
    lease.promisedIndex = this.#appliedIndex;
    this.#checkLease(one, lease, () => `answers with a TTL of ${TTL} s`);
  }

  #checkLease({ check, site }: Observed, lease: LeaseFacts, what: () => string): void {
    const event = {
      leases: this.#leases,
      lease,
      now: site.clock.present,
      left: this.#left(lease),
    };
    check(STEPS.keepLease, event, () => `${what()} (lease ${lease.id.toString(16)})`);
  }

  #checkRemembered({ member, check, site }: Observed, nextIndex: number): void {
    const leases = this.#leases;
    for (const lease of leases.alive) {
      const seconds = member.state.lessor.get(lease.id)?.remainingSeconds ?? 0;
      if (seconds === 0 || nextIndex <= lease.promisedIndex) continue;
      const event = { leases, lease, now: site.clock.present, checkpointMs: seconds * 1000 };
      check(
        STEPS.rememberLease,
        event,
        () => `has ${seconds} s for lease ${lease.id.toString(16)}`,
      );
    }
  }

  #left({ id }: LeaseFacts): OfLease["left"] {
    const { leader } = this.#facts.term(this.#facts.ledTerm);
    const lease = leader?.state.lessor.get(id);
    if (leader === undefined || lease === undefined) return undefined;
    const ms = lease.expiresAt - leader.state.lessor.clock.at(leader.now());
    return { ms, at: this.#observed.get(leader)!.site.clock.present };
  }
}
