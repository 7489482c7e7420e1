import { api, decodeMessage, REQUEST, withAnyText } from "../../wire/proto/index.ts";
import { SEE_GUIDE } from "../cluster/index.ts";

/**
 * A log entry or a snapshot that this version cannot take over. Skipping it would make the members
 * differ. The message says what the operator can do.
 */
export class Unsupported extends Error {}

/** The error for keys of the v2 API. `found` says where they are. */
export function v2Keys(found: string): Unsupported {
  return new Unsupported(
    `${found} of the v2 API, which quord does not serve. With etcd, copy the keys that you need ` +
      "to the v3 API. Then restore a backup with quordutl, or delete the v2 keys and run each " +
      `member of etcd once with --snapshot-count=1; ${SEE_GUIDE}`,
  );
}

/** A request that sets a password without its hash. */
export interface ClearPassword {
  readonly name: string;
  /** Whether the request adds the user. */
  readonly isAdd: boolean;
}

/**
 * The request's user, if the request sets a password in clear and without its hash; otherwise
 * undefined. Before 3.5, etcd logged passwords in clear, and each member hashed them while it
 * applied the entry. quord does not, because hashing would block the event loop.
 */
export function clearPasswordIn(field: number, body: Uint8Array): ClearPassword | undefined {
  const isAdd = field === REQUEST.authUserAdd;
  if (!isAdd && field !== REQUEST.authUserChangePassword) return undefined;
  const added = isAdd ? decodeMessage(withAnyText(api.AuthUserAddRequest), body) : undefined;
  // A user with `noPassword` needs no hash. Every release of etcd logs a password that the client
  // sent anyway, and ignores it.
  if (added?.options?.noPassword) return undefined;
  const { name, password, hashedPassword } =
    added ?? decodeMessage(withAnyText(api.AuthUserChangePasswordRequest), body);
  return password.length > 0 && hashedPassword.length === 0 ? { name, isAdd } : undefined;
}

/**
 * Throws Unsupported for an entry with a password in clear. Returns instead if the entry adds a
 * user that exists already, because such an entry fails before it needs the hash.
 */
export function refuseClearPassword(
  { name, isAdd }: ClearPassword,
  index: number,
  isUser: (name: string) => boolean,
): void {
  if (isAdd && isUser(name)) return;
  throw new Unsupported(
    `log entry ${index} sets a password in the form of etcd 3.4 and earlier, which quord cannot ` +
      "apply. Run this member with etcd, write any key, stop etcd, and start quord on its " +
      `directory; ${SEE_GUIDE}`,
  );
}
