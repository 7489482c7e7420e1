/** Which policies ask for a line, and for which of a request's ranges. */
import { compareBytes, EMPTY_BYTES, equalBytes } from "../../../common/base/index.ts";
import type { EnforcedPolicy, StoredPolicy } from "../policies/policy-set.ts";
import { PrefixIndex } from "../policies/prefix-index.ts";
import { type Access, shown } from "./access.ts";

/** A line names at most this many ranges, and this many policies. */
const LISTED_MAX = 16;

/** The auditing policies of one moment. */
export class Scope {
  readonly policies: readonly StoredPolicy[];
  readonly #byPrefix: PrefixIndex<EnforcedPolicy>;
  readonly #byOwnKey: PrefixIndex<{ prefix: Uint8Array; enforced: EnforcedPolicy }>;

  constructor(policies: readonly StoredPolicy[]) {
    this.policies = policies;
    this.#byPrefix = new PrefixIndex(policies.map(({ enforced }) => enforced!));
    this.#byOwnKey = new PrefixIndex(
      policies.map(({ key, enforced }) => ({ prefix: key, enforced: enforced! })),
    );
  }

  /** The policies with the empty prefix, which also audit calls on the cluster as a whole. */
  get ofCluster(): readonly EnforcedPolicy[] {
    return this.#byPrefix.covering(EMPTY_BYTES);
  }

  overlapping({ key, rangeEnd }: Access): readonly EnforcedPolicy[] {
    return this.#byPrefix.overlapping(key, rangeEnd);
  }

  /** The policies whose own keys are in the range. */
  storedIn({ key, rangeEnd }: Access): EnforcedPolicy[] {
    const isIn = (own: Uint8Array): boolean =>
      rangeEnd.length === 0 ? equalBytes(key, own) : compareBytes(key, own) <= 0;
    const near = this.#byOwnKey.overlapping(key, rangeEnd);
    return near.filter(({ prefix }) => isIn(prefix)).map(({ enforced }) => enforced);
  }
}

/** Collects what one request touches within a scope. It keeps no view of the request. */
export class Touched {
  /** Whether a policy wants the line also if the request is refused. */
  showsRefusals = false;
  readonly #scope: Scope;
  readonly #names: string[] = [];
  /** Reads are kept apart, so that they cannot push a write off the list. */
  readonly #reads: object[] = [];
  readonly #others: object[] = [];
  #ranges = 0;

  constructor(scope: Scope, { isOfCluster }: { readonly isOfCluster?: true | undefined }) {
    this.#scope = scope;
    if (isOfCluster) this.#ask(scope.ofCluster);
  }

  get isEmpty(): boolean {
    return this.#names.length === 0;
  }

  /** Returns the number of policies that it has looked at. */
  add(access: Access): number {
    const isRead = access.op === "read";
    const near = this.#scope.overlapping(access);
    const asking = isRead ? near.filter(({ policy }) => policy.audit === "all") : near;
    const changed = isRead ? [] : this.#scope.storedIn(access);
    this.showsRefusals ||= changed.length > 0;
    this.#ask(asking);
    this.#ask(changed);
    if (asking.length + changed.length > 0) {
      const listed = isRead ? this.#reads : this.#others;
      if (listed.length < LISTED_MAX) listed.push(shown(access));
      this.#ranges++;
    }
    return near.length + changed.length;
  }

  fields(): object {
    const ranges = [...this.#others, ...this.#reads].slice(0, LISTED_MAX);
    return {
      policies: this.#names,
      ranges: ranges.length > 0 ? ranges : undefined,
      more_ranges: this.#ranges - ranges.length || undefined,
    };
  }

  #ask(policies: readonly EnforcedPolicy[]): void {
    for (const { name, policy } of policies) {
      this.showsRefusals ||= policy.audit === "all";
      if (this.#names.length < LISTED_MAX && !this.#names.includes(name)) this.#names.push(name);
    }
  }
}
