import type { AuthChange } from "../../../console/api/users-types.ts";

export interface AuthState {
  /** Whether authentication is on. */
  readonly isEnabled: boolean;
  /** The console's user; undefined if it has none, or only the name in a certificate. */
  readonly user: string | undefined;
  readonly isTeam: boolean;
}

/** A warning if the change can lock this user or others out; undefined if it cannot. */
export function lockoutOf(
  change: AuthChange,
  { isEnabled, user, isTeam }: AuthState,
): string | undefined {
  if (change.kind === "enable") {
    const own =
      user === undefined
        ? "This console has no user: unless its certificate names one, you must start it again with --user."
        : "This console then has only the rights of its user, and only if its password is right.";
    return `Each client without a user is refused from then on. ${own} Make sure that you know the password of root.`;
  }
  if (!isEnabled) return undefined;
  if (change.kind === "disable") {
    const own = isTeam ? " This console needs users, so it will sign everybody out, you too." : "";
    return `Anybody who reaches the cluster can then read and change everything.${own}`;
  }
  if (!("user" in change) || (user !== undefined && change.user !== user)) return undefined;
  const who =
    user === undefined
      ? "If this console's certificate names this user,"
      : "This is your own user, so";
  if (change.kind === "delete-user") return `${who} you lose all access at once.`;
  if (change.kind === "revoke-role" && change.role === "root")
    return `${who} you cannot take this back yourself.`;
  if (change.kind !== "set-password" || user === undefined) return undefined;
  return `${who} you must then ${isTeam ? "sign in" : "start the console"} again with the new password.`;
}
