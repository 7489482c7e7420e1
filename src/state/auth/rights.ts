import { EMPTY_BYTES } from "../../common/base/index.ts";
import { api, type ErrorName } from "../../wire/proto/index.ts";
import { KeyRanges } from "./key-ranges.ts";

const { READ, WRITE, READWRITE } = api.PERMISSION_TYPE;

/** The name of the user, and of the role, that may do everything. */
export const ROOT = "root";

/** The permission that the role root has, whatever is stored for that role. */
export const EVERYTHING: api.Permission = {
  permType: READWRITE,
  key: EMPTY_BYTES,
  rangeEnd: Uint8Array.of(0),
};

/** What one user may do at one revision of the users and roles. Undefined stands for "allowed". */
export class Rights {
  /** The rights of root, and of everybody while authentication is off. */
  static readonly ALL = new Rights([EVERYTHING], { admin: undefined });

  /** The rights of a user with these roles. `permissionsOf` gives undefined for a missing role. */
  static ofRoles(
    roles: readonly string[],
    permissionsOf: (role: string) => readonly api.Permission[] | undefined,
  ): Rights {
    if (roles.includes(ROOT)) return Rights.ALL;
    const permissions = roles.flatMap((role) => permissionsOf(role) ?? []);
    return new Rights(permissions, { admin: "permissionDenied" });
  }

  /** Why the user may not administer the cluster; undefined if the user may. */
  readonly refusalToAdminister: ErrorName | undefined;
  readonly #readable: KeyRanges;
  readonly #writable: KeyRanges;
  readonly #refusal: ErrorName;

  /**
   * `refusals.admin` is the error for administrative requests, or undefined to allow them.
   * `refusals.keys` is the error for keys outside the permissions, by default "permissionDenied".
   */
  constructor(
    permissions: readonly api.Permission[],
    refusals: { readonly admin: ErrorName | undefined; readonly keys?: ErrorName },
  ) {
    const allowing = (type: number): KeyRanges =>
      new KeyRanges(permissions.filter(({ permType }) => [type, READWRITE].includes(permType)));
    this.#readable = allowing(READ);
    this.#writable = allowing(WRITE);
    this.#refusal = refusals.keys ?? "permissionDenied";
    this.refusalToAdminister = refusals.admin;
  }

  get isRoot(): boolean {
    return this.refusalToAdminister === undefined;
  }

  refusalToRead(key: Uint8Array, rangeEnd = EMPTY_BYTES): ErrorName | undefined {
    return this.#readable.covers(key, rangeEnd) ? undefined : this.#refusal;
  }

  refusalToWrite(key: Uint8Array, rangeEnd = EMPTY_BYTES): ErrorName | undefined {
    return this.#writable.covers(key, rangeEnd) ? undefined : this.#refusal;
  }
}
