import { randomUUID } from "node:crypto";
import { assert, textToBytes } from "../../common/base/index.ts";
import { api, PASSWORD_BYTES_MAX } from "../../wire/proto/index.ts";
import { prefixRange } from "../../client/core/index.ts";
import { inlinePasswords } from "../credentials/index.ts";
import { checkObject, checkOptions, checkStrings } from "./arguments.ts";
import type { TestOptions, TestUser } from "./types.ts";

export const ROOT = "root";
/** The lowest cost, because bcrypt runs on the event loop of the test. */
export const BCRYPT_COST = 4;

const { READ, READWRITE } = api.PERMISSION_TYPE;

/** A user in the form that the requests for the raft log take: with the password hashed. */
export interface User {
  readonly name: string;
  readonly hashedPassword: string;
  /** Absent for a user with the role root. */
  readonly permissions?: readonly api.Permission[];
}

/** Reads the option `users`. Rejects with a TypeError that names the wrong part. */
export async function readUsers(users: TestOptions["users"]): Promise<User[]> {
  if (users === undefined) return [];
  checkObject("users", users);
  if (Object.keys(users).length === 0) throw new TypeError("users must name at least one user");
  // Authentication cannot be turned on without the user root.
  const all = Object.entries({ [ROOT]: randomUUID(), ...users });
  return Promise.all(all.map(([name, user]) => readUser(name, user)));
}

async function readUser(name: string, user: string | TestUser): Promise<User> {
  if (name === "") throw new TypeError("the name of a user must not be empty");
  if (typeof user !== "object") return { name, hashedPassword: await hashOf(name, user) };
  if (name === ROOT) throw new TypeError("users.root must be a password: root has all rights");
  checkOptions(`users.${name}`, user, ["password", "read", "readWrite"]);
  const { password, read = [], readWrite = [] } = user;
  checkStrings(`users.${name}.read`, read);
  checkStrings(`users.${name}.readWrite`, readWrite);
  const permissions = [
    ...read.map((prefix) => permission(READ, prefix)),
    ...readWrite.map((prefix) => permission(READWRITE, prefix)),
  ];
  return { name, hashedPassword: await hashOf(name, password), permissions };
}

function permission(permType: number, prefix: string): api.Permission {
  return { permType, ...prefixRange(textToBytes(prefix)) };
}

async function hashOf(name: string, password: string): Promise<string> {
  const bytes = typeof password === "string" ? textToBytes(password).length : 0;
  if (bytes === 0 || bytes > PASSWORD_BYTES_MAX) {
    throw new TypeError(
      `the password of ${name} must be a string of 1 to ${PASSWORD_BYTES_MAX} bytes`,
    );
  }
  const hash = await inlinePasswords(BCRYPT_COST).hash(password);
  assert(typeof hash === "string", "bcrypt on the event loop has no queue that could be full");
  return btoa(hash);
}
