import {
  bytesToKey,
  copyBytes,
  isFileRecord,
  isProgressRecord,
  readableKey,
  revisionBeforeParts,
  SliceBudget,
  type Slices,
} from "../../../common/base/index.ts";
import {
  brokenPolicy,
  type FileFormat,
  fileFormatOf,
  isPolicyKey,
  isSyntaxProblem,
  type Policy,
  policyKey,
  policyNameOf,
  readStoredPolicy,
  refusal,
} from "../../../wire/policy/index.ts";
import type { Failure, PutRequest } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import type { EnforcedPolicy } from "../policies/policy-set.ts";
import type { UnaryCall } from "../unary-call.ts";
import type { SchemaPort } from "./port.ts";
import { BATCH, type Outcome, type Request, SchemaQueue } from "./schema-queue.ts";

/** The owners of jobs that belong to no stored policy. No policy can have these names. */
export const OWNERS = { stored: "(stored)", written: "(written)", tried: "(tried)" } as const;
const KEY_BYTES_SHOWN = 256;
/** Nanoseconds for sorting a put to one of its policies. */
const POLICY_COST = 500;
const SLASH = 0x2f;
const ENDING_BYTES_MAX = ".properties".length;

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The keys that a schema describes. */
export type Scope = Pick<EnforcedPolicy, "policy" | "prefix">;

/** Who asks for a check. */
export type Asker = Pick<Request, "owner" | "bytes" | "isWanted" | "isOptional">;

/** A step of the check of a write. It resolves to the write's refusal, if there is one. */
export type SchemaStep = () => Promise<Failure | undefined>;

/** Checks values against the schemas of policies, and the schemas themselves. */
export class SchemaChecks {
  readonly #context: HandlerContext;
  readonly #queue: SchemaQueue;
  readonly #json = new WeakMap<Policy, string>();
  /** Stored policies whose schemas do not compile. Those refuse nothing. */
  readonly #broken = new WeakSet<Policy>();

  constructor(context: HandlerContext, newPort: () => SchemaPort) {
    this.#context = context;
    this.#queue = new SchemaQueue(context.member, newPort);
    context.policies.onSchema = (enforced) => context.member.spawn(this.#compileStored(enforced));
  }

  /**
   * The steps that a write must pass; none if no schema concerns it. Policies that only warn add no
   * step: they check a copy, and the write does not wait for them.
   */
  *stepsOf(
    puts: readonly PutRequest[],
    call: UnaryCall,
    bytes: number,
    isAsked?: (enforced: EnforcedPolicy) => boolean,
  ): Slices<SchemaStep[]> {
    const steps: SchemaStep[] = [];
    const covered = new Map<EnforcedPolicy, Pair[]>();
    const budget = new SliceBudget();
    const isWanted = () => call.isOpen;
    for (const put of puts) {
      if (put.ignoreValue) continue;
      if (isPolicyKey(put.key)) {
        const { policy } = readStoredPolicy(put.value);
        const asker = { owner: OWNERS.written, bytes, isWanted };
        const name = policyNameOf(put.key);
        if (policy?.schema !== undefined) steps.push(() => this.#refusalOf(name, policy, asker));
        yield;
        continue;
      }
      let copy: Pair | undefined;
      for (const enforced of this.describing(put)) {
        if (isAsked?.(enforced) === false) continue;
        if (!covered.has(enforced)) covered.set(enforced, []);
        const onlyWarns = enforced.policy.mode === "warn";
        covered.get(enforced)!.push(onlyWarns ? (copy ??= copyOf(put)) : put);
        budget.spend(POLICY_COST + put.value.length);
      }
      if (budget.isSpent()) yield;
    }
    const { member } = this.#context;
    for (const [enforced, pairs] of covered) {
      const asker = { owner: enforced.name, bytes, isWanted };
      const check = (by: Asker) => this.#enforce(enforced, pairs, call, by);
      if (enforced.policy.mode === "enforce") steps.push(() => check(asker));
      else member.spawn(check({ ...asker, isOptional: true, isWanted: () => !member.isStopped }));
    }
    return steps;
  }

  /** The policies that parse the key's value, or have a usable schema that describes it. */
  describing(pair: Pair): EnforcedPolicy[] {
    if (isBareRecord(pair)) return [];
    const { key } = pair;
    return this.#context.policies
      .covering(key)
      .filter((one) =>
        this.#broken.has(one.policy) ? formatOf(one, key) !== undefined : describes(one, key),
      );
  }

  /** Compiles a policy's schema, and checks one batch of pairs that it describes. */
  run(scope: Scope, pairs: readonly Pair[], asker: Asker): Promise<Outcome> {
    const { policy, prefix } = scope;
    if (!this.#json.has(policy)) this.#json.set(policy, JSON.stringify(policy.schema ?? true));
    const entries = pairs.map(({ key, value }) => {
      return { name: key.subarray(prefix.length), value, format: formatOf(scope, key) };
    });
    return this.#queue.run({ ...asker, schema: this.#json.get(policy)!, entries });
  }

  /** The first pair that breaks a stored policy. If its schema is broken, files must still parse. */
  async firstBreach(
    enforced: EnforcedPolicy,
    pairs: readonly Pair[],
    asker: Asker,
  ): Promise<{ readonly key: Uint8Array; readonly problem: string } | Failure | undefined> {
    for (let from = 0; from < pairs.length;) {
      const batch = batchOf(pairs, from);
      const outcome = await this.run(enforced, batch, asker);
      if (outcome.kind === "failed") return outcome.failure;
      if (outcome.kind === "broken") {
        this.#markBroken(enforced, outcome.problems);
        const files = pairs.filter(({ key }) => formatOf(enforced, key) !== undefined);
        return await this.firstBreach(enforced, files, asker);
      }
      if (outcome.kind === "stopped")
        return { key: batch[outcome.at]!.key, problem: outcome.problem };
      const at = outcome.problems.findIndex((problem) => problem !== "");
      if (at >= 0) return { key: batch[at]!.key, problem: outcome.problems[at]! };
      from += outcome.problems.length;
    }
    return undefined;
  }

  async #enforce(
    enforced: EnforcedPolicy,
    pairs: readonly Pair[],
    call: UnaryCall,
    asker: Asker,
  ): Promise<Failure | undefined> {
    const breach = await this.firstBreach(enforced, pairs, asker);
    if (breach === undefined || "code" in breach) return breach;
    const rest = breach.key.length > KEY_BYTES_SHOWN ? "..." : "";
    const key = readableKey(breach.key.subarray(0, KEY_BYTES_SHOWN)) + rest;
    const detail = `${key}: ${breach.problem}`;
    const isOfSchema = enforced.policy.schema !== undefined && !isSyntaxProblem(breach.problem);
    const rule = isOfSchema ? "schema" : "parse";
    this.#context.guard.note(enforced, { rule, detail }, call);
    return refusal(enforced.name, rule, detail);
  }

  async #refusalOf(name: string, policy: Policy, asker: Asker): Promise<Failure | undefined> {
    const outcome = await this.run({ policy, prefix: new Uint8Array() }, [], asker);
    if (outcome.kind === "failed") return outcome.failure;
    return outcome.kind === "broken" ? brokenPolicy(name, outcome.problems) : undefined;
  }

  /** If this job is lost, the first check of a value finds out whether the schema is broken. */
  async #compileStored(enforced: EnforcedPolicy): Promise<void> {
    const { member, policies } = this.#context;
    await member.nextTurn();
    const isWanted = () =>
      !member.isStopped && policies.get(policyKey(enforced.name))?.enforced === enforced;
    const outcome = await this.run(enforced, [], { owner: OWNERS.stored, bytes: 0, isWanted });
    if (outcome.kind === "broken") this.#markBroken(enforced, outcome.problems);
  }

