import { isPolicyKey, refusal } from "../../../wire/policy/index.ts";
import { type api, type Failure, fail, prefixRange } from "../../../wire/proto/index.ts";
import type { Rights } from "../../../state/auth/index.ts";
import type { TxnWrite } from "../admission/write.ts";
import type { HandlerContext } from "../context.ts";
import { shedding } from "../load/shedding.ts";
import { type Demand, DemandFinder } from "./demands.ts";
import { violationOf } from "./limits.ts";
import type { Amount } from "./meter.ts";
import type { EnforcedPolicy } from "./policy-set.ts";

/** As a write does, a preview waits for a count that may change its answer. */
const COUNT_WAIT = { stepMs: 20, msMax: 5000 } as const;

/**
 * Resolves to the refusal of a policy, or to the sums of `earlier` and the write. A caller learns
 * only what a real write or the list of policies would tell it. So sums are only kept for prefixes
 * that it may read, and unless it `mayWrite`, the policies of other prefixes are not asked. Only
 * keys that it may read count against limits, because the figures tell which keys exist.
 */
export async function previewPolicies(
  context: HandlerContext,
  write: TxnWrite,
  { mayWrite, earlier }: { mayWrite: boolean; earlier: readonly api.PolicyAddition[] },
): Promise<Failure | api.PolicyAddition[]> {
  const { member, guard, policies, state, authorizer } = context;
  const { call, request } = write;
  const rights = authorizer.rightsOf(call.caller);
  const isAsked = (enforced: EnforcedPolicy): boolean =>
    enforced.policy.mode === "enforce" && (mayWrite || mayRead(rights, enforced));
  const asReader = { refusalToWrite: rights.refusalToRead.bind(rights) };
  const find = (by: DemandFinder) =>
    member.slicer.run(shedding(by.of(write), context.memory, call));
  const readable = new DemandFinder(policies, state.store, asReader);
  const demands = await find(readable);
  if (typeof demands === "string") return fail(demands);
  let puts = readable.puts.filter(({ key }) => !isPolicyKey(key));
  if (mayWrite) {
    // A schema judges only the request's values, so it also gets those of unreadable keys.
    const writable = new DemandFinder(policies, state.store, rights);
    const found = await find(writable);
    if (typeof found === "string") return fail(found);
    ({ puts } = writable);
  }
  const invalid = await member.slicer.run(guard.refusalOfPolicies(puts));
  if (invalid !== undefined) return invalid;
  const steps = await member.slicer.run(guard.schemas.stepsOf(puts, call, request.length, isAsked));
  for (const step of steps) {
    const failure = await step();
    if (failure !== undefined) return failure;
  }
  const sums = new Map(earlier.map((sum) => [sum.policy, sum]));
  for (const [enforced, demand] of demands) {
    if (!isAsked(enforced)) continue;
    const { name: policy } = enforced;
    const isSummed = mayRead(rights, enforced);
    const { keys = 0, bytes = 0 } = (isSummed ? sums.get(policy) : undefined) ?? {};
    const failure = await refusalOfLimits(context, enforced, after({ keys, bytes }, demand));
    if (failure !== undefined) return failure;
    if (isSummed)
      sums.set(policy, { policy, keys: keys + demand.growth, bytes: bytes + demand.bytes });
  }
  return [...sums.values()];
}

/** Whether these rights may read the whole prefix. */
export function mayRead(rights: Rights, { prefix }: Pick<EnforcedPolicy, "prefix">): boolean {
  const { key, rangeEnd } = prefixRange(prefix);
  return rights.refusalToRead(key, rangeEnd) === undefined;
}

/** A txn that adds nothing passes, whatever came before it. */
function after(earlier: Amount, demand: Demand): Demand {
  const { growth, bytes } = demand;
  return {
    ...demand,
    growth: growth > 0 ? growth + earlier.keys : growth,
    bytes: bytes > 0 ? bytes + earlier.bytes : bytes,
  };
}

async function refusalOfLimits(
  { member }: HandlerContext,
  { name, policy, meter }: EnforcedPolicy,
  demand: Demand,
): Promise<Failure | undefined> {
  for (let ms = 0; ms < COUNT_WAIT.msMax && !member.isStopped; ms += COUNT_WAIT.stepMs) {
    const violation = violationOf(policy, meter.used, demand);
    if (violation === undefined) return undefined;
    const { rule, detail } = violation;
    if (rule === "maxDelete" || !meter.isStale) return refusal(name, rule, detail);
    await member.sleep(COUNT_WAIT.stepMs);
  }
  return fail("tooManyRequests");
}
