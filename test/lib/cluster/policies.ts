/** Policies of real members, written as the ordinary keys that they are. */
import { KV } from "../api.ts";
import { Policies, type PolicyStatus } from "../gen/quordpb/policies_pb.ts";
import type { Client } from "../grpc.ts";
import { until } from "../until.ts";

export const policyKey = (name: string): Buffer => Buffer.from(`quord-policies/${name}`);

/** Puts the policy through `writer`, and waits until `enforcers` have counted its prefix. */
export async function setPolicy(
  writer: Client,
  name: string,
  fields: object,
  enforcers: readonly Client[] = [writer],
): Promise<void> {
  const value = Buffer.from(JSON.stringify({ version: 1, ...fields }));
  const { header } = await writer.call(KV.method.put, { key: policyKey(name), value });
  for (const client of enforcers) {
    await until(async () => {
      const status = await statusOf(client, name);
      return status?.modRevision === header!.revision && status.isCounted;
    });
  }
}

/** What a member says about a policy; undefined if it does not list it. */
export async function statusOf(client: Client, name: string): Promise<PolicyStatus | undefined> {
  const { policies } = await client.call(Policies.method.list, {});
  return policies.find((policy) => policy.name === name);
}
