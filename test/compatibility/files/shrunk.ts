/**
 * etcd must be able to use a page file that quord has shrunk by itself, with a kill in the middle.
 */
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { KV, Maintenance } from "../../lib/api.ts";
import { Client } from "../../lib/grpc.ts";
import { freePort, startMember } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";
import { checkWithBbolt, databaseOf } from "./database.ts";

const MIB = 1024 * 1024;
const KEYS = 1200;
const VALUE = Buffer.alloc(50_000, "v");
/** Sizes of the file: when all writes are committed, while it shrinks, and when it has shrunk. */
const LARGE_BYTES = 60 * MIB;
const KILLED_AT_BYTES = 55 * MIB;
const SMALL_BYTES = 45 * MIB;

const keyOf = (number: number) => Buffer.from(`shrunk/${String(number).padStart(6, "0")}`);

async function fill(client: Client): Promise<void> {
  for (let first = 0; first < KEYS; first += 20) {
    const puts = Array.from({ length: 20 }, (_, i) =>
      client.call(KV.method.put, { key: keyOf(first + i), value: VALUE }),
    );
    await Promise.all(puts);
  }
}

/** Deletes nine keys of ten, spread over the store, and compacts their history. */
async function empty(client: Client): Promise<void> {
  let revision = 0n;
  for (let number = 0; number < KEYS; number++) {
    if (number % 10 === 0) continue;
    const { header } = await client.call(KV.method.deleteRange, { key: keyOf(number) });
    revision = header!.revision;
  }
  await client.call(KV.method.compact, { revision, physical: true });
}

async function contents(client: Client): Promise<unknown> {
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), keysOnly: true };
  const { kvs } = await client.call(KV.method.range, all);
  const { hash, hashRevision } = await client.call(Maintenance.method.hashKV, {});
  return { hash, hashRevision, keys: kvs.map(({ key }) => Buffer.from(key).toString()) };
}

export async function etcdOpensShrunkFile(parent: string): Promise<void> {
  const dir = join(parent, "data");
  const ports = { client: await freePort(), peer: await freePort() };
  const fileBytes = () => statSync(databaseOf(dir)).size;
  let member = await startMember("quord", { dir, ports });
  let client = new Client(member.endpoint);
  await fill(client);
  await until(() => fileBytes() > LARGE_BYTES);
  await empty(client);
  const before = await contents(client);
  await until(() => fileBytes() <= KILLED_AT_BYTES);
  client.close();
  await member.kill();
  await checkWithBbolt(dir);

  member = await startMember("quord", { dir, ports });
  await until(() => fileBytes() <= SMALL_BYTES);
  await member.stop();
  await checkWithBbolt(dir);

  member = await startMember("etcd", { dir, ports });
  client = new Client(member.endpoint);
  assert.deepEqual(await contents(client), before);
  await client.call(KV.method.put, { key: keyOf(1), value: VALUE });
  client.close();
  await member.stop();
  await checkWithBbolt(dir);
}
