import type { Certificate } from "./certificate.ts";

/** The object identifier of anyPolicy, 2.5.29.32.0, as hexadecimal DER contents. */
const ANY_POLICY = "551d2000";

/**
 * Whether a chain, from leaf to root, has a valid policy where its certificates demand one (RFC
 * 5280 §6.1). TLS asks for no particular policy. So the RFC's tree is not built: only the policies
 * that its deepest nodes expect are kept.
 */
export function hasValidPolicies(chain: readonly Certificate[]): boolean {
  const [leaf, ...intermediates] = chain.slice(0, -1);
  if (leaf === undefined) return true;
  let expected = new Set([ANY_POLICY]);
  let allHavePolicies = true;
  const left = {
    requireExplicitPolicy: Infinity,
    inhibitPolicyMapping: Infinity,
    inhibitAnyPolicy: Infinity,
  };
  for (const authority of intermediates.toReversed()) {
    const isSelfIssued = authority.issuer.id === authority.subject.id;
    const valid = validIn(authority, expected, {
      allowsAny: left.inhibitAnyPolicy > 0 || isSelfIssued,
    });
    // Go ignores mappings, also forbidden ones, from the first certificate without policies on.
    allHavePolicies &&= (authority.policies?.size ?? 0) > 0;
    const policyMappings = allHavePolicies ? (authority.policyMappings ?? []) : [];
    expected = new Set(valid);
    for (const { from } of policyMappings) expected.delete(from);
    for (const { from, to } of left.inhibitPolicyMapping > 0 ? policyMappings : []) {
      if (from === ANY_POLICY || to === ANY_POLICY) return false;
      if (valid.has(from) || valid.has(ANY_POLICY)) expected.add(to);
    }
    for (const rule of Object.keys(left) as (keyof typeof left)[]) {
      left[rule] = Math.min(left[rule] - (isSelfIssued ? 0 : 1), authority[rule] ?? Infinity);
    }
  }
  const needsPolicy = left.requireExplicitPolicy <= 1 || leaf.requireExplicitPolicy === 0;
  return !needsPolicy || validIn(leaf, expected, { allowsAny: left.inhibitAnyPolicy > 0 }).size > 0;
}

/** The policies that are valid down to this certificate (§6.1.3 d). */
function validIn(
  { policies = new Set() }: Certificate,
  expected: ReadonlySet<string>,
  { allowsAny }: { readonly allowsAny: boolean },
): Set<string> {
  const named = [...policies].filter(
    (id) => id !== ANY_POLICY && (expected.has(id) || expected.has(ANY_POLICY)),
  );
  return new Set(allowsAny && policies.has(ANY_POLICY) ? [...named, ...expected] : named);
}
