import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { auth } from "../../../client/core/index.ts";
import { changeAuth } from "./auth-change.ts";
import { permissionJson } from "./permission-json.ts";
import type { ApiRequest } from "./request.ts";
import type { PermissionJson } from "./users-types.ts";

const test = testWith({});
const ROLE = "app";
const WIDE: PermissionJson = { keys: { kind: "prefix", key: "b/" }, access: "readwrite" };
const NARROW: PermissionJson = { ...WIDE, access: "read" };

/** Grants as the dialog does. Resolves to the role's permissions after each call that changes it. */
async function grant(server: Server, wanted: PermissionJson): Promise<PermissionJson[][]> {
  const states: PermissionJson[][] = [];
  const call = async (method: typeof auth.roleGet, request: object): Promise<unknown> => {
    const response = await server.call(method, request);
    const { perm } = await server.call(RPC.Auth.RoleGet, { role: ROLE });
    if (method !== auth.roleGet) states.push(perm.map(permissionJson));
    return response;
  };
  const body = { kind: "grant-permission", role: ROLE, ...wanted };
  await changeAuth({ client: { call }, body } as unknown as ApiRequest);
  return states;
}

test("a role's only permission for a start key is narrowed in one call", async ({ leader }) => {
  const other: PermissionJson = { keys: { kind: "key", key: "a" }, access: "write" };
  await leader.call(RPC.Auth.RoleAdd, { name: ROLE });
  for (const one of [other, WIDE]) await grant(leader, one);
  assert.deepEqual(await grant(leader, NARROW), [[other, NARROW]]);
});

test("a permission is also narrowed beside another with its start key", async ({ leader }) => {
  const other: PermissionJson = { keys: { kind: "key", key: "b/" }, access: "write" };
  await leader.call(RPC.Auth.RoleAdd, { name: ROLE });
  for (const one of [other, WIDE]) await grant(leader, one);
  assert.deepEqual((await grant(leader, NARROW)).at(-1), [other, NARROW]);
});
