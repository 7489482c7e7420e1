import { bytesToKey, bytesToText } from "../../../src/common/base/index.ts";
import { toEnd } from "../../../src/common/base/testkit.ts";
import {
  api,
  type Compare,
  COMPARE_RESULT,
  COMPARE_TARGET,
  decodeDeleteRangeRequest,
  decodeMessage,
  decodePutRequest,
  decodeTxnRequest,
  type Entry,
  InternalRequest,
  type Reader,
  REQUEST,
  type RequestOp,
} from "../../../src/wire/proto/index.ts";

/** Shortest lease with an election timeout of half a second. */
export const TTL_SECONDS_MIN = 1;

export interface Pair {
  readonly create: number;
  readonly mod: number;
  readonly version: number;
  readonly value: string;
  readonly lease: bigint;
}

/** A change of one key. `pair` is undefined for a deletion. */
export interface Change {
  readonly main: number;
  readonly sub: number;
  readonly key: string;
  readonly pair: Pair | undefined;
}

type Operand = number | bigint | string;

/** A simple model of the store and its leases. Answers are short texts. */
export class Model {
  revision = 1;
  compacted = 0;
  readonly pairs = new Map<string, Pair>();
  readonly leases = new Map<bigint, number>();
  /** Changes since the last compaction, in order. */
  history: Change[] = [];
  #sub = 0;
  #hasAuth = false;
  /** Changes of users and roles. The simulation makes none that fails, except as a repetition. */
  readonly #authChanges = new Set<string>();
  /** The members that have raised the alarm NOSPACE. */
  readonly #full = new Set<bigint>();

  /** Applies an entry of the log, and returns the answer for its client. */
  apply(entry: Entry): string {
    if (entry.type !== 0 || entry.data.length === 0) return "";
    const { field, body, authRevision } = new InternalRequest().decode(entry.data);
    if (field === REQUEST.authEnable) this.#hasAuth = true;
    if (field >= REQUEST.authUserAdd && field <= REQUEST.authRoleRevokePermission) {
      this.#authChanges.add(`${field} ${bytesToKey(body.rest())}`);
    }
    const isOld = this.#hasAuth && authRevision <= this.#authChanges.size;
    if (isOld && field >= REQUEST.put && field <= REQUEST.txn) return "old revision of users";
    switch (field) {
      case REQUEST.put:
        if (this.#full.size > 0) return "noSpace";
        return this.#txn([{ kind: "put", put: decodePutRequest(body) }]);
      case REQUEST.deleteRange: {
        const before = this.pairs.size;
        const answer = this.#txn([{ kind: "delete", delete: decodeDeleteRangeRequest(body) }]);
        return `${answer}, deleted ${before - this.pairs.size}`;
      }
      case REQUEST.txn:
        return this.#compareAndRun(body);
      case REQUEST.compaction:
        return this.#compact(decodeMessage(api.CompactionRequest, body.rest()).revision);
      case REQUEST.alarm:
        return this.#alarm(decodeMessage(api.AlarmRequest, body.rest()));
      case REQUEST.leaseGrant:
        if (this.#full.size > 0) return "noSpace";
        return this.#grant(decodeMessage(api.LeaseGrantRequest, body.rest()));
      case REQUEST.leaseRevoke:
        return this.#revoke(decodeMessage(api.LeaseRevokeRequest, body.rest()).ID);
      default:
        return "";
    }
  }

  #compareAndRun(body: Reader): string {
    const { compare, success, failure } = toEnd(decodeTxnRequest(body));
    if (this.#full.size > 0 && [...success, ...failure].some(mayPut)) return "noSpace";
    const succeeded = compare.every((one) => this.#holds(one));
    const answer = this.#txn(this.#flatten(succeeded ? success : failure));
    return answer.startsWith("revision") ? `${answer}, ${succeeded}` : answer;
  }

  #holds(compare: Compare): boolean {
    const keys = this.#keysIn(bytesToKey(compare.key), bytesToKey(compare.rangeEnd));
    if (keys.length === 0) return this.#holdsFor(undefined, compare);
    return keys.every((key) => this.#holdsFor(this.pairs.get(key), compare));
  }

  #holdsFor(pair: Pair | undefined, { target, result, number, value, lease }: Compare): boolean {
    const operands: Record<number, [Operand | undefined, Operand]> = {
      [COMPARE_TARGET.version]: [pair?.version ?? 0, number],
      [COMPARE_TARGET.create]: [pair?.create ?? 0, number],
      [COMPARE_TARGET.mod]: [pair?.mod ?? 0, number],
      [COMPARE_TARGET.value]: [pair?.value, bytesToText(value)],
      [COMPARE_TARGET.lease]: [pair?.lease ?? 0n, lease],
    };
    const [a, b] = operands[target]!;
    if (a === undefined) return false;
    if (result === COMPARE_RESULT.less) return a < b;
    if (result === COMPARE_RESULT.greater) return a > b;
    return result === COMPARE_RESULT.equal ? a === b : a !== b;
  }

  /** Replaces each nested transaction by the branch that the present state chooses. */
  #flatten(steps: readonly RequestOp[]): RequestOp[] {
    return steps.flatMap((step) => {
      if (step.kind !== "txn") return step;
      const { compare, success, failure } = step.txn;
      return this.#flatten(compare.every((one) => this.#holds(one)) ? success : failure);
    });
  }

  #txn(steps: readonly RequestOp[]): string {
    const refusal = steps.map((step) => this.#refusalOf(step)).find(Boolean);
    if (refusal !== undefined) return refusal;
    this.#sub = 0;
    for (const step of steps) {
      if (step.kind === "put") {
        const key = bytesToKey(step.put.key);
        const { lease } = step.put.ignoreLease ? this.pairs.get(key)! : step.put;
        this.#put(key, bytesToText(step.put.value), lease);
      } else if (step.kind === "delete") {
        const { key, rangeEnd } = step.delete;
        this.#delete(bytesToKey(key), bytesToKey(rangeEnd));
      }
    }
    return this.#end();
  }

  #refusalOf(step: RequestOp): string | undefined {
    if (step.kind === "put" && step.put.lease !== 0n && !this.leases.has(step.put.lease))
      return "leaseNotFound";
    if (step.kind === "put" && step.put.ignoreLease && !this.pairs.has(bytesToKey(step.put.key)))
      return "keyNotFound";
    if (step.kind !== "range" || step.range.revision === 0) return undefined;
    if (step.range.revision > this.revision) return "futureRev";
    return step.range.revision < this.compacted ? "compacted" : undefined;
  }

