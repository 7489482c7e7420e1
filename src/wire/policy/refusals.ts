import { CODE, type Failure } from "../proto/index.ts";

/** The fields of a policy that a request can break. */
export const RULES = ["maxBytes", "maxKeys", "maxDelete", "parse", "schema"] as const;
export type Rule = (typeof RULES)[number];

/** No client retries these codes in a loop, or takes them for a member that is down. */
const CODES: Readonly<Record<Rule, number>> = {
  maxBytes: CODE.resourceExhausted,
  maxKeys: CODE.resourceExhausted,
  maxDelete: CODE.failedPrecondition,
  parse: CODE.invalidArgument,
  schema: CODE.invalidArgument,
};

/**
 * The error for a request that breaks a rule, such as `quord: policy shop, maxKeys: DETAIL`. The
 * request was not written. `detail` gives the figure and the way out.
 */
export function refusal(policy: string, rule: Rule, detail: string): Failure {
  return { code: CODES[rule], message: `quord: policy ${policy}, ${rule}: ${detail}` };
}

/** The policy and the rule that the message of a `refusal` names; undefined for other messages. */
export function ruleOfRefusal(message: string): { policy: string; rule: Rule } | undefined {
  const [, policy, name] = /^quord: policy ([\w.-]{1,63}), (\w{1,16}): /.exec(message) ?? [];
  const rule = RULES.find((known) => known === name);
  return policy === undefined || rule === undefined ? undefined : { policy, rule };
}

/** The error for a put of a policy's key whose value is no policy. */
export function brokenPolicy(name: string, problems: readonly string[]): Failure {
  const message = `quord: the policy ${name} is not valid: ${problems.join("; ")}`;
  return { code: CODE.invalidArgument, message };
}
