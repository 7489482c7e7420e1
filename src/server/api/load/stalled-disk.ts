import type { Slices } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import { CODE, type Failure, fail } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { Method } from "../methods.ts";

/** Calls that are looked at in one slice. */
const CALLS_PER_SLICE = 100;

/**
 * Tracks calls that would hang without an error while the disk is stalled, such as watches and
 * locks. They are refused or ended then, so that their clients go on at another member. Calls that
 * wait only for a proposal or a linearizable read are not kept here: the member itself refuses
 * them.
 */
export class DiskDependentCalls {
  readonly #member: Member;
  /** The tracked calls. One that has ended stays here until the next `prune`. */
  readonly #calls = new Map<ServerCall, Method>();
  #isEnding = false;

  constructor(member: Member) {
    this.#member = member;
  }

  /**
   * Ends the call and returns false if a stalled disk would block it. Otherwise tracks the call,
   * and returns true.
   */
  admit(call: ServerCall, method: Method): boolean {
    const isStuck = this.#isStuck(method);
    if (isStuck) call.end(failureFor(call, fail("diskStalled")));
    else this.#calls.set(call, method);
    return !isStuck;
  }

  /**
   * If the disk is stalled, begins to end the tracked calls that it blocks. Call this several times
   * in each election timeout.
   */
  endIfStalled(): void {
    if (!this.#member.disk.isStalled || this.#isEnding) return;
    this.#isEnding = true;
    this.#member.runSoon(() => this.#endStuck());
  }

  prune(): void {
    for (const call of this.#calls.keys()) if (!call.isOpen) this.#calls.delete(call);
  }

  #isStuck({ waitsFor }: Method): boolean {
    const { isStalled, refusal } = this.#member.disk;
    return waitsFor === "page file" ? isStalled : refusal !== undefined;
  }

  *#endStuck(): Slices<void> {
    let count = 0;
    for (const [call, method] of this.#calls) {
      if (this.#isStuck(method)) {
        this.#calls.delete(call);
        // The outcome may be unknown: a lock or a campaign has stored its key, and a compaction may
        // have been applied.
        const mayHaveHappened = method.kind === "waiting" || WRITES.has(call.path);
        call.end(fail(mayHaveHappened ? "timeout" : "diskStalled"));
      }
      if (++count % CALLS_PER_SLICE === 0) yield;
    }
    this.#isEnding = false;
  }
}

/**
 * etcd's Go client sends its calls to all endpoints round-robin, and repeats a write only after
 * this error (etcd: `client/v3/retry.go`, `isSafeRetryMutableRPC`). With any other, a share of the
 * writes of Kubernetes would fail for as long as the disk is stalled.
 */
const REPEATED_BY_GO: Failure = {
  code: CODE.unavailable,
  message: "there is no connection available",
};

const WRITES: ReadonlySet<string> = new Set(
  ["Put", "DeleteRange", "Txn", "Compact"].map((name) => `/etcdserverpb.KV/${name}`),
);

/** The failure of a unary call, reworded if that makes the client try another member. */
export function failureFor({ path, metadata }: ServerCall, failure: Failure): Failure {
  if (failure !== fail("diskStalled") || !WRITES.has(path)) return failure;
  const isGo = metadata.get("user-agent")?.includes("grpc-go/") === true;
  return isGo && metadata.get("client-api-version") !== undefined ? REPEATED_BY_GO : failure;
}
