import { Prng, textToBytes } from "../../../../src/common/base/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  fail,
  type Init,
  type Schema,
} from "../../../../src/wire/proto/index.ts";
import type { CredentialsPort } from "../../../../src/server/api/index.ts";
import type { Cluster } from "./cluster.ts";
import { Dialer, type Reply } from "./dialer.ts";

const TIMEOUT_MS = 1500;
const PAUSE_MS = 100;
/**
 * How many users have access at a time. A user lasts longer than a fault, so a member can miss the
 * entry that ends the user's access.
 */
const ACTIVE_USERS = 4;

/** bcrypt runs in a real thread, which would make a run unrepeatable. */
export function simulatedCredentials(
  random: Prng,
  sleep: (ms: number) => Promise<void>,
): CredentialsPort {
  const hash = (password: string) => sleep(random.below(50)).then(() => `hash of ${password}`);
  const letter = () => String.fromCharCode(97 + random.below(26));
  return {
    passwords: { hash, matches: async (password, stored) => (await hash(password)) === stored },
    tokens: { kind: "simple", letters: () => Array.from({ length: 16 }, letter).join("") },
  };
}

/** A user with a role of the same name, which allows the key NAME and those under NAME/. */
export interface User {
  readonly name: string;
  readonly token: string;
}

const keysOf = (name: string): { key: Uint8Array; rangeEnd: Uint8Array } => ({
  key: textToBytes(name),
  rangeEnd: textToBytes(`${name}0`),
});

/**
 * Turns authentication on, then gives users access and takes it away. Checks at all members that an
 * acknowledged change holds. A user is dropped when the outcome of a change is unknown. All other
 * clients of the simulation have root's certificate.
 */
export class Users {
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #active: User[] = [];
  readonly #former: User[] = [];

  constructor(cluster: Cluster, seed: number) {
    this.#cluster = cluster;
    this.#random = new Prng(seed);
  }

  /** The users that have access, oldest first. */
  get active(): readonly User[] {
    return this.#active;
  }

  async run(isOver: () => boolean): Promise<void> {
    while (!isOver() && !(await this.#enable()));
    for (let number = 1; !isOver(); number++) {
      const user = await this.admit(`u${number}`);
      if (user !== undefined) this.#active.push(user);
      if (this.#active.length > ACTIVE_USERS) await this.#dismiss(this.#active.shift()!);
      await this.check(1);
    }
  }

  /** Tries the tokens of the newest `count` users and `count` former users at all members. */
  async check(count = Number.POSITIVE_INFINITY): Promise<void> {
    const tries = this.#cluster.machines.flatMap(({ name: at }) => [
      ...this.#active.slice(-count).map((user) => this.#try(at, user, user.name, "allowed")),
      ...this.#active.slice(-count).map((user) => this.#try(at, user, "u0", "refused")),
      ...this.#former.slice(-count).map((user) => this.#try(at, user, user.name, "refused")),
    ]);
    await Promise.all(tries);
  }

  async #enable(): Promise<boolean> {
    await this.#change("UserAdd", api.AuthUserAddRequest, { name: "root" });
    const isAdded =
      (await this.#ask("UserGet", api.AuthUserGetRequest, { name: "root" })).code === 0;
    return (
      isAdded &&
      (await this.#grantRole("root")) &&
      this.#change("AuthEnable", api.AuthEnableRequest, {})
    );
  }

  /** Adds a user under a new name, and logs it in. Resolves to undefined if a step fails. */
  async admit(name: string): Promise<User | undefined> {
    const perm = { ...keysOf(name), permType: api.PERMISSION_TYPE.READWRITE };
    const login = { name, password: name };
    const isAdmitted =
      (await this.#change("UserAdd", api.AuthUserAddRequest, login)) &&
      (await this.#change("RoleAdd", api.AuthRoleAddRequest, { name })) &&
      (await this.#change("RoleGrantPermission", api.AuthRoleGrantPermissionRequest, {
        name,
        perm,
      })) &&
      (await this.#grantRole(name));
    return isAdmitted ? this.logIn(name) : undefined;
  }

  async logIn(name: string): Promise<User | undefined> {
    const login = { name, password: name };
    const { body, message } = await this.#ask("Authenticate", api.AuthenticateRequest, login);
    if (message === fail("authFailed").message) this.#cluster.violate(`${name} cannot log in`);
    return body && { name, token: decodeMessage(api.AuthenticateResponse, body).token };
  }

  async #dismiss(user: User): Promise<void> {
    const { name } = user;
    const fields = { name, role: name, ...keysOf(name), password: "another" };
    const ways = [
      () => this.#change("UserDelete", api.AuthUserDeleteRequest, fields),
      () => this.#change("UserChangePassword", api.AuthUserChangePasswordRequest, fields),
      () => this.#change("UserRevokeRole", api.AuthUserRevokeRoleRequest, fields),
      () => this.#change("RoleDelete", api.AuthRoleDeleteRequest, fields),
      () => this.#change("RoleRevokePermission", api.AuthRoleRevokePermissionRequest, fields),
    ];
    if (await ways[this.#random.below(ways.length)]!()) this.#former.push(user);
  }

  /** Reads or deletes a key that does not exist. A member may have lost the token by a restart. */
  async #try(at: string, user: User, key: string, expected: "allowed" | "refused"): Promise<void> {
    const path = `/etcdserverpb.KV/${this.#random.oneIn(4) ? "DeleteRange" : "Range"}`;
    const request = encodeMessage(api.RangeRequest, { key: textToBytes(key) });
    const dialer = new Dialer("users", this.#cluster, user.token);
    const { code } = await dialer.ask(at, path, request, TIMEOUT_MS);
    const what = `${path} of ${key} by ${user.name} at ${at} must be ${expected}: code ${code}`;
    const isWrong = code === (expected === "allowed" ? fail("permissionDenied").code : 0);
    if (isWrong) this.#cluster.violate(what);
    else this.#cluster.say("users", what);
  }

  #grantRole(user: string): Promise<boolean> {
    return this.#change("UserGrantRole", api.AuthUserGrantRoleRequest, { user, role: user });
  }

  /** Resolves to whether the change was acknowledged. */
  async #change<T>(method: string, schema: Schema<T>, request: Init<T>): Promise<boolean> {
    return (await this.#ask(method, schema, request)).code === 0;
  }

  async #ask<T>(method: string, schema: Schema<T>, request: Init<T>): Promise<Reply> {
    const { clock, machines } = this.#cluster;
    await clock.sleep(PAUSE_MS);
    const { name } = this.#cluster.leader ?? machines[0]!;
    const path = `/etcdserverpb.Auth/${method}`;
    const dialer = new Dialer("users", this.#cluster);
    return dialer.ask(name, path, encodeMessage(schema, request), TIMEOUT_MS);
  }
}
