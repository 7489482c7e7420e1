import {
  bytesToKey,
  copyBytes,
  keyToBytes,
  retry,
  type Slices,
  textToBytes,
} from "../../../common/base/index.ts";
import {
  isPolicyKey,
  nameProblem,
  POLICY_LIMITS,
  POLICY_PREFIX,
  type Policy,
  policyNameOf,
  type Rule,
  readStoredPolicy,
} from "../../../wire/policy/index.ts";
import { prefixRange } from "../../../wire/proto/index.ts";
import { type ChangeList, decodeKeyValue, type Store } from "../../../storage/mvcc/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import { Meter } from "./meter.ts";
import { PrefixIndex } from "./prefix-index.ts";

/**
 * A revision with more changes than this, or with more changes of policies than one, would hold up
 * the event loop. The policies and their prefixes are then read again in slices.
 */
const CHANGES_MAX = 2048;

const POLICY_RANGE = prefixRange(textToBytes(POLICY_PREFIX));

/** A key under `quord-policies/`. */
export interface StoredPolicy {
  readonly key: Uint8Array;
  readonly name: string;
  readonly modRevision: number;
  /** What this member does not understand of it. */
  readonly problems: string[];
  /** Undefined if nothing of it is enforced. */
  readonly enforced: EnforcedPolicy | undefined;
}

export interface EnforcedPolicy {
  readonly name: string;
  readonly policy: Policy;
  readonly prefix: Uint8Array;
  /** These two outlive a change of the policy that keeps its prefix. */
  readonly meter: Meter;
  /** Requests that have broken each rule, by the mode that the policy had then. */
  readonly violations: Record<Policy["mode"], Partial<Record<Rule, number>>>;
}

/** The policies in this member's store, and what their prefixes hold. */
export class PolicySet {
  /** Called when a prefix has been counted. */
  onCounted: (meter: Meter) => void = () => {};
  /** Called when a policy with a schema has been read. */
  onSchema: (enforced: EnforcedPolicy) => void = () => {};
  /** Grows with each policy that is added, changed or deleted. */
  version = 0;
  readonly #member: Member;
  readonly #store: Store;
  /** By `bytesToKey` of the key. */
  readonly #stored = new Map<string, StoredPolicy>();
  /** These two are made when they are needed, so that reading many policies makes them once. */
  #index: PrefixIndex<EnforcedPolicy> | undefined;
  #auditing: readonly StoredPolicy[] | undefined;
  /** Set while changes of policies after this revision may be unknown. */
  #readUpTo: number | undefined = 0;
  #needsRead = true;
  #reading: Promise<void> | undefined;
  #isCounting = false;

  constructor(member: Member) {
    this.#member = member;
    this.#store = member.state.store;
  }

  get size(): number {
    return this.#stored.size;
  }

  /** A revision up to which all changes of policies are known. */
  get revision(): number {
    return this.#readUpTo ?? this.#store.currentRevision;
  }

