import { quoteText, textToBytes } from "../../../common/base/index.ts";
import { formatSize, type Policy } from "../../../wire/policy/index.ts";
import { type KeyRange, prefixRange } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import type { UnaryCall } from "../unary-call.ts";
import { keysText } from "./limits.ts";
import { mayRead } from "./preview.ts";

/** With the time for the schema, the answer still comes before clients give up. */
const MEASURE_MS_MAX = 1000;

/** A sentence for each limit of a new policy that would stop requests with the keys of today. */
export async function stopsOf(
  context: HandlerContext,
  policy: Policy,
  call: UnaryCall,
): Promise<string[]> {
  const { maxBytes = Infinity, maxKeys = Infinity, maxDelete = Infinity } = policy;
  if (Math.min(maxBytes, maxKeys, maxDelete) === Infinity) return [];
  const prefix = textToBytes(policy.prefix);
  const name = quoteText(policy.prefix);
  if (!mayRead(context.authorizer.rightsOf(call.caller), { prefix }))
    return [`the limits were not compared with ${name}: the caller may not read all of it`];
  const range = prefixRange(prefix);
  const keys = context.state.store.count(range.key, range.rangeEnd);
  const verb = policy.mode === "warn" ? "warns of" : "refuses";
  const has = `${name} has ${keysText(keys)}`;
  const stops: string[] = [];
  if (maxBytes !== Infinity) {
    const { bytes, isAll } = await storedBytes(context, range);
    const takes = `${name} takes ${isAll ? "" : "at least "}${formatSize(bytes)} with its history`;
    if (bytes >= maxBytes)
      stops.push(`maxBytes ${verb} every put: ${takes}, and may take ${formatSize(maxBytes)}`);
    else if (!isAll)
      stops.push(`maxBytes may be reached: ${takes}, and was not counted to its end`);
  }
  if (keys >= maxKeys) stops.push(`maxKeys ${verb} every new key: ${has}, and may have ${maxKeys}`);
  if (keys > maxDelete) {
    const what =
      maxDelete === 0 ? "every delete, also the release of a lock" : "a delete of the whole prefix";
    stops.push(`maxDelete ${verb} ${what}: ${has}`);
  }
  return stops;
}

async function storedBytes(
  { member, state }: HandlerContext,
  { key, rangeEnd }: Required<KeyRange>,
): Promise<{ bytes: number; isAll: boolean }> {
  const total = { keys: 0, currentBytes: 0, storedBytes: 0 };
  const deadline = member.now() + MEASURE_MS_MAX;
  for (const miss of state.store.measureUsage(key, rangeEnd, () => total)) {
    if (member.now() > deadline) return { bytes: total.storedBytes, isAll: false };
    await member.slicer.giveWay(miss);
  }
  return { bytes: total.storedBytes, isAll: true };
}
