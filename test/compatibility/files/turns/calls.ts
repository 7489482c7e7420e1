/** Sends the steps of a history to a server, and compares the server with the model. */
import assert from "node:assert/strict";
import { Auth, KV, Lease, Maintenance } from "../../../lib/api.ts";
import type { Client } from "../../../lib/grpc.ts";
import { inWaves } from "../../../lib/waves.ts";
import type { Model, Step } from "./model.ts";

const CALLS_AT_ONCE = 50;
const KEYS_PER_RANGE = 1000;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const bytes = (text: string): Buffer => Buffer.from(text);
const textOf = (data: Uint8Array): string => Buffer.from(data).toString();
/** In seconds. No lease expires during a history. */
const ttlOf = (id: bigint): bigint => 100_000n + (id % 9973n);

function each<T>(items: readonly T[], call: (item: T) => Promise<unknown>): Promise<void> {
  return inWaves(items.length, CALLS_AT_ONCE, (i) => call(items[i]!));
}

export function send(client: Client, step: Step): Promise<unknown> {
  switch (step.kind) {
    case "put": {
      const success = step.puts.map(({ key, value, lease }) => ({
        request: { case: "requestPut" as const, value: { key: bytes(key), value, lease } },
      }));
      return client.call(KV.method.txn, { success });
    }
    case "delete": {
      const success = step.keys.map((key) => ({
        request: { case: "requestDeleteRange" as const, value: { key: bytes(key) } },
      }));
      return client.call(KV.method.txn, { success });
    }
    case "deleteRange":
      return client.call(KV.method.deleteRange, {
        key: bytes(step.from),
        rangeEnd: bytes(step.to),
      });
    case "compact":
      return client.call(KV.method.compact, { revision: step.revision, physical: step.physical });
    case "grant":
      return each(step.ids, (ID) => client.call(Lease.method.leaseGrant, { ID, TTL: ttlOf(ID) }));
    case "revoke":
      return each(step.ids, (ID) => client.call(Lease.method.leaseRevoke, { ID }));
    case "addRoles":
      return each(step.names, (name) => client.call(Auth.method.roleAdd, { name }));
    case "permit": {
      const perm = { key: bytes(step.key) };
      return each(step.names, (name) =>
        client.call(Auth.method.roleGrantPermission, { name, perm }),
      );
    }
    case "deleteRoles":
      return each(step.names, (role) => client.call(Auth.method.roleDelete, { role }));
  }
}

export async function revisionOf(client: Client): Promise<bigint> {
  return (await client.call(KV.method.range, { key: ALL_KEYS.key })).header!.revision;
}

/** The hash of all revisions that are not compacted. */
export async function hashOf(client: Client): Promise<number> {
  return (await client.call(Maintenance.method.hashKV, {})).hash;
}

/** Rejects unless the server has the model's newest and oldest revision, leases and roles. */
export async function compare(client: Client, model: Model): Promise<void> {
  const { revision, compactedRevision } = model;
  assert.deepEqual({ revision: await revisionOf(client) }, { revision });
  await comparePairs(client, model, revision);
  if (compactedRevision > 1n) {
    await comparePairs(client, model, compactedRevision);
    const older = { key: ALL_KEYS.key, revision: compactedRevision - 1n };
    await assert.rejects(client.call(KV.method.range, older), /has been compacted/);
  }
  await compareLeases(client, model);
  await compareRoles(client, model);
}

async function comparePairs(client: Client, model: Model, revision: bigint): Promise<void> {
  const pairs = model.pairsAt(revision);
  const { count } = await client.call(KV.method.range, { ...ALL_KEYS, revision, countOnly: true });
  assert.deepEqual({ revision, keys: Number(count) }, { revision, keys: pairs.length });
  for (let at = 0; at < pairs.length; at += KEYS_PER_RANGE) {
    const part = pairs.slice(at, at + KEYS_PER_RANGE);
    const range = { key: bytes(part[0]!.key), rangeEnd: bytes(`${part.at(-1)!.key}\0`), revision };
    const { kvs } = await client.call(KV.method.range, range);
    for (const [i, { value, ...expected }] of part.entries()) {
      const where = `${expected.key} at revision ${revision}`;
      const found = kvs[i] ?? assert.fail(`${where} is missing`);
      const { key, lease, createRevision, modRevision, version } = found;
      assert.deepEqual({ key: textOf(key), lease, createRevision, modRevision, version }, expected);
      assert.ok(Buffer.compare(found.value, value) === 0, `${where} has another value`);
    }
  }
}

async function compareLeases(client: Client, model: Model): Promise<void> {
  const { leases } = await client.call(Lease.method.leaseLeases, {});
  assert.deepEqual(leases.map(({ ID }) => ID).toSorted(), [...model.leases.keys()].toSorted());
  await each(leases, async ({ ID }) => {
    const { grantedTTL, keys } = await client.call(Lease.method.leaseTimeToLive, {
      ID,
      keys: true,
    });
    assert.deepEqual([grantedTTL, new Set(keys.map(textOf))], [ttlOf(ID), model.leases.get(ID)]);
  });
}

async function compareRoles(client: Client, model: Model): Promise<void> {
  const { roles } = await client.call(Auth.method.roleList, {});
  assert.deepEqual(roles.toSorted(), [...model.roles.keys()].toSorted());
  await each(roles, async (role) => {
    const { perm } = await client.call(Auth.method.roleGet, { role });
    assert.deepEqual(new Set(perm.map(({ key }) => textOf(key))), model.roles.get(role));
  });
}
