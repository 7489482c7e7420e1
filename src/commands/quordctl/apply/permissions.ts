/** Takes one role from its stored permissions to the declared ones. */
import { bytesToHex, equalBytes, readableKey } from "../../../common/base/index.ts";
import { api, FROM_KEY, isOpenEnd, prefixEnd } from "../../../wire/proto/index.ts";
import { auth } from "../../../client/core/index.ts";
import { partsOf, replacementOf } from "../../../client/permissions/index.ts";
import { type Change, type Step, step } from "./change.ts";
import { PERMISSION_FIELDS } from "./declaration.ts";

export interface PermissionChanges {
  /** These changes take no right away. */
  readonly widening: readonly Change[];
  /** These follow the others, and take away only what is not declared. */
  readonly narrowing: readonly Change[];
}

export function permissionChanges(
  name: string,
  { stored, declared }: Record<"stored" | "declared", readonly api.Permission[]>,
): PermissionChanges {
  const grant = (perm: api.Permission): Step => step(auth.roleGrantPermission, { name, perm });
  const revoke = ({ key, rangeEnd }: api.Permission): Step =>
    step(auth.roleRevokePermission, { role: name, key, rangeEnd });
  const change = (action: Change["action"], perm: api.Permission, steps: Step[]): Change => {
    return { action, kind: "role", name, detail: describe(perm), steps };
  };
  const [had, wanted, both] = [
    byRange(stored),
    byRange(declared),
    byRange([...stored, ...declared]),
  ];
  const added = [...both].filter(([id, perm]) => had.get(id)?.permType !== perm.permType);
  const byStart = Map.groupBy([...stored, ...added.map(([, perm]) => perm)], startOf);
  const unwanted = new Map([...had].filter(([id]) => !wanted.has(id)));
  const narrowing: Change[] = [];
  for (const [id, perm] of wanted) {
    if (both.get(id)!.permType === perm.permType) continue;
    // A grant is sure to replace a permission only if no other has its start key.
    if (byStart.get(startOf(perm))!.length === 1) {
      narrowing.push(change("change", perm, [grant(perm)]));
      continue;
    }
    const steps = replacementOf(perm).map((one) => ({ grant, revoke })[one.action](one.perm));
    narrowing.push(change("change", perm, steps));
    for (const part of partsOf(perm)) unwanted.delete(idOf(part));
  }
  for (const perm of unwanted.values()) narrowing.push(change("remove", perm, [revoke(perm)]));
  return { widening: added.map(([, perm]) => change("add", perm, [grant(perm)])), narrowing };
}

/** One permission for each range, which allows what all permissions for that range allow. */
function byRange(permissions: readonly api.Permission[]): Map<string, api.Permission> {
  const merged = new Map<string, api.Permission>();
  for (const perm of permissions) {
    const isSame = (merged.get(idOf(perm)) ?? perm).permType === perm.permType;
    merged.set(idOf(perm), isSame ? perm : { ...perm, permType: api.PERMISSION_TYPE.READWRITE });
  }
  return merged;
}

function startOf({ key }: api.Permission): string {
  return bytesToHex(key);
}

function idOf(perm: api.Permission): string {
  return `${startOf(perm)}-${bytesToHex(perm.rangeEnd)}`;
}

/** Such as `read prefix shop/`. */
export function describe({ permType, key, rangeEnd }: api.Permission): string {
  const [type = "unknown"] =
    Object.entries(PERMISSION_FIELDS).find(([, one]) => one === permType) ?? [];
  const start = readableKey(key);
  if (rangeEnd.length === 0) return `${type} key ${start}`;
  if (isOpenEnd(rangeEnd))
    return `${type} ${equalBytes(key, FROM_KEY) ? "all keys" : `from ${start}`}`;
  if (equalBytes(rangeEnd, prefixEnd(key))) return `${type} prefix ${start}`;
  return `${type} from ${start} to ${readableKey(rangeEnd)}`;
}