  /** Ascending by name. */
  list(): StoredPolicy[] {
    return [...this.#stored.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** The policies with `audit`, ascending by name. */
  get auditing(): readonly StoredPolicy[] {
    this.#auditing ??= this.list().filter(({ enforced }) => enforced?.policy.audit !== undefined);
    return this.#auditing;
  }

  get(key: Uint8Array): StoredPolicy | undefined {
    return this.#stored.get(bytesToKey(key));
  }

  /** The policies of a key, shortest prefix first. */
  covering(key: Uint8Array): readonly EnforcedPolicy[] {
    return this.#prefixes().covering(key);
  }

  /** The policies that cover at least one key of a request's range. */
  overlapping(key: Uint8Array, rangeEnd: Uint8Array): readonly EnforcedPolicy[] {
    return this.#prefixes().overlapping(key, rangeEnd);
  }

  /** Takes in the changes of a revision. */
  wrote(changes: ChangeList): void {
    if (changes.length > CHANGES_MAX) return this.missed(changes.revision - 1);
    let policyChanges = 0;
    for (let i = 0; i < changes.length; i++) {
      const key = changes.key(i);
      if (this.size > 0) for (const { meter } of this.covering(key)) meter.add(changes, i);
      if (!isPolicyKey(key)) continue;
      if (++policyChanges > 1) return this.missed(changes.revision - 1);
      this.#set(key, changes.isDelete(i) ? undefined : changes.keyValue(i));
    }
    if (policyChanges > 0) this.countStale();
  }

  /** Call when the changes after `revision` have not gone through `wrote`, as with a snapshot. */
  missed(revision: number): void {
    this.#readUpTo ??= revision;
    this.#needsRead = true;
    for (const { enforced } of this.#stored.values()) enforced?.meter.invalidate();
    this.#member.spawn(this.read());
  }

  /** Resolves when the stored policies are enforced. Their prefixes are counted afterwards. */
  read(): Promise<void> {
    return (this.#reading ??= this.#member.nextTurn().then(async () => {
      while (this.#needsRead) await this.#member.promptSlicer.run(this.#readAll());
      this.#reading = this.#readUpTo = undefined;
      this.countStale();
    }));
  }

  /** Counts the prefixes whose figures a compaction or a missed change has outdated. */
  countStale(): void {
    if (this.#isCounting || this.#nextToCount() === undefined) return;
    this.#isCounting = true;
    this.#member.spawn(this.#countInTurns());
  }

  /** Takes one slice in every turn, and queues behind no other work: writes may wait for it. */
  async #countInTurns(): Promise<void> {
    await this.#member.nextTurn();
    for (const miss of this.#countAll()) await this.#member.slicer.giveWay(miss);
  }

  #prefixes(): PrefixIndex<EnforcedPolicy> {
    this.#index ??= new PrefixIndex(
      [...this.#stored.values()].flatMap((one) => one.enforced ?? []),
    );
    return this.#index;
  }

  #nextToCount(): Meter | undefined {
    for (const { enforced } of this.#stored.values()) {
      if (enforced?.meter.needsCount) return enforced.meter;
    }
    return undefined;
  }

  /** Works in rounds, so that frequent compactions leave no prefix without its count. */
  *#countAll(): Slices<void> {
    while (this.#nextToCount() !== undefined) {
      for (const { enforced } of this.#stored.values()) {
        if (!enforced?.meter.needsCount) continue;
        yield* enforced.meter.count();
        this.onCounted(enforced.meter);
        yield;
      }
    }
    this.#isCounting = false;
  }

  /** Each key is read as it is at that moment, so no change through `wrote` is undone. */
  *#readAll(): Slices<void> {
    this.#needsRead = false;
    const keys = [...this.#stored.keys()].map(keyToBytes);
    const most = keys.length + POLICY_LIMITS.policies;
    yield* this.#store.visitKeys(POLICY_RANGE.key, POLICY_RANGE.rangeEnd, (found) => {
      if (found.modRevisionAt(this.#store.currentRevision) > 0) keys.push(copyBytes(found.key));
      return keys.length < most;
    });
    for (const key of keys) {
      yield* retry(() => this.#set(key, this.#store.get(key)));
      yield;
    }
  }

  /** `record` is the encoded pair; undefined if the key does not exist. */
  #set(key: Uint8Array, record: Uint8Array | undefined): void {
    const id = bytesToKey(key);
    const before = this.#stored.get(id);
    const pair = record && decodeKeyValue(record);
    if (pair?.modRevision === before?.modRevision) return;
    // etcd, or writes at the same time, can store more policies than the limit. Those are ignored.
    if (before === undefined && this.size >= POLICY_LIMITS.policies) return;
    this.#index = this.#auditing = undefined;
    this.version++;
    if (pair === undefined) return void this.#stored.delete(id);
    const name = policyNameOf(key);
    const badName = nameProblem(name);
    const { policy, problems } =
      badName === undefined ? readStoredPolicy(pair.value) : { problems: [badName] };
    const enforced = policy && this.#enforce(name, policy, before?.enforced);
    this.#stored.set(id, {
      key: copyBytes(key),
      name,
      modRevision: pair.modRevision,
      problems: [...problems],
      enforced,
    });
    if (enforced?.policy.schema !== undefined) this.onSchema(enforced);
  }

  #enforce(name: string, policy: Policy, before: EnforcedPolicy | undefined): EnforcedPolicy {
    if (before?.policy.prefix === policy.prefix) return { ...before, policy };
    const prefix = textToBytes(policy.prefix);
    const meter = new Meter(this.#store, prefixRange(prefix));
    return { name, policy, prefix, meter, violations: { enforce: {}, warn: {} } };
  }
}
