import type { Family, Sample } from "../../../common/observe/index.ts";
import { RULES } from "../../../wire/policy/index.ts";
import type { EnforcedPolicy, PolicySet } from "../../api/index.ts";

/** Metrics by policy. No label holds a key or a prefix, since anybody may read `/metrics`. */
export function policyFamilies(policies: PolicySet): Family[] {
  const enforced = (): EnforcedPolicy[] => policies.list().flatMap((one) => one.enforced ?? []);
  const gauge = (
    name: string,
    help: string,
    read: (one: EnforcedPolicy) => number | undefined,
  ): Family => ({
    name,
    type: "gauge",
    help,
    samples: () =>
      enforced().flatMap((one): Sample[] => {
        const value = read(one);
        return value === undefined ? [] : [[{ policy: one.name }, value]];
      }),
  });
  return [
    gauge(
      "quord_policy_stored_bytes",
      "Bytes of the prefix's revisions that are not compacted.",
      ({ meter }) => meter.used?.bytes,
    ),
    gauge("quord_policy_keys", "Keys that the prefix has.", ({ meter }) => meter.used?.keys),
    gauge("quord_policy_max_bytes", "The policy's maxBytes.", ({ policy }) => policy.maxBytes),
    gauge("quord_policy_max_keys", "The policy's maxKeys.", ({ policy }) => policy.maxKeys),
    {
      name: "quord_policy_problems",
      type: "gauge",
      help: "Parts of the stored policy that this member does not understand.",
      samples: () =>
        policies.list().map(({ name, problems }) => [{ policy: name }, problems.length]),
    },
    {
      name: "quord_policy_violations_total",
      type: "counter",
      help: "Requests that broke a rule of the policy. In the mode warn, they were not refused.",
      samples: () => enforced().flatMap(violationSamples),
    },
  ];
}

/** A rule in force has a sample from the start, so that `increase` sees its first violation. */
function violationSamples({ name, policy, violations }: EnforcedPolicy): Sample[] {
  return (["enforce", "warn"] as const).flatMap((mode) =>
    RULES.flatMap((rule): Sample[] => {
      const isInForce = mode === policy.mode && policy[rule] !== undefined;
      const count = violations[mode][rule] ?? (isInForce ? 0 : undefined);
      return count === undefined ? [] : [[{ policy: name, rule, mode }, count]];
    }),
  );
}
