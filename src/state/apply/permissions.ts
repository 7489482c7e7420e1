import { deeper, keyToBytes, SliceBudget, type Slices } from "../../common/base/index.ts";
import type {
  DeleteRangeRequest,
  ErrorName,
  PutRequest,
  RequestOp,
  TxnRequest,
} from "../../wire/proto/index.ts";
import { Rights } from "../auth/index.ts";
import type { Lessor } from "../lease/index.ts";

/** Nanoseconds for checking one key. */
const KEY_COST = 300;

/** Results in the reason why the user may not make the request, or in undefined. */
type Refusal = Slices<ErrorName | undefined>;

/**
 * Which permissions one request needs. Checks run in slices, because a lease may have any number
 * of keys. Source: etcd `server/etcdserver/apply/auth.go`.
 */
export class PermissionCheck {
  readonly #rights: Rights;
  readonly #lessor: Lessor;
  readonly #budget = new SliceBudget();
  /** Leases that have passed the check already: each put of a txn may name the same one. */
  readonly #usable = new Set<bigint>();

  constructor(rights: Rights, lessor: Lessor) {
    this.#rights = rights;
    this.#lessor = lessor;
  }

  *put({ key, lease, prevKv }: PutRequest): Refusal {
    const refusal = this.#rights.refusalToWrite(key) ?? (yield* this.useLease(lease));
    return refusal ?? (prevKv ? this.#rights.refusalToRead(key) : undefined);
  }

  deleteRange({ key, rangeEnd, prevKv }: DeleteRangeRequest): ErrorName | undefined {
    const refusal = this.#rights.refusalToWrite(key, rangeEnd);
    return refusal ?? (prevKv ? this.#rights.refusalToRead(key, rangeEnd) : undefined);
  }

  /** Checks both branches at every depth, whichever of them will run. */
  *txn({ compare, success, failure }: TxnRequest): Refusal {
    if (this.#rights === Rights.ALL) return undefined;
    for (const { key, rangeEnd } of compare) {
      if (this.#spend()) yield undefined;
      const refusal = this.#rights.refusalToRead(key, rangeEnd);
      if (refusal !== undefined) return refusal;
    }
    for (const operation of [...success, ...failure]) {
      const refusal = yield* this.#operation(operation);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /**
   * To revoke or renew a lease, or to attach a key, a user must be allowed to write all keys that
   * the lease has. The check passes for a lease that does not exist.
   */
  *useLease(id: bigint): Refusal {
    if (this.#rights.isRoot || this.#usable.has(id)) return undefined;
    const keys = asBytes(this.#lessor.get(id)?.keys ?? []);
    const refusal = yield* this.#each(keys, (key) => this.#rights.refusalToWrite(key));
    if (refusal === undefined) this.#usable.add(id);
    return refusal;
  }

  /** To list the leases, a user must be able to read the keys of all leases. */
  listLeases(): Refusal {
    return this.showKeys(asBytes(this.#lessor.attachedKeys()));
  }

  /** To learn the names of a lease's keys, a user must be able to read these keys. */
  *showKeys(keys: Iterable<Uint8Array>): Refusal {
    if (this.#rights.isRoot) return undefined;
    return yield* this.#each(keys, (key) => this.#rights.refusalToRead(key));
  }

  *#operation(operation: RequestOp): Refusal {
    if (this.#spend()) yield undefined;
    switch (operation.kind) {
      case "range":
        return this.#rights.refusalToRead(operation.range.key, operation.range.rangeEnd);
      case "put":
        return yield* this.put(operation.put);
      case "delete":
        return this.deleteRange(operation.delete);
      case "txn":
        return yield* deeper(this.txn(operation.txn));
      case "none":
        return undefined;
    }
  }

  *#each(keys: Iterable<Uint8Array>, check: (key: Uint8Array) => ErrorName | undefined): Refusal {
    for (const key of keys) {
      const refusal = check(key);
      if (refusal !== undefined) return refusal;
      if (this.#spend()) yield undefined;
    }
    return undefined;
  }

  /** Counts one key, and returns whether the slice should end. */
  #spend(): boolean {
    this.#budget.spend(KEY_COST);
    return this.#budget.isSpent();
  }
}

function* asBytes(keys: Iterable<string>): Iterable<Uint8Array> {
  for (const key of keys) yield keyToBytes(key);
}
