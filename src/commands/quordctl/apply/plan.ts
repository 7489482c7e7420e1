/**
 * Lists the changes that make a cluster match a file, in order. The API has no transactions
 * for users and roles, so the order keeps the promises: all rights are given before any is taken,
 * and from the state after any write, a new plan leads to the same end.
 */
import { isDeepStrictEqual } from "node:util";
import { textToBytes } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import {
  encodePolicy,
  nameProblem,
  type Policy,
  readStoredPolicy,
} from "../../../wire/policy/index.ts";
import { auth } from "../../../client/core/index.ts";
import { type Caller, deletePolicy } from "../../../client/policies/index.ts";
import { type Change, type Difference, shown, type Step, step } from "./change.ts";
import { type Declaration, type DeclaredUser, RESCUE_USER, ROOT } from "./declaration.ts";
import { ENABLING, enablingByPassword, enablingWithRescue } from "./enabling.ts";
import { permissionChanges } from "./permissions.ts";
import type { Stored, StoredUser } from "./stored.ts";

/** Who runs the command. That is unknown with a token, and without any credentials. */
export type Operator = KnownOperator | { readonly kind: "unknown"; readonly name?: undefined };

export interface KnownOperator {
  readonly kind: "certificate" | "password";
  readonly name: string;
  /** See `enabling.ts`. */
  readonly rescuePassword: string;
  /** Makes a caller that signs in anew, if the operator has a password. */
  readonly signIn?: () => Caller;
}

export interface Situation {
  readonly file: Declaration;
  readonly stored: Stored;
  readonly operator: Operator;
  readonly prune: boolean;
  /** Unlisted users with this role are deleted even without `prune`. */
  readonly pruneRole?: string | undefined;
}

export interface Plan {
  /** The policies to write. They come first, so that a new team never works without its limits. */
  readonly policies: readonly PolicyWrite[];
  /** All policies of the file, also those that are stored already. */
  readonly policyNames: readonly string[];
  readonly changes: readonly Change[];
  /** The deletions that `--prune` would add. */
  readonly kept: readonly Change[];
  readonly warnings: readonly string[];
  /** The users who must have no password. That shows only when the changes have been made. */
  readonly uncheckedUsers: readonly string[];
}

export interface PolicyWrite extends Difference {
  readonly name: string;
  readonly policy: Policy;
}

/** Makes no call. Throws `Exit` if the file cannot be applied safely. */
export function planOf(given: Situation): Plan {
  const situation = withRoot(given);
  checkUsers(situation);
  checkUnstatedPasswords(situation);
  checkRemovedPasswords(situation);
  checkUnknownOperator(situation);
  const { file, stored, operator } = situation;
  const roles = [...(file.roles ?? [])].map(([name, declared]) =>
    permissionChanges(name, { stored: stored.roles.get(name) ?? [], declared }),
  );
  const users = [...(file.users ?? [])].map(([name, user]) => userChanges(name, user, stored));
  const passwords = users.flatMap(({ password = [] }) => password);
  const deletions = deletionsOf(situation);
  const isDue = ({ kind, name }: Change): boolean =>
    kind === "user" ? isPruned(name!, situation) : situation.prune;
  const changes = [
    ...(stored.users.has(RESCUE_USER) ? [deletion("user", RESCUE_USER)] : []),
    ...newRoles(situation),
    ...roles.flatMap(({ widening }) => widening),
    ...users.flatMap(({ granted = [] }) => granted),
    ...users.flatMap(({ revoked = [] }) => revoked),
    ...roles.flatMap(({ narrowing }) => narrowing),
    ...users.flatMap(({ created = [] }) => created),
    ...deletions.filter(isDue),
    // A new password ends its user's tokens, so the operator's own comes last.
    ...passwords.filter(({ name }) => name !== operator.name),
    ...passwords.filter(({ name }) => name === operator.name),
    ...(file.users?.size && !stored.isAuthEnabled ? [safeEnabling(situation)] : []),
  ];
  return {
    policies: [...policyWrites(situation)],
    policyNames: [...(file.policies?.keys() ?? [])],
    changes,
    kept: deletions.filter((change) => !isDue(change)),
    warnings: [...passwordWarnings(given)],
    uncheckedUsers: usersWithUnstated("unknown", situation),
  };
}

/** Asks the file for a decision on the passwords of these users. */
export function unstatedPasswordsText(names: readonly string[]): string {
  const users = `the ${names.length === 1 ? "user" : "users"} ${names.map(shown).join(", ")}`;
  return `the file does not say whether the password of ${users} stays; write keepPassword: true to keep it, or keepPassword: false to remove it`;
}

/** Authentication needs the user root with the role root. A stored root otherwise stays as it is. */
function withRoot(situation: Situation): Situation {
  const { file, stored } = situation;
  const old = stored.users.get(ROOT);
  if (stored.isAuthEnabled || !file.users?.size || file.users.has(ROOT) || old === undefined)
    return situation;
  const root: DeclaredUser = {
    roles: [...new Set([...old.roles, ROOT])],
    password: { kind: "keep" },
  };
  return { ...situation, file: { ...file, users: new Map([[ROOT, root], ...file.users]) } };
}

