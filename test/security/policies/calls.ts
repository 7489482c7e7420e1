/** The calls that the scenarios share. */
import assert from "node:assert/strict";
import { KV, Maintenance } from "../../lib/api.ts";
import { type Client, GrpcError } from "../../lib/grpc.ts";

export const KIB = 1024;
export const MIB = 1024 * KIB;

export function put(client: Client, key: string, valueBytes = 1): Promise<unknown> {
  return client.call(KV.method.put, {
    key: Buffer.from(key),
    value: Buffer.alloc(valueBytes, "v"),
  });
}

/** The range of a prefix that ends with a slash. */
export function rangeOf(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
}

export async function countKeys(client: Client, prefix: string): Promise<number> {
  const { count } = await client.call(KV.method.range, { ...rangeOf(prefix), countOnly: true });
  return Number(count);
}

/** Compacts at the current revision, and waits until the old revisions have left the file. */
export async function compact(client: Client): Promise<void> {
  const { header } = await client.call(KV.method.range, { key: Buffer.from("any") });
  await client.call(KV.method.compact, { revision: header!.revision, physical: true });
}

export async function assertNoAlarm(client: Client): Promise<void> {
  assert.deepEqual((await client.call(Maintenance.method.alarm, {})).alarms, []);
}

/** What `assert.rejects` expects of a refusal by a limit. */
export function refusedBy(
  policy: string,
  rule: "maxBytes" | "maxKeys" | "maxDelete",
): { code: number; text: RegExp } {
  return {
    code: rule === "maxDelete" ? 9 : 8,
    text: new RegExp(`^quord: policy ${policy}, ${rule}: `),
  };
}

/** Repeats a write until it fails with `expected`, and resolves with the number of successes. */
export async function untilRefused(
  write: (i: number) => Promise<unknown>,
  expected: { readonly text: RegExp },
  writesMax: number,
): Promise<number> {
  for (let i = 0; i <= writesMax; i++) {
    try {
      await write(i);
    } catch (error) {
      if (error instanceof GrpcError && expected.text.test(error.text)) return i;
      throw error;
    }
  }
  throw new Error(`more than ${writesMax} writes have passed`);
}
