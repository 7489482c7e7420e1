import { SEE_GUIDE } from "../cluster/index.ts";
import { api, decodeMessage, REQUEST } from "../proto/index.ts";

/**
 * A log entry or a snapshot that this version cannot take over. Skipping it would make the members
 * differ. The message has the way out.
 */
export class Unsupported extends Error {}

/** `found` says where the keys are. */
export function v2Keys(found: string): Unsupported {
  return new Unsupported(
    `${found} of the v2 API, which quord does not serve. With etcd, copy the keys that you need ` +
      "to the v3 API. Then restore a backup with quordutl, or delete the v2 keys and run each " +
      `member of etcd once with --snapshot-count=1; ${SEE_GUIDE}`,
  );
}

/**
 * Before 3.5, etcd logged passwords in clear, and each member hashed them while it applied the
 * entry. That would block the event loop. Throws Unsupported if the request needs that hash.
 */
export function refuseClearPassword(
  {
    field,
    body,
    index,
  }: { readonly field: number; readonly body: Uint8Array; readonly index: number },
  isUser: (name: string) => boolean,
): void {
  const isAdd = field === REQUEST.authUserAdd;
  if (!isAdd && field !== REQUEST.authUserChangePassword) return;
  const { name, password, hashedPassword } = isAdd
    ? decodeMessage(api.AuthUserAddRequest, body)
    : decodeMessage(api.AuthUserChangePasswordRequest, body);
  if (password.length === 0 || hashedPassword.length > 0 || (isAdd && isUser(name))) return;
  throw new Unsupported(
    `log entry ${index} sets a password in the form of etcd 3.4 and earlier, which quord cannot ` +
      "apply. Run this member with etcd, write any key, stop etcd, and start quord on its " +
      `directory; ${SEE_GUIDE}`,
  );
}
