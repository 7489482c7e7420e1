import type { Ending } from "../access/ending.ts";

export type { Ending };

/** `GET /api/session`. It also answers while the cluster is unreachable. */
export interface SessionInfo {
  readonly isReadOnly: boolean;
  readonly isTeam: boolean;
  /** Missing if the operator has named no user. The name in a certificate may then be the user. */
  readonly user?: string | undefined;
  readonly endpoints: readonly string[];
  /** The program that the cluster runs. It is "quord" as long as no member has answered. */
  readonly server: "quord" | "etcd";
  /** The version of etcd's API that a member reports; empty until one has answered. */
  readonly version: string;
}

/** The body of `POST /api/session`: the code after `#code=` in a link, or a user of the cluster. */
export type SignIn =
  { readonly code: string } | { readonly name: string; readonly password: string };

/**
 * The answer to `POST /api/session`. Later requests carry the token in the header `Quord-Session`,
 * or as a `Bearer` token. `DELETE /api/session` ends the session.
 */
export interface SignedIn extends SessionInfo {
  readonly token: string;
}

/** The status 401 always means "no session". Its JSON body has this additional field. */
export interface NoSession {
  /** Whether the page should ask for a name and a password, or for a new link. */
  readonly isTeam: boolean;
  /** Missing if the console does not know the token, as after a restart. */
  readonly ending?: Ending | undefined;
}
