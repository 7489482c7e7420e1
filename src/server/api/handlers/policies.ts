import { SliceBudget, type Slices } from "../../../common/base/index.ts";
import { encodePolicy } from "../../../wire/policy/index.ts";
import { api, fail, type Init } from "../../../wire/proto/index.ts";
import type { Rights } from "../../../state/auth/index.ts";
import type { HandlerContext } from "../context.ts";
import type { StoredPolicy } from "../policies/policy-set.ts";
import { mayRead } from "../policies/preview.ts";
import type { UnaryCall } from "../unary-call.ts";

/** Nanoseconds for describing a policy, and for each character of its JSON. */
const POLICY_COST = 5000;
const CHARACTER_COST = 20;

export function list(context: HandlerContext, _: Uint8Array, call: UnaryCall): void {
  const denial = context.authorizer.refusalOfRevision(call.caller);
  if (denial !== undefined) return call.fail(fail(denial));
  call.whenCapacity(() => {
    const header = context.header(context.policies.revision);
    const rights = context.authorizer.rightsOf(call.caller);
    context.run(call, statuses(context.policies.list(), rights), (policies) => {
      context.reply(call, api.PolicyListResponse, { header, policies });
    });
  });
}

function* statuses(all: readonly StoredPolicy[], rights: Rights): Slices<Init<api.PolicyStatus>[]> {
  const budget = new SliceBudget();
  const shown: Init<api.PolicyStatus>[] = [];
  for (const stored of all.filter((one) => mayKnow(rights, one))) {
    const { name, modRevision, problems, enforced } = stored;
    const policy = enforced === undefined ? "" : encodePolicy(enforced.policy);
    const used = enforced?.meter.used;
    const counts = Object.values(enforced?.violations ?? {}).flatMap((one) => Object.values(one));
    shown.push({
      name,
      modRevision,
      policy,
      problems,
      isCounted: used !== undefined,
      keys: used?.keys ?? 0,
      storedBytes: used?.bytes ?? 0,
      violations: counts.reduce((sum, count) => sum + count, 0),
    });
    budget.spend(POLICY_COST + policy.length * CHARACTER_COST);
    if (budget.isSpent()) yield;
  }
  return shown;
}

/** A tenant sees the policies of its own prefix, although it may not read their keys. */
function mayKnow(rights: Rights, { key, enforced }: StoredPolicy): boolean {
  if (rights.refusalToRead(key) === undefined) return true;
  return enforced !== undefined && mayRead(rights, enforced);
}
