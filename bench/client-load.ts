/** One client of `client.ts`. It answers each order with its CPU time for one call, in µs. */
import assert from "node:assert/strict";
import { Etcd3 } from "etcd3";
import { connect } from "../src/client/sdk/index.ts";

export interface Order {
  readonly call: "put" | "get";
  readonly atOnce: number;
  readonly total: number;
}

type Calls = Record<Order["call"], (key: string) => Promise<unknown>>;

const VALUE = "v".repeat(256);
const [name, endpoint = ""] = process.argv.slice(2);

function ours(): Calls {
  const client = connect({ endpoints: endpoint });
  return {
    put: (key) => client.put(key, VALUE),
    get: async (key) => assert.equal((await client.get(key))?.text, VALUE),
  };
}

function theirs(): Calls {
  const client = new Etcd3({ hosts: endpoint });
  return {
    put: (key) => client.put(key).value(VALUE).exec(),
    get: async (key) => assert.equal(await client.get(key).string(), VALUE),
  };
}

const calls = name === "quord" ? ours() : theirs();
process.on("message", async ({ call, atOnce, total }: Order) => {
  const before = process.cpuUsage();
  let sent = 0;
  const work = async (): Promise<void> => {
    while (sent < total) await calls[call](`key/${sent++ % 1_000}`);
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  const { user, system } = process.cpuUsage(before);
  process.send!((user + system) / total);
});
