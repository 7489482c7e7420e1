import { bytesToKey, compareBytes, EMPTY_BYTES } from "../../../common/base/index.ts";
import type { api, KeyRange } from "../../../wire/proto/index.ts";
import { KeyRanges, Rights } from "../../../state/auth/index.ts";
import type { VerdictJson } from "./users-types.ts";

type Range = Required<KeyRange>;

/**
 * What a user may do, and through which roles. The decisions come from `Rights`, the class that
 * members use too.
 */
export class UserRights {
  readonly roles: readonly string[];
  readonly #permissions: readonly api.Permission[];
  readonly #merged: Rights;
  readonly #ofRole: readonly Rights[];

  /** `permissions` has an entry for each role of the user. */
  constructor(permissions: ReadonlyMap<string, readonly api.Permission[]>) {
    const rightsOf = (roles: readonly string[]) =>
      Rights.ofRoles(roles, (role) => permissions.get(role));
    this.roles = [...permissions.keys()];
    this.#permissions = [...permissions.values()].flat();
    this.#merged = rightsOf(this.roles);
    this.#ofRole = this.roles.map((role) => rightsOf([role]));
  }

  get isRoot(): boolean {
    return this.#merged.isRoot;
  }

  /** Each range that a role names, once, in the order of keys. */
  ranges(): Range[] {
    const idOf = ({ key, rangeEnd }: Range) =>
      `${key.length} ${bytesToKey(key)}${bytesToKey(rangeEnd)}`;
    const distinct = new Map(this.#permissions.map((range) => [idOf(range), range]));
    return [...distinct.values()].sort((a, b) => compareBytes(a.key, b.key));
  }

  /**
   * Whether the user may read the whole range. This is cheaper than `check`, which walks all
   * permissions when the access is refused.
   */
  mayRead({ key, rangeEnd }: KeyRange): boolean {
    return this.#merged.refusalToRead(key, rangeEnd) === undefined;
  }

  check(range: KeyRange): { read: VerdictJson; write: VerdictJson } {
    return {
      read: this.#verdict(range, "refusalToRead"),
      write: this.#verdict(range, "refusalToWrite"),
    };
  }

  #verdict(range: KeyRange, refusal: "refusalToRead" | "refusalToWrite"): VerdictJson {
    const allows = (rights: Rights) => rights[refusal](range.key, range.rangeEnd) === undefined;
    const roles = this.roles.filter((_, at) => allows(this.#ofRole[at]!));
    if (allows(this.#merged)) return { isAllowed: true, roles };
    // Finds out whether some key of the range is allowed. Two ranges overlap exactly if one
    // contains the first key of the other, so only first keys need a test.
    const asked = new KeyRanges([range]);
    const isPartly = [range, ...this.#permissions].some(
      ({ key }) => asked.covers(key, EMPTY_BYTES) && this.#merged[refusal](key) === undefined,
    );
    return { isAllowed: false, roles, ...(isPartly && { isPartly }) };
  }
}
