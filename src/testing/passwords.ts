import type { PasswordPort } from "../rpc/index.ts";

/** bcrypt without a thread. At the lowest cost a hash takes far less time than a thread's start. */
export function inlinePasswords(cost: number): PasswordPort {
  return {
    hash: (password) => import("bcryptjs").then(({ hashSync }) => hashSync(password, cost)),
    matches: (password, hash) =>
      import("bcryptjs")
        .then(({ compareSync }) => compareSync(password, hash))
        // A client may have stored any text as the hash.
        .catch(() => false),
  };
}
