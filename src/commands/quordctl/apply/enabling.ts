/**
 * Turns authentication on without locking root out.
 *
 * While authentication is off, no call tells whether the members take a certificate's name for a
 * user: they may lack `--client-cert-auth`, or stand behind a proxy. So if no administrator has a
 * password, a temporary one gets a password, and the certificate proves its rights by deleting that
 * user. If it is refused, the temporary user turns authentication off again. The password follows
 * from the certificate's private key, so that the next run knows it if this one is killed.
 */
import { createHmac } from "node:crypto";
import { auth } from "../../../client/core/index.ts";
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

/** With a `password`, the change goes by way of the temporary user. */
export function enabling(password?: string): Change {
  const change = { action: "change", kind: "authentication", detail: "on" } as const;
  if (password === undefined) return { ...change, steps: [ENABLE] };
  const add = step(auth.userAdd, { name: RESCUE_USER, password });
  const grant = step(auth.userGrantRole, { user: RESCUE_USER, role: ROOT });
  return { ...change, steps: [add, grant, ENABLE, DELETE_USER] };
}
