/** Reads users, roles and rights. The cluster decides who may see them. */
import { bytesToText, equalBytes } from "../../../common/base/index.ts";
import type { api, ErrorName } from "../../../wire/proto/index.ts";
import { auth, pipelined, prefixRange, StatusError } from "../../../client/core/index.ts";
import { EVERYTHING, ROOT } from "../../../state/auth/index.ts";
import { keyJson, Problem, rangeOf, shown } from "../../../server/http-api/index.ts";
import { keysJson, permissionJson } from "./permission-json.ts";
import type { ApiRequest } from "./request.ts";
import type { Readable } from "./search-types.ts";
import { UserRights } from "./user-rights.ts";
import type * as Json from "./users-types.ts";

const PAGE_ITEMS = 100;
/** etcd cannot list the holders of a role, so each page asks this many users for their roles. */
const PAGE_ASKED = 1000;
const FIRST_PERMISSIONS = 3;
const READABLE_MAX = 50;
const DENIED = ["permissionDenied", "userEmpty", "userNotFound"] as const;

type Caller = Pick<ApiRequest, "client" | "context">;

export async function showAuth({ client, context }: ApiRequest): Promise<Json.AuthJson> {
  // etcd reports the status only to root. It refuses others only while authentication is on, so a
  // refusal means "enabled".
  const [status, roles] = await Promise.all([
    unless(client.call({ ...auth.status, retry: "repeatable" }, {}, context), ...DENIED),
    unless(client.call(auth.roleList, {}, context), ...DENIED),
  ]);
  return { isEnabled: status?.enabled ?? true, mayManage: roles !== undefined };
}

export async function listUsers(request: ApiRequest): Promise<Json.PageJson<Json.UserJson>> {
  const { users } = await request.client.call(auth.userList, {}, request.context);
  const page = pageOf(request, matching(request, users));
  return { ...page, items: await withRoles(request, page.items) };
}

export async function listHolders(request: ApiRequest): Promise<Json.HoldersJson> {
  const role = nameIn(request, "role");
  const { users } = await request.client.call(auth.userList, {}, request.context);
  const page = pageOf(request, users, PAGE_ASKED);
  const asked = await withRoles(request, page.items);
  const holders = asked.filter(({ roles }) => roles.includes(role));
  return { ...page, items: holders.map(({ name }) => name) };
}

export async function listRoles(request: ApiRequest): Promise<Json.PageJson<Json.RoleJson>> {
  const { roles } = await request.client.call(auth.roleList, {}, request.context);
  const page = pageOf(request, matching(request, roles));
  const items = pipelined(page.items, async (name) => {
    const all = (await permissionsOf(request, name)) ?? [];
    const firstPermissions = all.slice(0, FIRST_PERMISSIONS).map(permissionJson);
    return { name, firstPermissions, permissionCount: all.length };
  });
  return { ...page, items: await Array.fromAsync(items) };
}

export async function showRole(request: ApiRequest): Promise<Json.RolePermissionsJson> {
  const name = nameIn(request, "name");
  const permissions = await permissionsOf(request, name);
  if (permissions === undefined) throw new Problem(404, `there is no role ${shown(name)}`);
  const page = pageOf(request, permissions);
  return { ...page, items: page.items.map(permissionJson) };
}

export async function showUser(request: ApiRequest): Promise<Json.UserRightsJson> {
  const rights = await rightsOf(request, nameIn(request, "name"));
  const page = pageOf(request, rights.ranges());
  const items = page.items.map((range) => ({ keys: keysJson(range), ...rights.check(range) }));
  return { ...page, items, roles: rights.roles, isRoot: rights.isRoot };
}

export async function checkKeys(request: ApiRequest): Promise<Json.RightJson> {
  const range = rangeOf(request.query);
  const rights = await rightsOf(request, nameIn(request, "user"));
  return { keys: keysJson(range), ...rights.check(range) };
}

/**
 * The first `READABLE_MAX` keys and prefixes that the signed-in user may read, found from their
 * roles, which every user may look up. Other kinds of range are left out, since the tree of keys
 * cannot show them.
 */
export async function readableKeys(request: ApiRequest): Promise<Readable> {
  const { name } = request.principal;
  if (name === undefined) return { ranges: [] };
  const rights = await rightsOf(request, name);
  const ranges: Readable["ranges"][number][] = [];
  for (const range of rights.ranges()) {
    const isPrefix = equalBytes(range.rangeEnd, prefixRange(range.key).rangeEnd!);
    if ((!isPrefix && range.rangeEnd.length > 0) || !rights.mayRead(range)) continue;
    if (ranges.push({ ...keyJson(range.key), isPrefix }) === READABLE_MAX) break;
  }
  return { ranges };
}

export async function rightsOf(request: Caller, name: string): Promise<UserRights> {
  const roles = await rolesOf(request, name);
  if (roles === undefined) throw new Problem(404, `there is no user ${shown(name)}`);
  const entries = pipelined(
    roles,
    async (role) => [role, (await permissionsOf(request, role)) ?? []] as const,
  );
  return new UserRights(new Map(await Array.fromAsync(entries)));
}

/** Adds each user's roles. A user who was deleted since the listing gets none. */
function withRoles(request: ApiRequest, names: readonly string[]): Promise<Json.UserJson[]> {
  const userOf = async (name: string) => ({ name, roles: (await rolesOf(request, name)) ?? [] });
  return Array.fromAsync(pipelined(names, userOf));
}

async function rolesOf({ client, context }: Caller, name: string) {
  return (await unless(client.call(auth.userGet, { name }, context), "userNotFound"))?.roles;
}

/**
 * The permissions of a role; undefined if it does not exist. The role root always has all
 * permissions, since a user may have it although nobody has created it.
 */
async function permissionsOf(
  { client, context }: Caller,
  role: string,
): Promise<readonly api.Permission[] | undefined> {
  const found = await unless(client.call(auth.roleGet, { role }, context), "roleNotFound");
  return role === ROOT ? [EVERYTHING] : found?.perm;
}

/** Resolves with undefined if the call fails with one of these errors. */
async function unless<T>(call: Promise<T>, ...names: ErrorName[]): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof StatusError && names.some((name) => error.is(name))) return undefined;
    throw error;
  }
}

function nameIn({ query }: ApiRequest, parameter: string): string {
  const bytes = query.bytes(parameter);
  if (bytes === undefined) throw new Problem(400, `the parameter ${parameter} is missing`);
  return bytesToText(bytes);
}

function matching(request: ApiRequest, names: readonly string[]): readonly string[] {
  if (!request.query.names.includes("q")) return names;
  const part = nameIn(request, "q").toLowerCase();
  return names.filter((name) => name.toLowerCase().includes(part));
}

function pageOf<T>({ query }: ApiRequest, all: readonly T[], size = PAGE_ITEMS): Json.PageJson<T> {
  const skip = query.number("skip", { min: 0 }) ?? 0;
  const next = skip + size;
  return { items: all.slice(skip, next), total: all.length, ...(next < all.length && { next }) };
}
