/** Claims about the types of `quord/client`. `npm run check` compiles this file; nothing runs it. */
import * as v from "valibot";
import { z } from "zod";
import {
  type Client,
  compare,
  connect,
  type ConnectOptions,
  type DeleteResult,
  type Entry,
  op,
  type PutOptions,
  type PutResult,
  type TxnResult,
  watchConfig,
} from "../../../src/client/sdk/index.ts";

type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

/** `typeOf(value).is<T>(true)` compiles only if the value has exactly the type T. */
declare function typeOf<A>(value: A): { is<B>(same: Same<A, B>): void };
declare const client: Client;

const inner = client.txn().do(op.count({ prefix: "" }));
const answer = await client
  .txn()
  .if(compare.missing("k"))
  .do(op.put("k", "1"), op.get("k"))
  .do(op.txn(inner))
  .else(op.range({ from: "a" }), op.delete("k"))
  .commit();
if (answer.succeeded)
  typeOf(answer.results).is<[PutResult, Entry | undefined, TxnResult<[number], []>]>(true);
else typeOf(answer.results).is<[Entry[], DeleteResult]>(true);

const Port = z.object({ port: z.string().transform(Number) });
typeOf(await client.getJson("k", Port)).is<{ port: number } | undefined>(true);
typeOf(await (await client.get("k"))!.json(v.array(v.boolean()))).is<boolean[]>(true);
typeOf(await (await client.get("k"))!.json()).is<unknown>(true);
await client.putJson("k", { port: "80" }, { schema: Port });
const config = await watchConfig(client, "p/", Port, {
  onChange: ({ port }) => typeOf(port).is<number>(true),
});
typeOf(config.value).is<{ port: number }>(true);

for await (const event of client.watch("k")) {
  if (event.type === "put") typeOf(event.entry).is<Entry>(true);
  // @ts-expect-error A delete has no entry.
  void event.entry.text;
}

// @ts-expect-error The results depend on the branch.
void answer.results[0].revision;
// @ts-expect-error A key may be missing.
void (await client.get("k")).text;
// @ts-expect-error A number is no value.
await client.put("k", 1);
// @ts-expect-error JSON is stored as the schema's input.
await client.putJson("k", { port: 80 }, { schema: Port });
// @ts-expect-error The lease was not awaited.
await client.put("k", "1", { lease: client.lease() });
// @ts-expect-error A call of the client is no operation.
client.txn().do(client.put("k", "1"));
// @ts-expect-error An operation is no condition.
client.txn().if(op.get("k"));
// @ts-expect-error etcd has no such relation.
compare.version("k", ">=", 1);
// @ts-expect-error `get` reads one key.
await client.get({ prefix: "k" });
// @ts-expect-error Only the client can be closed.
await client.namespace("n/").close();
// @ts-expect-error The cluster changes the configuration.
config.value = { port: 1 };
// @ts-expect-error Endpoints are required.
connect({});
// @ts-expect-error A prefix has no bound.
await client.delete({ prefix: "log/", to: "log/2024" });
// @ts-expect-error A key has one lease.
await client.put("k", "1", { lease: 1n, keepLease: true });
// @ts-expect-error The same for JSON.
await client.putJson("k", 1, { keepLease: true, ttl: 5 });
// @ts-expect-error The same in a transaction.
op.put("k", "1", { keepLease: true, lease: 1n });
// @ts-expect-error A transaction grants no lease.
op.put("k", "1", { ttl: 5 });
// @ts-expect-error The option is misspelled.
await client.put("k", "1", { previous: true, TTL: 5 });
// @ts-expect-error A number is no value.
await client.update("k", () => 1);

declare const passedOn: PutOptions | undefined;
await client.put("k", "1", passedOn);
await client.putJson<number>("k", 1, { ...passedOn, schema: z.number() });
await client.put("k", "1", passedOn ? { ttl: 5 } : { lease: 1n });
op.put("k", "1", passedOn);
interface Expiring extends PutOptions {
  readonly ttl: number;
}
await client.put("k", "1", { ...passedOn, ttl: 5 } satisfies Expiring);
await client.put("k", "1", { lease: passedOn?.lease, ttl: passedOn?.ttl });
export const generic = <O extends PutOptions>(options: O) => client.put("k", "1", options);
typeOf(await client.withLock("l", async ({ token }) => token)).is<number>(true);

declare const settings: ConnectOptions;
connect({ ...settings, tls: { caFile: settings.tls?.caFile }, token: settings.token?.trim() });
connect({ ...settings, user: () => ({ name: "app", password: settings.user!.password }) });
