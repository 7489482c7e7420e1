/**
 * Turns authentication on without locking root out.
 *
 * While authentication is off, etcd does not tell whether it takes a certificate's name for a
 * user: it may lack `--client-cert-auth`, or stand behind a proxy. Nor does it check a password. So
 * if the file gives no administrator a password, a temporary one gets a password, and the caller
 * proves its rights by deleting that user. If the caller is refused, the temporary user turns
 * authentication off again. Its password follows from the caller's secret, so that the next run
 * knows it if this one is killed.
 *
 * With an empty `--auth-token`, no password signs in, not even the temporary one. quord says so
 * beforehand, and whom it takes the caller for. With etcd, only a sign-in afterwards finds it out.
 */
import { createHmac } from "node:crypto";
import { AUTHENTICATE, asStatusError, auth } from "../../../client/core/index.ts";
import type { Caller } from "../../../client/policies/index.ts";
import { type Change, type Step, step } from "./change.ts";
import { RESCUE_USER, ROOT } from "./declaration.ts";

/** `secret` is the caller's password, or its private key in PEM. */
export function rescuePassword(secret: string): string {
  return createHmac("sha256", secret).update(RESCUE_USER).digest("base64");
}

const ENABLE = step(auth.enable, {});
const DELETE_USER = step(auth.userDelete, { name: RESCUE_USER });

/** The steps that the temporary user takes if the caller is refused. */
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

/**
 * The change goes by way of the temporary user, who gets the `password`. A password needs `signIn`,
 * because a client that has found authentication off has no token, and may have a certificate.
 */
export function enablingWithRescue(password: string, signIn?: () => Caller): Change {
  const add = step(auth.userAdd, { name: RESCUE_USER, password });
  const grant = step(auth.userGrantRole, { user: RESCUE_USER, role: ROOT });
  const prove: Step = (caller) => DELETE_USER(signIn?.() ?? caller);
  return { ...ENABLING, steps: [add, grant, ENABLE, prove] };
}
