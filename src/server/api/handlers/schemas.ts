/** The calls that ask what a schema thinks of values. They write nothing and count no violation. */
import { copyBytes } from "../../../common/base/index.ts";
import {
  brokenPolicy,
  nameProblem,
  policyKey,
  policyNameOf,
  readStoredPolicy,
} from "../../../wire/policy/index.ts";
import { api, decodeMessage, type ErrorName, fail } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import { stopsOf } from "../policies/stops.ts";
import { Trial } from "../schemas/trial.ts";
import type { UnaryCall } from "../unary-call.ts";

/** More than any valid name has, so that a name which is cut is still refused. */
const NAME_LENGTH_SHOWN = 128;

export function check(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  if (!context.memory.admits(bytes.length)) return call.fail(fail("tooManyRequests"));
  const pair = decodeMessage(api.PolicyCheckRequest, copyBytes(bytes));
  const denial = pair.key.length === 0 ? "emptyKey" : refusalToWrite(context, pair.key, call);
  if (denial !== undefined) return call.fail(fail(denial));
  context.member.spawn(judge(context, pair, call));
}

async function judge(context: HandlerContext, pair: api.PolicyCheckRequest, call: UnaryCall) {
  const verdicts: api.SchemaVerdict[] = [];
  const bytes = pair.key.length + pair.value.length;
  for (const enforced of context.guard.schemas.describing(pair)) {
    const asker = { owner: enforced.name, bytes, isWanted: () => call.isOpen };
    const breach = await context.guard.schemas.firstBreach(enforced, [pair], asker);
    if (breach !== undefined && "code" in breach) return call.fail(breach);
    if (breach === undefined && enforced.policy.schema === undefined) continue;
    const onlyWarns = enforced.policy.mode === "warn";
    verdicts.push({ policy: enforced.name, problem: breach?.problem ?? "", onlyWarns });
  }
  context.reply(call, api.PolicyCheckResponse, { header: context.header(), verdicts });
}

export function tryPolicy(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const request = decodeMessage(api.PolicyTryRequest, bytes);
  const key = policyKey(request.name.slice(0, NAME_LENGTH_SHOWN));
  const denial = refusalToWrite(context, key, call);
  if (denial !== undefined) return call.fail(fail(denial));
  const name = policyNameOf(key);
  const badName = nameProblem(name);
  if (badName !== undefined) return call.fail(brokenPolicy(name, [badName]));
  const { policy, problems } = readStoredPolicy(request.policy);
  if (policy === undefined || problems.length > 0) return call.fail(brokenPolicy(name, problems));
  const answer = async (): Promise<void> => {
    const findings = await new Trial(context, policy, call).run(name);
    if ("code" in findings) return call.fail(findings);
    const stops = await stopsOf(context, policy, call);
    context.reply(call, api.PolicyTryResponse, { header: context.header(), ...findings, stops });
  };
  context.linearizable(call, () => context.member.spawn(answer()));
}

function refusalToWrite(
  { authorizer }: HandlerContext,
  key: Uint8Array,
  { caller }: UnaryCall,
): ErrorName | undefined {
  return authorizer.rightsOf(caller).refusalToWrite(key) ?? authorizer.refusalOfRevision(caller);
}
