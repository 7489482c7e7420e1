import { compareBytes, equalBytes, keyAfter } from "../../common/base/index.ts";
import { api, isOpenEnd } from "../../wire/proto/index.ts";

/** One call that changes a role. A revoke removes all permissions for exactly these keys. */
interface PermissionStep {
  readonly action: "grant" | "revoke";
  readonly perm: api.Permission;
}

/** Whether both permissions are for exactly the same keys, with different access. */
export function isOtherAccess(a: api.Permission, b: api.Permission): boolean {
  return (
    a.permType !== b.permType && equalBytes(a.key, b.key) && equalBytes(a.rangeEnd, b.rangeEnd)
  );
}

/**
 * Whether `granted` looks like a narrower form of `older`, which has the same start key. Reading of
 * one range beside writing of another is two separate permissions, and does not count.
 */
export function allowsMore(older: api.Permission, granted: api.Permission): boolean {
  const { READWRITE } = api.PERMISSION_TYPE;
  if (!equalBytes(older.key, granted.key)) return false;
  if (older.permType === granted.permType) return endsLater(older, granted);
  if (granted.permType === READWRITE) return false;
  return older.permType === READWRITE || isOtherAccess(older, granted);
}

function endsLater(a: api.Permission, b: api.Permission): boolean {
  if (isOpenEnd(b.rangeEnd)) return false;
  // The end of a single key is empty, and so comes before all others.
  return isOpenEnd(a.rangeEnd) || compareBytes(a.rangeEnd, b.rangeEnd) > 0;
}

/**
 * The steps that make `perm` the role's only permission for its keys. Meanwhile the role keeps what
 * `perm` allows, through `partsOf`.
 */
export function replacementOf(perm: api.Permission): PermissionStep[] {
  const grant = (one: api.Permission): PermissionStep => ({ action: "grant", perm: one });
  const revoke = (one: api.Permission): PermissionStep => ({ action: "revoke", perm: one });
  const parts = partsOf(perm);
  return [...parts.map(grant), revoke(perm), grant(perm), ...parts.map(revoke)];
}

/** Permissions for the same keys, in ranges that no file can declare, since they have a NUL byte. */
export function partsOf(perm: api.Permission): api.Permission[] {
  const second = keyAfter(perm.key);
  const first = { ...perm, rangeEnd: second };
  return perm.rangeEnd.length === 0 ? [first] : [first, { ...perm, key: second }];
}