  #end(): string {
    if (this.#sub > 0) this.revision++;
    return `revision ${this.revision}`;
  }

  #put(key: string, value: string, lease: bigint): void {
    const main = this.revision + 1;
    const old = this.pairs.get(key);
    const version = (old?.version ?? 0) + 1;
    const pair = { create: old?.create ?? main, mod: main, version, value, lease };
    this.pairs.set(key, pair);
    this.history.push({ main, sub: this.#sub++, key, pair });
  }

  #keysIn(key: string, rangeEnd: string): string[] {
    const isMeant = (other: string) =>
      rangeEnd === "" ? other === key : other >= key && other < rangeEnd;
    return [...this.pairs.keys()].filter(isMeant).toSorted();
  }

  #delete(key: string, rangeEnd: string): void {
    for (const meant of this.#keysIn(key, rangeEnd)) {
      this.pairs.delete(meant);
      this.history.push({
        main: this.revision + 1,
        sub: this.#sub++,
        key: meant,
        pair: undefined,
      });
    }
  }

  #compact(revision: number): string {
    if (revision <= this.compacted) return "compacted";
    if (revision > this.revision) return "futureRev";
    this.compacted = revision;
    this.history = this.history.filter(({ main }) => main > revision);
    return `revision ${this.revision}`;
  }

  #alarm({ action, alarm, memberID }: api.AlarmRequest): string {
    if (alarm !== api.ALARM_TYPE.NOSPACE) return "";
    if (action === api.ALARM_ACTION.ACTIVATE) this.#full.add(memberID);
    if (action === api.ALARM_ACTION.DEACTIVATE) this.#full.delete(memberID);
    return "";
  }

  #grant({ ID, TTL }: { ID: bigint; TTL: number }): string {
    if (this.leases.has(ID)) return "leaseExist";
    this.leases.set(ID, Math.max(TTL, TTL_SECONDS_MIN));
    return `revision ${this.revision}, for ${this.leases.get(ID)} s`;
  }

  #revoke(id: bigint): string {
    if (!this.leases.delete(id)) return "leaseNotFound";
    this.#sub = 0;
    const attached = [...this.pairs].filter(([, pair]) => pair.lease === id);
    for (const [key] of attached.toSorted(([a], [b]) => (a < b ? -1 : 1))) this.#delete(key, "");
    return this.#end();
  }
}

function mayPut(step: RequestOp): boolean {
  if (step.kind !== "txn") return step.kind === "put";
  return [...step.txn.success, ...step.txn.failure].some(mayPut);
}
