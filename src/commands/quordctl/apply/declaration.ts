/** Reads the file of `quordctl apply`. docs/guides/security.md describes it. */
import { resolve } from "node:path";
import {
  compareBytes,
  EMPTY_BYTES,
  quoteText,
  readableText,
  systemErrorText,
  textToBytes,
} from "../../../common/base/index.ts";
import { passwordIn, readFileNow } from "../../../common/files/index.ts";
import { KeyFileError } from "../../../wire/key-files/index.ts";
import { nameProblem, type Policy, readPolicy } from "../../../wire/policy/index.ts";
import {
  api,
  FROM_KEY,
  type KeyRange,
  PASSWORD_BYTES_MAX,
  prefixRange,
} from "../../../wire/proto/index.ts";
import type { Selection } from "../../../client/recipes/index.ts";
import {
  grantsToDeploy,
  grantsToFollow,
  machineProblem,
  rangeOfGrant,
} from "../../../client/rollouts/index.ts";

/** The name of the administrator, and of the role that may do everything. */
export const ROOT = "root";
/** The temporary user of `enabling.ts`. */
export const RESCUE_USER = "quordctl-apply";

const { READ, WRITE, READWRITE } = api.PERMISSION_TYPE;
export const PERMISSION_FIELDS = { read: READ, write: WRITE, readWrite: READWRITE } as const;
const ROLLOUT_FIELDS = ["follow", "deploy", "machine"];

/** What the file asks for, by name. A section that the file lacks is undefined. */
export interface Declaration {
  readonly roles: ReadonlyMap<string, readonly api.Permission[]> | undefined;
  readonly users: ReadonlyMap<string, DeclaredUser> | undefined;
  readonly policies: ReadonlyMap<string, Policy> | undefined;
}

export interface DeclaredUser {
  readonly roles: readonly string[];
  readonly password: DeclaredPassword;
}

/** `keep` and `remove` come from `keepPassword`. `unstated` suits only a user who has none. */
export type DeclaredPassword =
  | { readonly kind: "set"; readonly text: string }
  | { readonly kind: "keep" | "remove" | "unstated" };

/**
 * Checks the `value` of a file, and reads the password files, whose paths begin in `folder`. Throws
 * `KeyFileError`, which names the field. It shows no value, because that could be a password.
 */
export function readDeclaration(value: unknown, folder: string): Declaration {
  const { roles, users, policies } = fieldsOf(value, "top level", ["roles", "users", "policies"]);
  if ((roles ?? users ?? policies) === undefined)
    refuse("top level", "expected roles, users or policies, and found nothing");
  return {
    roles: sectionOf(roles, "roles", roleOf),
    users: sectionOf(users, "users", (user, path, name) => userOf(user, path, { name, folder })),
    policies: sectionOf(policies, "policies", policyOf),
  };
}

function sectionOf<T>(
  section: unknown,
  title: string,
  read: (value: unknown, path: string, name: string) => T,
): Map<string, T> | undefined {
  if (section === undefined) return undefined;
  const entries = Object.entries(mapOf(section, title, "a map of names"));
  return new Map(
    entries.map(([name, value]) => [nameOf(name, title), read(value, `${title}.${name}`, name)]),
  );
}

function roleOf(value: unknown, path: string, name: string): api.Permission[] {
  if (name === ROOT) refuse(path, "this role is built in and may do everything; leave it out");
  const fields = fieldsOf(value, path, [...Object.keys(PERMISSION_FIELDS), ...ROLLOUT_FIELDS]);
  const listed = Object.entries(PERMISSION_FIELDS).flatMap(([field, permType]) =>
    listOf(fields[field], `${path}.${field}`, (item, at) => ({ permType, ...rangeOf(item, at) })),
  );
  return [...listed, ...rolloutPermissionsOf(fields, path)];
}

/** What `follow` and `deploy` stand for. With `machine`, the role reports only under that name. */
function rolloutPermissionsOf(fields: Record<string, unknown>, path: string): api.Permission[] {
  const followed = listOf(fields["follow"], `${path}.follow`, selectionOf);
  const deployed = listOf(fields["deploy"], `${path}.deploy`, selectionOf);
  const at = `${path}.machine`;
  const machine = fields["machine"] === undefined ? undefined : nameOf(fields["machine"], at);
  if (machine !== undefined) {
    const problem = followed.length === 0 ? "this field needs follow" : machineProblem(machine);
    if (problem !== undefined) refuse(at, problem);
  }
  const grants = [
    ...followed.flatMap((keys) => grantsToFollow(keys, machine)),
    ...deployed.flatMap(grantsToDeploy),
  ];
  return grants.map((grant) => {
    const { key, rangeEnd = EMPTY_BYTES } = rangeOfGrant(grant);
    return { permType: grant.access === "read" ? READ : READWRITE, key, rangeEnd };
  });
}

/** `shop` would be a key to `deploy`, but a prefix in the other lists, so it is refused. */
function selectionOf(item: unknown, path: string): Selection {
  if (typeof item === "object" && item !== null) {
    const key = nameOf(fieldsOf(item, path, ["key"])["key"], path);
    // Its stage would be that of the whole folder.
    if (key.endsWith("/")) refuse(path, "a key that ends in / is a prefix: leave out {key: }");
    return { prefix: key, isExact: true };
  }
  const prefix = textOf(item, path);
  if (!prefix.endsWith("/")) refuse(path, "expected a prefix that ends in /, or {key: KEY}");
  return { prefix };
}

