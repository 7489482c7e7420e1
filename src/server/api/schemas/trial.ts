import {
  copyBytes,
  keyAfter,
  retry,
  type Slices,
  textToBytes,
} from "../../../common/base/index.ts";
import { brokenPolicy, checksValues, type Policy } from "../../../wire/policy/index.ts";
import { type api, type Failure, prefixRange } from "../../../wire/proto/index.ts";
import { decodeKeyValue } from "../../../storage/mvcc/index.ts";
import type { HandlerContext } from "../context.ts";
import type { UnaryCall } from "../unary-call.ts";
import { copyOf, describes, isBareRecord, OWNERS, type Pair, type Scope } from "./schema-checks.ts";
import { BATCH } from "./schema-queue.ts";

/** The stored keys are checked for this long, so that the answer comes before clients give up. */
const DURATION_MS_MAX = 3000;
/** The answer lists this many broken keys, and no more once their names have this many bytes. */
const LISTED = { keys: 100, bytes: 256 * 1024 } as const;

export type Findings = Omit<api.PolicyTryResponse, "header" | "stops">;

/** Checks the stored keys against `parse` and the schema of a policy that is not written yet. */
export class Trial {
  readonly #context: HandlerContext;
  readonly #call: UnaryCall;
  readonly #scope: Scope;
  readonly #rangeEnd: Uint8Array;
  readonly #findings: Findings = {
    skippedRules: [],
    warnings: [],
    broken: [],
    brokenCount: 0,
    unchecked: "",
  };
  /** Where the next batch begins; undefined after the last one. */
  #next: Uint8Array | undefined;
  #deadline = Infinity;
  #listedBytes = 0;

  constructor(context: HandlerContext, policy: Policy, call: UnaryCall) {
    this.#context = context;
    this.#call = call;
    this.#scope = { policy, prefix: textToBytes(policy.prefix) };
    const range = prefixRange(this.#scope.prefix);
    this.#next = range.key;
    this.#rangeEnd = range.rangeEnd;
  }

  async run(name: string): Promise<Findings | Failure> {
    const { member, guard } = this.#context;
    const findings = this.#findings;
    if (!checksValues(this.#scope.policy)) return findings;
    const asker = { owner: OWNERS.tried, bytes: BATCH.bytes, isWanted: () => this.#call.isOpen };
    // The first job has no pairs, and only compiles the schema.
    let pairs: Pair[] = [];
    do {
      const outcome = await guard.schemas.run(this.#scope, pairs, asker);
      if (outcome.kind === "failed") return outcome.failure;
      if (outcome.kind === "broken") return brokenPolicy(name, outcome.problems);
      if (outcome.kind === "stopped") {
        this.#add(pairs[outcome.at]!, outcome.problem);
        return { ...findings, unchecked: "the check ended at a value that takes too long" };
      }
      // A file is checked whole, so the rules about several properties do hold for it.
      const isSkipped = (rule: string) => !this.#scope.policy.parse || rule.startsWith("format ");
      findings.skippedRules.push(...outcome.skipped.filter(isSkipped));
      findings.warnings.push(...(outcome.warnings ?? []));
      outcome.problems.forEach((problem, at) => this.#add(pairs[at]!, problem));
      pairs = pairs.slice(outcome.problems.length);
      this.#deadline = Math.min(this.#deadline, member.now() + DURATION_MS_MAX);
      while (pairs.length === 0 && this.#next !== undefined && this.#hasTime()) {
        pairs = await member.slicer.run(this.#readBatch(this.#next));
        // A batch of deleted or hidden keys waits for nothing, and millions of them may follow.
        if (pairs.length === 0) await member.nextTurn();
      }
    } while (pairs.length > 0 && this.#hasTime());
    if (pairs.length === 0 && this.#next === undefined) return findings;
    return { ...findings, unchecked: `the check ended after ${DURATION_MS_MAX / 1000} seconds` };
  }

  #hasTime(): boolean {
    return this.#call.isOpen && this.#context.member.now() <= this.#deadline;
  }

  #add({ key }: Pair, problem: string): void {
    if (problem === "") return;
    const { broken } = this.#findings;
    this.#findings.brokenCount++;
    if (broken.length === LISTED.keys || this.#listedBytes >= LISTED.bytes) return;
    broken.push({ key, problem });
    this.#listedBytes += key.length;
  }

  /** Reads the next keys as they are now, and with the rights that the caller has now. */
  *#readBatch(from: Uint8Array): Slices<Pair[]> {
    const { state, authorizer } = this.#context;
    const rights = authorizer.rightsOf(this.#call.caller);
    // The text is the same with and without hidden keys, so it tells nothing about them.
    if (rights.refusalToRead(prefixRange(this.#scope.prefix).key, this.#rangeEnd) !== undefined)
      this.#findings.unchecked = "the caller may not read all keys of the prefix";
    const keys: Uint8Array[] = [];
    let bytes = 0;
    yield* state.store.visitKeys(from, this.#rangeEnd, ({ key }) => {
      bytes += key.length;
      return keys.push(copyBytes(key)) < BATCH.entries && bytes < BATCH.bytes;
    });
    this.#next = undefined;
    const pairs: Pair[] = [];
    for (const key of keys) {
      this.#next = keyAfter(key);
      if (rights.refusalToRead(key) !== undefined || !describes(this.#scope, key)) continue;
      const pair = yield* retry(() => {
        const record = state.store.get(key);
        return record && copyOf(decodeKeyValue(record));
      });
      if (pair === undefined || isBareRecord(pair)) continue;
      pairs.push(pair);
      bytes += pair.value.length;
      if (bytes >= BATCH.bytes) break;
    }
    return pairs;
  }
}
