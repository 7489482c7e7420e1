/**
 * Turns authentication on without locking root out.
 *
 * While authentication is off, etcd does not tell whether it takes a certificate's name for a
 * user: it may lack `--client-cert-auth`, or stand behind a proxy. So if no administrator has a
 * password, a temporary one gets a password, and the certificate proves its rights by deleting that
 * user. If it is refused, the temporary user turns authentication off again. The password follows
 * from the certificate's private key, so that the next run knows it if this one is killed.
 *
 * With an empty `--auth-token`, no password signs in, not even the temporary one. quord says so
 * beforehand, and whom it takes the caller for. With etcd, only a sign-in afterwards finds it out.
 */
import { createHmac } from "node:crypto";
import { AUTHENTICATE, asStatusError, auth } from "../../../client/core/index.ts";
import { type Change, type Step, step } from "./change.ts";
import { RESCUE_USER, ROOT } from "./declaration.ts";

/** `privateKey` is in PEM. */
export function rescuePassword(privateKey: string): string {
  return createHmac("sha256", privateKey).update(RESCUE_USER).digest("base64");
}

const ENABLE = step(auth.enable, {});
const DELETE_USER = step(auth.userDelete, { name: RESCUE_USER });

/** The steps that the temporary user takes if the certificate is refused. */
export const RESCUE: readonly Step[] = [step(auth.disable, {}), DELETE_USER];

/** For a caller whose certificate is known to be an administrator's. */
export const ENABLING: Change = {
  action: "change",
  kind: "authentication",
  detail: "on",
  steps: [ENABLE],
};

/** What to tell a caller whom the cluster denies right after authentication was turned on. */
export const LOCKED_OUT: string =
  "authentication is on; if the members run with an empty --auth-token, restart them without it, and apply the file again";

/** The last step fails if neither this administrator's password nor the caller gets in. */
export function enablingByPassword(user: { name: string; password: string }): Change {
  const signIn: Step = async (caller) => {
    try {
      await caller.call(AUTHENTICATE, user);
    } catch (error) {
      if (asStatusError(error).is("authFailed")) await caller.call(auth.userList, {});
      // With only a public key, another service signs the administrator's tokens.
      else if (!asStatusError(error).is("verifyOnlyKey")) throw error;
    }
  };
  return { ...ENABLING, steps: [ENABLE, signIn] };
}

/** The change goes by way of the temporary user, who gets the `password`. */
export function enablingWithRescue(password: string): Change {
  const add = step(auth.userAdd, { name: RESCUE_USER, password });
  const grant = step(auth.userGrantRole, { user: RESCUE_USER, role: ROOT });
  return { ...ENABLING, steps: [add, grant, ENABLE, DELETE_USER] };
}