function rangeOf(item: unknown, path: string): Required<KeyRange> {
  if (typeof item !== "object" || item === null) {
    const prefix = textOf(item, path);
    if (prefix.endsWith("*")) refuse(path, 'a prefix has no wildcard; "" covers all keys');
    return prefixRange(textToBytes(prefix));
  }
  const { key, from, to } = fieldsOf(item, path, ["key", "from", "to"]);
  const keyOf = (text: unknown): Uint8Array => textToBytes(nameOf(text, path));
  if (key === undefined ? from === undefined : (from ?? to) !== undefined)
    refuse(path, "expected a prefix, {key: KEY}, {from: KEY} or {from: KEY, to: KEY}");
  if (key !== undefined) return { key: keyOf(key), rangeEnd: EMPTY_BYTES };
  // A `to` that was left blank must not open the range.
  if (!("to" in item)) return { key: keyOf(from), rangeEnd: FROM_KEY };
  const range = { key: keyOf(from), rangeEnd: keyOf(to) };
  return compareBytes(range.key, range.rangeEnd) < 0 ? range : refuse(path, "the range is empty");
}

function userOf(
  value: unknown,
  path: string,
  { name, folder }: { name: string; folder: string },
): DeclaredUser {
  if (name === RESCUE_USER) refuse(path, "this name is reserved");
  const fields = fieldsOf(value, path, ["roles", "passwordFile", "keepPassword"]);
  const names = new Set(listOf(fields["roles"], `${path}.roles`, nameOf));
  if (name === ROOT) names.add(ROOT);
  return { roles: [...names], password: declaredPasswordOf(fields, { path, folder }) };
}

function declaredPasswordOf(
  { passwordFile, keepPassword }: Record<string, unknown>,
  { path, folder }: { path: string; folder: string },
): DeclaredPassword {
  if (passwordFile !== undefined) {
    if (keepPassword !== undefined) refuse(path, "expected passwordFile or keepPassword, not both");
    const at = `${path}.passwordFile`;
    return { kind: "set", text: passwordOf(resolve(folder, nameOf(passwordFile, at)), at) };
  }
  if (keepPassword === undefined) return { kind: "unstated" };
  if (typeof keepPassword !== "boolean") refuse(`${path}.keepPassword`, "expected true or false");
  return { kind: keepPassword ? "keep" : "remove" };
}

function passwordOf(file: string, path: string): string {
  let password: string;
  try {
    password = passwordIn(readFileNow(file), file);
  } catch (error) {
    return refuse(path, systemErrorText(error as Error));
  }
  const problem = passwordProblem(password);
  return problem === undefined ? password : refuse(path, `${file} ${problem}`);
}

/** Finds what would make the stored password differ from the one that its owner types. */
function passwordProblem(password: string): string | undefined {
  if (password.includes("\uFFFD")) return "has U+FFFD, an editor's mark for a lost character";
  if (/[\r\n]/.test(password)) return "has more than one line";
  if (/\p{Cc}/u.test(password)) return "has a control character";
  if (password !== password.trim()) return "has a space before or after the password";
  const isTooLong = textToBytes(password).length > PASSWORD_BYTES_MAX;
  return isTooLong ? `has a password of more than ${PASSWORD_BYTES_MAX} bytes` : undefined;
}

function policyOf(value: unknown, path: string, name: string): Policy {
  const { policy, problems } = readPolicy(value);
  const problem = nameProblem(name) ?? problems.join("; ");
  return policy !== undefined && problem === "" ? policy : refuse(path, problem);
}

/** The fields of a map, without those that were left blank. */
function fieldsOf(value: unknown, path: string, known: readonly string[]): Record<string, unknown> {
  const choice = known.join(", ");
  const entries = Object.entries(mapOf(value ?? {}, path, `a map with any of ${choice}`));
  for (const [name] of entries) {
    if (known.includes(name)) continue;
    // YAML takes all of `{password:secret}` for a name.
    const [word, rest] = name.split(/[:=\s]/, 2);
    const problem = rest === undefined ? `is none of ${choice}` : "needs a colon and a space";
    refuse(path, `the field ${quoteText(word!)} ${problem}`);
  }
  return Object.fromEntries(entries.filter(([, field]) => field !== null));
}

function mapOf(value: unknown, path: string, what: string): object {
  const isMap = typeof value === "object" && value !== null && !Array.isArray(value);
  return isMap ? value : refuse(path, `expected ${what}`);
}

function listOf<T>(value: unknown, path: string, read: (item: unknown, path: string) => T): T[] {
  if (value === undefined) return [];
  if (!Array.isArray(value)) refuse(path, "expected a list, such as [a, b]");
  return value.map((item, index) => read(item, `${path}, item ${index + 1}`));
}

function textOf(value: unknown, path: string): string {
  if (typeof value !== "string") refuse(path, "expected a string; put it in quotes");
  if (value.includes("\0")) refuse(path, "a string must not have a NUL byte");
  if (/^[\u2018-\u201E]/.test(value)) refuse(path, 'YAML has no curly quotes; type "');
  return value;
}

function nameOf(value: unknown, path: string): string {
  return textOf(value, path) || refuse(path, "a name must not be empty");
}

function refuse(path: string, problem: string): never {
  throw new KeyFileError(readableText(`${path}: ${problem}`));
}
