import type { Caller } from "../../../wire/grpc/index.ts";
import {
  type Holder,
  type Resource,
  RESOURCES,
  shareExceeded,
} from "../../../wire/policy/index.ts";
import type { api, Failure } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { Authorizer } from "../access/authorizer.ts";
import { hostOf } from "../load/fair-queue.ts";

/** A report lists this many holders of each resource: first the refused, then the largest. */
const LISTED_MAX = 20;
/** The refusals of a holder are forgotten when it has had none for this long. */
const REFUSALS_KEPT_MS = 10 * 60_000;

/** The resources of which a share can refuse more. */
type Limited = Exclude<Resource, "leases" | "log-ins">;

/** The present use of a resource. */
export interface Use {
  /** The whole use, with the part that has no holder. */
  readonly used: number;
  /** Infinite if there is none. */
  readonly limit: number;
  readonly amounts: Iterable<readonly [Holder, number]>;
}

interface Refusals {
  readonly count: number;
  readonly lastAt: number;
}

/** Says which holder a caller is, and reports the holders of all resources of this member. */
export class Holders {
  /** What shares have refused since the start, by resource. Requests that only wait do not count. */
  readonly refused: Record<Limited, number> = {
    space: 0,
    memory: 0,
    watches: 0,
    connections: 0,
    lists: 0,
  };
  readonly #member: Member;
  readonly #authorizer: Authorizer;
  readonly #uses = new Map<Resource, () => Use>();
  /** For each resource, the `LISTED_MAX` holders that were refused last, the latest at the end. */
  readonly #refusals = new Map(RESOURCES.map((name) => [name, new Map<Holder, Refusals>()]));

  constructor(member: Member, authorizer: Authorizer) {
    this.#member = member;
    this.#authorizer = authorizer;
  }

  /** The caller's user if authentication is on and knows the caller, and otherwise its host. */
  of(caller: Caller): Holder {
    const user = this.hasUsers && this.#authorizer.identify(caller)?.user;
    return user ? `user ${user}` : `host ${hostOf(caller.address) || "@"}`;
  }

  /** Whether authentication is on. */
  get hasUsers(): boolean {
    return this.#member.state.auth.isEnabled;
  }

  /** Whether shares of watches, connections and lists apply. See also `AuthStore.isShared`. */
  get areUsersSharing(): boolean {
    const { auth, holdings } = this.#member.state;
    return holdings.hasFairShares && auth.isShared;
  }

  /** Whether those shares limit this holder. A host is only reported: it may be a proxy. */
  limits(holder: Holder): boolean {
    return this.areUsersSharing && holder.startsWith("user ");
  }

  /** Adds a resource to the reports. `use` is called for each report. */
  track(resource: Resource, use: () => Use): void {
    this.#uses.set(resource, use);
  }

  /** Counts a refusal by a share, and returns its error. See `shareExceeded`. */
  refuse(resource: Limited, holder: Holder, detail: string): Failure {
    this.countRefusal(resource, holder);
    return shareExceeded(resource, holder, detail);
  }

  /** Counts a refusal by a share, for the metric and the reports. */
  countRefusal(resource: Limited, holder: Holder): void {
    this.refused[resource]++;
    this.noteRefusal(resource, holder);
  }

  /** Counts only for the reports that a holder was slowed, or has met a bound for all. */
  noteRefusal(resource: Resource, holder: Holder): void {
    const refusals = this.#refusals.get(resource)!;
    const count = this.#refusalsOf(resource, holder) + 1;
    refusals.delete(holder);
    refusals.set(holder, { count, lastAt: this.#member.now() });
    if (refusals.size > LISTED_MAX) refusals.delete(refusals.keys().next().value!);
  }

  /** All tracked resources. A caller without root's rights sees no holder but itself. */
  report(caller: Caller): api.ResourceUse[] {
    const only = this.#authorizer.rightsOf(caller).isRoot ? undefined : this.of(caller);
    return RESOURCES.flatMap((name) => {
      const use = this.#uses.get(name)?.();
      if (use === undefined) return [];
      const holdings = this.#holdingsOf(name, use)
        .filter(({ holder }) => only === undefined || holder === only)
        .sort((a, b) => Math.sign(b.refusals) - Math.sign(a.refusals) || b.amount - a.amount)
        .slice(0, LISTED_MAX);
      const limit = Number.isFinite(use.limit) ? Math.floor(use.limit) : 0;
      return { name, used: Math.ceil(use.used), limit, holdings };
    });
  }

  #holdingsOf(resource: Resource, use: Use): api.Holding[] {
    const amounts = new Map(use.amounts);
    for (const holder of this.#refusals.get(resource)!.keys()) {
      if (!amounts.has(holder)) amounts.set(holder, 0);
    }
    return Array.from(amounts, ([holder, amount]) => {
      return { holder, amount, refusals: this.#refusalsOf(resource, holder) };
    }).filter(({ amount, refusals }) => amount > 0 || refusals > 0);
  }

  #refusalsOf(resource: Resource, holder: Holder): number {
    const refusals = this.#refusals.get(resource)!.get(holder);
    if (refusals === undefined) return 0;
    return this.#member.now() - refusals.lastAt < REFUSALS_KEPT_MS ? refusals.count : 0;
  }
}
