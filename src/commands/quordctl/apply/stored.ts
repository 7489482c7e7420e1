/** Reads what the cluster has of the things that a file declares. */
import { randomUUID } from "node:crypto";
import type { Policy } from "../../../wire/policy/index.ts";
import { type api, CODE } from "../../../wire/proto/index.ts";
import { AUTHENTICATE, asStatusError, auth, insight } from "../../../client/core/index.ts";
import { type Caller, listPolicies } from "../../../client/policies/index.ts";
import type { Declaration, DeclaredPassword } from "./declaration.ts";

export interface Stored {
  readonly isAuthEnabled: boolean;
  /** Set if the member says that no password signs in. It is asked before authentication is on. */
  readonly certificatesOnly: api.CertificatesOnly | undefined;
  /** All roles. Only those that the file declares have their permissions. */
  readonly roles: ReadonlyMap<string, readonly api.Permission[]>;
  readonly users: ReadonlyMap<string, StoredUser>;
  /** A policy that is not valid in all parts is undefined. */
  readonly policies: ReadonlyMap<string, Policy | undefined>;
}

export interface StoredUser {
  readonly roles: readonly string[];
  /**
   * How the password compares with the file's. Only a sign-in tells, so it is `unknown` while
   * authentication is off, and for a user whose password the file leaves alone. `none`: the user
   * was added without a password, and cannot get one. `removed`: neither it nor the file has one.
   */
  readonly password: "same" | "other" | "none" | "removed" | "unknown";
}

/** Reads no users and roles for a file with only policies, so that this needs no role root. */
export async function readStored(caller: Caller, file: Declaration): Promise<Stored> {
  const roles = new Map<string, api.Permission[]>();
  const users = new Map<string, StoredUser>();
  const policies = new Map<string, Policy | undefined>();
  let isAuthEnabled = false;
  if ((file.roles ?? file.users) !== undefined) {
    for (const role of (await caller.call(auth.roleList, {})).roles)
      roles.set(
        role,
        file.roles?.has(role) ? (await caller.call(auth.roleGet, { role })).perm : [],
      );
    isAuthEnabled = (await caller.call(auth.status, {})).enabled;
    for (const name of (await caller.call(auth.userList, {})).users) {
      const user = isAuthEnabled ? file.users?.get(name) : undefined;
      users.set(name, {
        roles: (await caller.call(auth.userGet, { name })).roles,
        password: user ? await readPassword(caller, name, user.password) : "unknown",
      });
    }
  }
  if (file.policies !== undefined) {
    for (const { name, policy, problems } of (await listPolicies(caller)).policies)
      policies.set(name, problems.length === 0 ? policy : undefined);
  }
  const certificatesOnly = file.users && !isAuthEnabled ? await askForTokens(caller) : undefined;
  return { isAuthEnabled, certificatesOnly, roles, users, policies };
}

async function askForTokens(caller: Caller): Promise<Stored["certificatesOnly"]> {
  try {
    return (await caller.call(insight.peers, {})).certificatesOnly;
  } catch (error) {
    // etcd does not have this call.
    if (asStatusError(error).code === CODE.unimplemented) return undefined;
    throw error;
  }
}

/**
 * Needs authentication to be on, but no rights.
 *
 * If the file sets no password, a wrong one shows whether the user can have any. An empty one then
 * shows whether it was removed. etcd does not tell that, so there it counts as another password.
 */
export async function readPassword(
  caller: Caller,
  name: string,
  declared: DeclaredPassword,
): Promise<StoredUser["password"]> {
  if (declared.kind === "keep") return "unknown";
  if (declared.kind === "set") return compare(caller, name, declared.text);
  const found = await compare(caller, name, randomUUID());
  if (found !== "other") return found;
  return (await compare(caller, name, "")) === "none" ? "removed" : "other";
}

async function compare(
  caller: Caller,
  name: string,
  password: string,
): Promise<StoredUser["password"]> {
  try {
    await caller.call(AUTHENTICATE, { name, password });
    return "same";
  } catch (error) {
    if (asStatusError(error).is("authFailed")) return "other";
    if (asStatusError(error).is("passwordNotUsed")) return "none";
    throw error;
  }
}
