/** Users, roles and rights, as the page gets and sends them. */

export type Access = "read" | "write" | "readwrite";

/** The keys of a permission. `from` has all keys from `key` on; `range` stops before `end`. */
export interface KeysJson {
  readonly kind: "key" | "prefix" | "range" | "from" | "all";
  readonly key?: string;
  readonly keyBase64?: string;
  readonly end?: { readonly key?: string; readonly keyBase64?: string };
}

export interface PermissionJson {
  readonly keys: KeysJson;
  /** "none" is a type of permission that etcd does not define. It allows nothing. */
  readonly access: Access | "none";
}

/** `GET /api/auth` */
export interface AuthJson {
  readonly isEnabled: boolean;
  /** The person has the role root, or authentication is off. */
  readonly mayManage: boolean;
}

/** A part of a list. `?skip=NEXT` asks for the next part. */
export interface PageJson<T> {
  readonly items: readonly T[];
  readonly total: number;
  readonly next?: number;
}

/** One user in the page that `GET /api/users?q=` returns. */
export interface UserJson {
  readonly name: string;
  readonly roles: readonly string[];
}

/** One role in the page that `GET /api/roles?q=` returns. */
export interface RoleJson {
  readonly name: string;
  readonly firstPermissions: readonly PermissionJson[];
  readonly permissionCount: number;
}

/** `GET /api/role?name=` */
export type RolePermissionsJson = PageJson<PermissionJson>;

/**
 * The answer to `GET /api/holders?role=`. The pages run over all users, but `items` names only
 * those of the page who have the role.
 */
export type HoldersJson = PageJson<string>;

export interface VerdictJson {
  readonly isAllowed: boolean;
  /**
   * The roles that each allow the access on their own. Empty if it takes several roles together.
   */
  readonly roles: readonly string[];
  /** The access is allowed for some of the keys, but not for all. */
  readonly isPartly?: true;
}

/** `GET /api/check?user=&key=|prefix=`: whether a user may read and write all keys of a range. */
export interface RightJson {
  readonly keys: KeysJson;
  readonly read: VerdictJson;
  readonly write: VerdictJson;
}

/** The answer to `GET /api/user?name=`: one item for each range that a role of the user names. */
export interface UserRightsJson extends PageJson<RightJson> {
  readonly roles: readonly string[];
  readonly isRoot: boolean;
}

/** The body of `POST /api/auth`. A user without a password signs in with a certificate. */
export type AuthChange =
  | { readonly kind: "enable" }
  | { readonly kind: "disable" }
  | { readonly kind: "add-user"; readonly user: string; readonly password?: string }
  | { readonly kind: "delete-user"; readonly user: string }
  | { readonly kind: "set-password"; readonly user: string; readonly password: string }
  | { readonly kind: "grant-role"; readonly user: string; readonly role: string }
  | { readonly kind: "revoke-role"; readonly user: string; readonly role: string }
  | { readonly kind: "add-role"; readonly role: string }
  | { readonly kind: "delete-role"; readonly role: string }
  | ({ readonly kind: "grant-permission"; readonly role: string } & PermissionJson)
  | { readonly kind: "revoke-permission"; readonly role: string; readonly keys: KeysJson };
