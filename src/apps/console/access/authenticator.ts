import type { Problem } from "../../../server/http-api/index.ts";
import type { Ending } from "./ending.ts";
import type { Principal } from "./principal.ts";

/** Signs people in, and finds the principal of a request by its session token. */
export interface Authenticator {
  readonly isTeam: boolean;
  /**
   * Returns the token of a new session. `form` is the JSON that the page has posted, and `peer` is
   * the browser's address. Rejects with `Problem`.
   */
  signIn(form: Readonly<Record<string, unknown>>, peer: string): Promise<string>;
  /** The principal of a session; undefined if the session has ended. */
  principalOf(token: string): Principal | undefined;
  /** Why a session has ended; undefined if that is not known. */
  endingOf(token: string): Ending | undefined;
  /** Called before each request. Rejects with `StatusError` if the sign-in is no longer valid. */
  confirm(principal: Principal, request: { readonly isWrite: boolean }): Promise<void>;
  signOut(token: string): void;
  /** The error to send to the browser when the cluster has refused the credentials of a call. */
  refusal(principal: Principal, reason: string): Problem;
  close(): void;
}
