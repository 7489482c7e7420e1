/**
 * Runs in the guest: fills the member on port 2379, and prints a `LoadResult` as JSON.
 *
 *   load LOAD COUNT_MAX
 */
import { type Filled, LoadClient, type LoadName } from "../../lib/clients/memory-loads.ts";

export interface LoadResult extends Filled {
  /** The error of a get while the load is still held; empty if it was answered. */
  readonly get: string;
}

const [name, countMax] = process.argv.slice(2);
const client = new LoadClient(2379);
const filled = await client.fill(name as LoadName, Number(countMax));
const result: LoadResult = { ...filled, get: await client.get() };
console.log(JSON.stringify(result));
client[Symbol.dispose]();
