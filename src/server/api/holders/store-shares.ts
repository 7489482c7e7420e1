import { formatSize, type Holder, shareExceeded } from "../../../wire/policy/index.ts";
import type { Failure } from "../../../wire/proto/index.ts";
import { type Account, LEASE_BYTES, RECORD_BYTES } from "../../../state/holdings/index.ts";
import type { Write } from "../admission/write.ts";
import type { HandlerContext } from "../context.ts";
import type { TracedWaiter } from "../stats/spans.ts";
import { allowance, type StoreResource } from "./allowance.ts";

/** Bytes that no commit has put into pages yet may take this many times their size there. */
const PAGE_SLACK = 1.5;
/** History makes room for a holder that would be refused with this much more of a limit in use. */
const AHEAD_SHARE = 0.05;

type Context = Pick<HandlerContext, "state" | "member" | "memory" | "holders">;

/** Refuses the writes of a user that has too much of the page file, or of the memory for keys. */
export class StoreShares {
  readonly #context: Context;
  /** The bytes of this member's proposals under way, by holder and in all. No entry is 0. */
  readonly #proposed = new Map<Holder, number>();
  #proposedBytes = 0;

  constructor(context: Context) {
    this.#context = context;
    const { state, holders } = context;
    for (const resource of ["space", "memory", "leases"] as const) {
      holders.track(resource, () => ({
        ...(resource === "leases"
          ? { used: state.lessor.size, limit: Infinity }
          : this.#use(resource)),
        amounts: Array.from(state.holdings.all(), (one) => [one.holder, one[resource]] as const),
      }));
    }
  }

  /** Why the write's holder may not add it; undefined if it may. */
  refusal(write: Write): Failure | undefined {
    const { state, member, holders } = this.#context;
    const holder = this.#limitedHolder(write);
    // Under the alarm, all clients get etcd's error.
    if (holder === undefined || state.alarms.hasNoSpace) return undefined;
    const account = state.holdings.of(holder);
    if (this.#shortage(account, write, AHEAD_SHARE) === undefined) return undefined;
    if (!write.call.isPreview) member.space.noteFullShare();
    const resource = this.#shortage(account, write, 0);
    if (resource === undefined) return undefined;
    const detail = `${figures(account, resource, this.#use(resource))}; ${wayOut(account, resource, write)}`;
    if (write.call.isPreview) return shareExceeded(resource, holder, detail);
    return holders.refuse(resource, holder, detail);
  }

  /** Call for each write that is proposed. It counts until the returned waiter has its result. */
  reserve(write: Write, waiter: TracedWaiter): TracedWaiter {
    const holder = this.#limitedHolder(write);
    if (holder === undefined) return waiter;
    const bytes = spaceOf(write);
    this.#addProposed(holder, bytes);
    return {
      span: waiter.span,
      isOwnRequest: waiter.isOwnRequest,
      settle: (applied) => {
        this.#addProposed(holder, -bytes);
        waiter.settle(applied);
      },
      fail: (failure) => {
        this.#addProposed(holder, -bytes);
        waiter.fail(failure);
      },
      hasLeft: () => waiter.hasLeft?.(),
      wasSlow: (ms, outcome) => waiter.wasSlow?.(ms, outcome),
    };
  }

  /** The user whose share limits the write, if there is one. */
  #limitedHolder({ cost, identity }: Write): Holder | undefined {
    if (cost === 0 || !identity?.user) return undefined;
    return this.#context.state.holdings.limits(identity.user) ? `user ${identity.user}` : undefined;
  }

  /** `aheadShare` of each limit counts as used, besides what is. */
  #shortage(account: Account, write: Write, aheadShare: number): StoreResource | undefined {
    const { holdings, members, quota, store } = this.#context.state;
    const purpose = isRollback(write) ? "rollback" : "write";
    // A refused holder may still delete, so there must be room for a tombstone of each of its keys.
    const keys = Math.min(account.records, store.keyCount);

    // The holder may have as much under way at each other member as it has here.
    const here = this.#proposed.get(account.holder) ?? 0;
    const elsewhere = here * (members.size - 1);
    const space = this.#use("space", aheadShare);
    space.used += PAGE_SLACK * (holdings.uncommittedBytes + this.#proposedBytes + elsewhere);
    space.used +=
      spaceOf(write) + Math.min(account.space, keys * (RECORD_BYTES.space + store.meanKeyBytes));
    // The alarm goes by the size of the file, even if a compaction has just freed pages in it.
    if (!quota.hasSpace(write.cost)) space.used = space.limit;
    const held = account.space + here + elsewhere + spaceOf(write);
    if (held > allowance("space", space, purpose)) return "space";

    const memory = this.#use("memory", aheadShare);
    memory.used += keys * RECORD_BYTES.memory;
    return account.memory > allowance("memory", memory, purpose) ? "memory" : undefined;
  }

  #use(resource: StoreResource, aheadShare = 0): { used: number; limit: number } {
    const { state, memory } = this.#context;
    const quotaBytes = state.quota.isLeftToLeader ? Infinity : state.quota.bytesMax;
    const { used, limit } =
      resource === "space"
        ? { used: state.holdings.committedBytes, limit: quotaBytes }
        : { used: state.holdings.memoryBytes, limit: memory.budget.storeBytes };
    return { used: Number.isFinite(limit) ? used + aheadShare * limit : used, limit };
  }

  #addProposed(holder: Holder, bytes: number): void {
    const sum = (this.#proposed.get(holder) ?? 0) + bytes;
    if (sum > 0) this.#proposed.set(holder, sum);
    else this.#proposed.delete(holder);
    this.#proposedBytes += bytes;
  }
}

const spaceOf = ({ kind, cost }: Write): number => (kind === "grant" ? LEASE_BYTES.space : cost);

const isRollback = (write: Write): boolean => write.kind === "txn" && write.isRollback;

function figures(account: Account, resource: StoreResource, { limit }: { limit: number }): string {
  return (
    `holds ${formatSize(account[resource])} of ${formatSize(limit)} ` +
    `(revisions of keys: ${account.records}, leases: ${account.leases}), ` +
    "and its further writes would leave too little for others"
  );
}

function wayOut(account: Account, resource: StoreResource, write: Write): string {
  if (isRollback(write)) return "roll back fewer keys, or ask a user with the role root to do it";
  if (2 * account.leases * LEASE_BYTES[resource] > account[resource]) {
    return "revoke leases, or let them expire";
  }
  const limit = resource === "space" ? "quota" : "memory limit";
  return `old and deleted values count too; an administrator can raise the ${limit}, or compact, which discards the history`;
}