function checkUsers(situation: Situation): void {
  const { file, stored, operator, prune } = situation;
  const keepsRoles = !prune || file.roles === undefined;
  const willExist = (role: string): boolean =>
    role === ROOT || file.roles?.has(role) === true || (keepsRoles && stored.roles.has(role));
  for (const [name, { roles, password }] of file.users ?? []) {
    const missing = roles.find((role) => !willExist(role));
    if (missing !== undefined)
      refuse(`the user ${shown(name)} has the role ${shown(missing)}, which the file lacks`);
    if (password.kind === "set" && stored.users.get(name)?.password === "none") {
      refuse(
        `the user ${shown(name)} was added without a password, and cannot get one; ${howToRenew(name)}`,
      );
    }
  }
  const { name } = operator;
  if (stored.isAuthEnabled && name !== undefined && !willAdminister(name, situation))
    refuse(`the file takes the role root from ${shown(name)}, who applies it; apply it as root`);
}

/** Such a password was set by hand, and must stay, or by an earlier file, and must go. */
function checkUnstatedPasswords(situation: Situation): void {
  const names = usersWithUnstated("other", situation);
  if (names.length > 0) refuse(unstatedPasswordsText(names));
}

function usersWithUnstated(found: StoredUser["password"], { file, stored }: Situation): string[] {
  return [...(file.users ?? [])]
    .filter(([, { password }]) => password.kind === "unstated")
    .map(([name]) => name)
    .filter((name) => stored.users.get(name)?.password === found);
}

function checkRemovedPasswords(situation: Situation): void {
  const { file, stored } = situation;
  for (const [name, { password }] of file.users ?? []) {
    const isRemoved = password.kind === "remove" && stored.users.get(name)?.password === "other";
    if (!isRemoved || !mayNeedPassword(name, situation)) continue;
    refuse(
      `the file removes the password of ${shown(name)}, which could lock you out; give the user a passwordFile, or apply the file with an administrator's certificate and without --user`,
    );
  }
}

/** A token may be that of any administrator, so none goes unless another is sure to get in. */
function checkUnknownOperator(situation: Situation): void {
  const { file, stored, operator } = situation;
  if (!stored.isAuthEnabled || operator.name !== undefined) return;
  for (const [name, { password }] of file.users ?? [])
    if (password.kind === "set" && willAdminister(name, situation)) return;
  for (const [name, { roles }] of stored.users) {
    if (name === RESCUE_USER || !roles.includes(ROOT) || willAdminister(name, situation)) continue;
    refuse(
      `the file takes the role root from ${shown(name)}, which could lock you out; give an administrator a passwordFile, or apply the file with --user or a certificate`,
    );
  }
}

/** A token has no name, so any administrator's password may be the one that gets it. */
function mayNeedPassword(name: string, situation: Situation): boolean {
  const { operator } = situation;
  if (operator.kind === "certificate") return false;
  return operator.name === undefined ? willAdminister(name, situation) : operator.name === name;
}

/** Users outside the file stay as they are, but those with the role root can undo all of it. */
function* passwordWarnings(situation: Situation): Iterable<string> {
  const { file, stored } = situation;
  if (stored.isAuthEnabled || !file.users?.size) return;
  for (const name of stored.users.keys()) {
    if (file.users.has(name) || name === RESCUE_USER || !willAdminister(name, situation)) continue;
    const advice = `list the user in the file${name === ROOT ? "" : ", or add --prune"}`;
    yield `the user ${shown(name)} has the role root, and keeps its password if it has one; to change that, ${advice}`;
  }
}

/** Whether a user has a password is fixed when the user is added. */
function howToRenew(name: string): string {
  return `${name === ROOT ? "turn authentication off, " : ""}delete the user, and apply the file again`;
}

/** Whether a stored user is deleted if the file does not list it. */
function isPruned(name: string, { file, stored, prune, pruneRole }: Situation): boolean {
  const hasRole = stored.users.get(name)?.roles.some((role) => role === pruneRole) === true;
  return file.users !== undefined && (prune || hasRole);
}

function willAdminister(name: string, situation: Situation): boolean {
  const { file, stored } = situation;
  const kept = isPruned(name, situation) ? undefined : stored.users.get(name);
  return name === ROOT || (file.users?.get(name) ?? kept)?.roles.includes(ROOT) === true;
}

function safeEnabling(situation: Situation): Change {
  const users = situation.file.users!;
  if (!users.has(ROOT))
    refuse("authentication is off, and to turn it on the file needs the user root");
  const { certificatesOnly } = situation.stored;
  if (certificatesOnly !== undefined) {
    if (willAdminister(certificatesOnly.caller, situation)) return ENABLING;
    refuse(
      "authentication would lock root out, because no password signs in with an empty --auth-token; start the members without it, or with --client-cert-auth and apply the file with root's certificate",
    );
  }
  for (const [name, { roles, password }] of users)
    if (roles.includes(ROOT) && password.kind === "set")
      return enablingByPassword({ name, password: password.text });
  const { operator } = situation;
  if (operator.kind !== "unknown" && mayGetIn(operator, situation))
    return enablingWithRescue(operator.rescuePassword, operator.signIn);
  return refuse(
    "authentication would lock root out; give root a passwordFile, or apply the file with root's certificate, or with a password that root already has in --user",
  );
}

