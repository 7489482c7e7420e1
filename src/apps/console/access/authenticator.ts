import type { Problem } from "../../../server/http-api/index.ts";
import type { Principal } from "./principal.ts";

/** Lets people in, and knows them again by the token of their session. */
export interface Authenticator {
  readonly isTeam: boolean;
  /** Returns the token of a new session. `form` is the JSON of the page. Rejects with `Problem`. */
  signIn(form: Readonly<Record<string, unknown>>, peer: string): Promise<string>;
  /** The person of a session; undefined if it has ended. */
  principalOf(token: string): Principal | undefined;
  /** Called before each request. Rejects with `StatusError` if the sign-in no longer holds. */
  confirm(principal: Principal, request: { readonly isWrite: boolean }): Promise<void>;
  signOut(token: string): void;
  /** What a person learns if the cluster has refused the credentials of a call. */
  refusal(principal: Principal, reason: string): Problem;
  close(): void;
}
