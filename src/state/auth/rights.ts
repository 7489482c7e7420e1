import { EMPTY_BYTES } from "../../common/base/index.ts";
import { api, type ErrorName } from "../../wire/proto/index.ts";
import { KeyRanges } from "./key-ranges.ts";

const { READ, WRITE, READWRITE } = api.PERMISSION_TYPE;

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

  /** Why the user may not administer the cluster. */
  readonly refusalToAdminister: ErrorName | undefined;
  readonly #readable: KeyRanges;
  readonly #writable: KeyRanges;
  readonly #refusal: ErrorName;

  /** `refusals.keys` is the answer for keys outside the permissions. */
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