/** Whether the operator's credentials can be an administrator's after the changes. */
function mayGetIn({ kind, name }: KnownOperator, situation: Situation): boolean {
  const { file, stored } = situation;
  const keepsPassword = stored.users.has(name) && file.users?.get(name)?.password.kind !== "remove";
  return willAdminister(name, situation) && (kind === "certificate" || keepsPassword);
}

function newRoles({ file, stored }: Situation): Change[] {
  return [...(file.users?.has(ROOT) ? [ROOT] : []), ...(file.roles?.keys() ?? [])]
    .filter((name) => !stored.roles.has(name))
    .map((name) => ({ action: "add", kind: "role", name, steps: [step(auth.roleAdd, { name })] }));
}

type UserChanges = Partial<Record<"created" | "granted" | "revoked" | "password", Change[]>>;

function userChanges(name: string, { roles, password }: DeclaredUser, stored: Stored): UserChanges {
  const change = (action: Change["action"], detail: string, ...steps: Step[]): Change => {
    return { action, kind: "user", name, detail, steps };
  };
  const grant = (role: string): Step => step(auth.userGrantRole, { user: name, role });
  const granting = (role: string): Change => change("add", `role ${shown(role)}`, grant(role));
  const revoking = (role: string): Change =>
    change("remove", `role ${shown(role)}`, step(auth.userRevokeRole, { name, role }));
  const noPassword = password.kind !== "set";
  const text = noPassword ? "" : password.text;
  const add = step(auth.userAdd, { name, password: text, options: { noPassword } });
  const old = stored.users.get(name);
  if (old === undefined) {
    const detail = noPassword ? "without a password" : "with a password";
    return { created: [change("add", detail, add), ...roles.map(granting)] };
  }
  const granted = roles.filter((role) => !old.roles.includes(role)).map(granting);
  const revoked = old.roles.filter((role) => !roles.includes(role)).map(revoking);
  if (password.kind === "keep" || password.kind === "unstated") return { granted, revoked };
  if (old.password !== "other" && old.password !== "unknown") return { granted, revoked };
  // Members ignore a new password for a user who was added without one. While authentication is off
  // that cannot be detected, but then nobody loses a right if the user is added anew. A change to
  // an empty password stores an empty hash, which matches nothing.
  const steps = stored.isAuthEnabled
    ? [step(auth.userChangePassword, { name, password: text })]
    : [step(auth.userDelete, { name }), add, ...roles.map(grant)];
  const action = noPassword ? "remove" : "change";
  return { granted, revoked, password: [change(action, "password", ...steps)] };
}

function* policyWrites({ file, stored }: Situation): Iterable<PolicyWrite> {
  for (const [name, policy] of file.policies ?? []) {
    const old = stored.policies.get(name);
    // Storing may change a value, as -0 becomes 0, so the policy is compared as it would be read.
    const { policy: next = policy } = readStoredPolicy(textToBytes(encodePolicy(policy)));
    const detail = differences(old, next).join(", ");
    if (detail === "") continue;
    const action = stored.policies.has(name) ? "change" : "add";
    yield { action, kind: "policy", name, policy, detail };
  }
}

/** Such as `maxKeys 10 -> 20`. A schema is only named. */
function differences(old: Policy | undefined, policy: Policy): string[] {
  const fields = Object.keys({ ...policy, ...old }) as (keyof Policy)[];
  return fields
    .filter((field) => !isDeepStrictEqual(old?.[field], policy[field]))
    .map((field) => {
      if (field === "schema") return policy.schema === undefined ? "no schema" : "schema";
      const values = (old ? [old, policy] : [policy]).map((one) => String(one[field] ?? "none"));
      return `${field} ${values.map(shown).join(" -> ")}`;
    });
}

function deletionsOf({ file, stored }: Situation): Change[] {
  const undeclared = (section: keyof Declaration): string[] =>
    [...stored[section].keys()].filter((name) => file[section]?.has(name) === false);
  const users = undeclared("users").filter((name) => name !== ROOT && name !== RESCUE_USER);
  const roles = undeclared("roles").filter((name) => name !== ROOT);
  // etcd stores any key under the prefix of policies. One with another name is no policy.
  const policies = undeclared("policies").filter((name) => nameProblem(name) === undefined);
  return [
    ...users.map((name) => deletion("user", name)),
    ...roles.map((name) => deletion("role", name)),
    ...policies.map((name) => deletion("policy", name)),
  ];
}

function deletion(kind: "user" | "role" | "policy", name: string): Change {
  const steps: Record<typeof kind, Step> = {
    user: step(auth.userDelete, { name }),
    role: step(auth.roleDelete, { role: name }),
    policy: (caller) => deletePolicy(caller, name),
  };
  return { action: "remove", kind, name, steps: [steps[kind]] };
}

function refuse(problem: string): never {
  throw new Exit(EXIT.error, `nothing was changed: ${problem}`);
}
