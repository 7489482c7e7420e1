import { kv } from "../core/index.ts";
import { authOf, rolesOf, usersOf } from "./admin/access.ts";
import { ask } from "./admin/call.ts";
import { membersOf, statusOf } from "./admin/members.ts";
import { policiesOf, usageOf } from "./admin/policies.ts";
import type { Auth, Members, Roles, Status, Users } from "./api/admin.ts";
import type { Client } from "./api/client.ts";
import type { Connection } from "./api/connection.ts";
import type { Bytes, CallOptions } from "./api/keys.ts";
import type { Policies, Usage, UsageOptions } from "./api/policies.ts";
import { wholeNumber } from "./arguments.ts";
import type { Core } from "./core.ts";
import { Space } from "./space.ts";

/**
 * Implements all of `Client` except the state of its connection. `api/client.ts` describes the
 * methods.
 */
export class ClusterClient extends Space implements Omit<Client, keyof Connection> {
  readonly members: Members;
  readonly users: Users;
  readonly roles: Roles;
  readonly auth: Auth;
  readonly policies: Policies;
  readonly #core: Core;

  constructor(core: Core, transport: { readonly hasTls: boolean }) {
    super(core);
    this.#core = core;
    this.members = membersOf(core);
    this.users = usersOf(core);
    this.roles = rolesOf(core);
    this.auth = authOf(core);
    this.policies = policiesOf(core, transport);
  }

  usage(prefix: Bytes = "", options: UsageOptions = {}): Promise<Usage> {
    return usageOf(this.#core, prefix, options);
  }

  status(options: CallOptions = {}): Promise<Status> {
    return statusOf(this.#core, options);
  }

  readonly compact = async (revision: number, options: CallOptions = {}): Promise<void> => {
    const request = { revision: wholeNumber(revision, "the revision", 1) };
    await ask(this.#core, kv.compact, request, options);
  };

  /** Bound to the client, so that it can be passed as it is to `process.on("SIGTERM", …)`. */
  readonly close = (): Promise<void> => this.#core.close();

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
