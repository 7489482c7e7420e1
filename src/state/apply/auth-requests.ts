import { type Slices, textToBytes } from "../../common/base/index.ts";
import {
  api,
  decodeMessage,
  type ErrorName,
  type InternalRequest,
  REQUEST,
  type Writer,
  withAnyText,
} from "../../wire/proto/index.ts";
import { AuthChanges, type AuthStore, type ChangeLogger } from "../auth/index.ts";
import { type Applied, NOTHING, refuse } from "./applied.ts";
import { clearPasswordIn, refuseClearPassword } from "./unsupported.ts";

/** Makes a reply with a header; `fill` writes the other fields. */
type Reply = (fill?: (w: Writer) => void) => Applied;

/**
 * Requests that only read users and roles. Members of etcd put them into the log, and quord skips
 * those entries. Members of quord answer such requests without a log entry.
 */
const READS: ReadonlySet<number> = new Set([
  REQUEST.authStatus,
  REQUEST.authUserGet,
  REQUEST.authUserList,
  REQUEST.authRoleGet,
  REQUEST.authRoleList,
]);

/** Applies the log entries about users, roles and log-ins. */
export class AuthRequests {
  readonly #store: AuthStore;
  readonly #changes: AuthChanges;

  constructor(store: AuthStore, logger: ChangeLogger) {
    this.#store = store;
    this.#changes = new AuthChanges(store, logger);
  }

  /**
   * Applies a request about users, roles or a log-in, from the log entry `index`. Returns undefined
   * for a request of any other kind. Throws Unsupported for a password without its hash, unless the
   * request adds a user that exists already.
   */
  apply(
    request: InternalRequest,
    index: number,
    reply: Reply,
  ): Applied | Slices<Applied> | undefined {
    if (READS.has(request.field)) return NOTHING;
    const body = request.body.rest();
    if (request.field === REQUEST.authenticate) return this.#authenticate(body, index, reply);
    const isUser = (name: string) => this.#store.users.get(name) !== undefined;
    const clear = clearPasswordIn(request.field, body);
    if (clear !== undefined) refuseClearPassword(clear, index, isUser);
    const change = this.#changeOf(request.field, body);
    return change && this.#asRoot(request, change, reply);
  }

  /**
   * Applies a log-in. The password is not checked here: the member that proposed the entry has done
   * that.
   */
  #authenticate(body: Uint8Array, index: number, reply: Reply): Applied {
    const { name, simpleToken } = decodeMessage(withAnyText(api.InternalAuthenticateRequest), body);
    const { isEnabled, users, tokens } = this.#store;
    if (!isEnabled) return refuse("authNotEnabled");
    const user = users.get(name);
    if (user === undefined || user.options?.noPassword) return refuse("authFailed");
    // A member that signs JWTs leaves `simpleToken`, the random part of a token, empty. Then no
    // simple token is made, because anybody could guess it.
    if (simpleToken === "") return reply();
    const token = tokens.assign(name, simpleToken, index);
    return reply((w) => w.bytesField(2, textToBytes(token)));
  }

  *#asRoot(
    request: InternalRequest,
    change: Slices<ErrorName | undefined>,
    reply: Reply,
  ): Slices<Applied> {
    const refusal = this.#store.rightsOf(request).refusalToAdminister ?? (yield* change);
    return refusal === undefined ? reply() : refuse(refusal);
  }

  /**
   * The change that the request asks for; undefined if the request changes no user or role. The
   * change is a generator that has not started, so the caller can still refuse it.
   */
  #changeOf(field: number, body: Uint8Array): Slices<ErrorName | undefined> | undefined {
    const changes = this.#changes;
    switch (field) {
      case REQUEST.authEnable:
        return changes.enable();
      case REQUEST.authDisable:
        return changes.disable();
      case REQUEST.authUserAdd:
        return changes.addUser(decodeMessage(withAnyText(api.AuthUserAddRequest), body));
      case REQUEST.authUserDelete:
        return changes.deleteUser(decodeMessage(withAnyText(api.AuthUserDeleteRequest), body));
      case REQUEST.authUserChangePassword:
        return changes.changePassword(
          decodeMessage(withAnyText(api.AuthUserChangePasswordRequest), body),
        );
      case REQUEST.authUserGrantRole:
        return changes.grantRole(decodeMessage(withAnyText(api.AuthUserGrantRoleRequest), body));
      case REQUEST.authUserRevokeRole:
        return changes.revokeRole(decodeMessage(withAnyText(api.AuthUserRevokeRoleRequest), body));
      case REQUEST.authRoleAdd:
        return changes.addRole(decodeMessage(withAnyText(api.AuthRoleAddRequest), body));
      case REQUEST.authRoleDelete:
        return changes.deleteRole(decodeMessage(withAnyText(api.AuthRoleDeleteRequest), body));
      case REQUEST.authRoleGrantPermission:
        return changes.grantPermission(
          decodeMessage(withAnyText(api.AuthRoleGrantPermissionRequest), body),
        );
      case REQUEST.authRoleRevokePermission:
        return changes.revokePermission(
          decodeMessage(withAnyText(api.AuthRoleRevokePermissionRequest), body),
        );
      default:
        return undefined;
    }
  }
}