  #markBroken(enforced: EnforcedPolicy, problems: readonly string[]): void {
    if (this.#broken.has(enforced.policy)) return;
    this.#broken.add(enforced.policy);
    this.#json.set(enforced.policy, "true");
    const stored = this.#context.policies.get(policyKey(enforced.name));
    if (stored?.enforced === enforced) stored.problems.push(...problems);
  }
}

/** The format in which a key with the prefix must parse; undefined if it need not. */
function formatOf({ policy }: Scope, key: Uint8Array): FileFormat | undefined {
  if (!policy.parse || isPolicyKey(key)) return undefined;
  return fileFormatOf(bytesToKey(key.subarray(-ENDING_BYTES_MAX)));
}

/**
 * Whether a key with the prefix is a file to parse, or a part of the object that `watchConfig`
 * makes and a schema describes. For such a part, a prefix that ends in a letter or digit is a whole
 * name: `shop` has `shop/a`, but not `shopping/a`.
 */
export function describes(scope: Scope, key: Uint8Array): boolean {
  const { policy, prefix } = scope;
  if (formatOf(scope, key) !== undefined) return true;
  if (policy.schema === undefined || isPolicyKey(key)) return false;
  const isWholeName = key.length === prefix.length || key[prefix.length] === SLASH;
  return isWholeName || !/[\p{L}\p{N}]$/u.test(policy.prefix);
}

/**
 * Whether a pair is a file record with the value that its kind has. With any other value it is
 * checked like a setting, so no value can hide in a record's key.
 */
export function isBareRecord({ key, value }: Pair): boolean {
  if (!isFileRecord(key)) return false;
  if (!isProgressRecord(bytesToKey(key))) return value.length === 0;
  return revisionBeforeParts(bytesToKey(value)) !== undefined;
}

export function copyOf({ key, value }: Pair): Pair {
  return { key: copyBytes(key), value: copyBytes(value) };
}

function batchOf(pairs: readonly Pair[], from: number): Pair[] {
  let bytes = 0;
  return pairs.slice(from, from + BATCH.entries).filter(({ key, value }) => {
    const fits = bytes < BATCH.bytes;
    bytes += key.length + value.length;
    return fits;
  });
}
