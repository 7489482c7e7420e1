/** Small puts for members whose CPU times are compared. */
import { randomBytes } from "node:crypto";
import { Client, dial, kv, LONG_LIVED_CLIENT } from "../../src/client/core/index.ts";
import type { Member } from "../../test/lib/processes.ts";
import { inWaves } from "../../test/lib/waves.ts";

export const WARM_UP_PUTS = 30_000;
/** The members alternate in rounds of this many puts, so that their batches are alike. */
const ROUND_PUTS = 200;

export const clientOf = ({ endpoint }: Pick<Member, "endpoint">): Client =>
  new Client({ ...LONG_LIVED_CLIENT, endpoints: [endpoint], dial });

/** Gives each client the same `count` puts of 256 random bytes, `atOnce` at a time. */
export async function putSmall(
  clients: readonly Client[],
  count: number,
  atOnce: number = ROUND_PUTS,
): Promise<void> {
  for (let done = 0; done < count; done += ROUND_PUTS) {
    const noise = randomBytes(ROUND_PUTS * 256);
    const puts = Array.from({ length: ROUND_PUTS }, (_, at) => ({
      key: Buffer.from(`key/${(done + at) % 10_000}`),
      value: noise.subarray(at * 256, (at + 1) * 256),
    }));
    for (const client of clients) {
      await inWaves(ROUND_PUTS, atOnce, (at) => client.call(kv.put, puts[at]!));
    }
  }
}
