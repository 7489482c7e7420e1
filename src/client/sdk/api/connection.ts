import type { QuordError } from "./errors.ts";
import type { Bytes } from "./keys.ts";

export interface ClientOptions {
  /**
   * Members or proxies: `host:port`, `http://…`, `https://…` or `unix:…`. One text may list
   * several, with commas between. Each address of a name counts as a member.
   */
  readonly endpoints: string | readonly string[];
  /** Also uses the client URLs of the voting members, as the cluster lists them. Off by default. */
  readonly followMembers?: boolean | undefined;
  /** The client signs in with the first call, and again when its token has expired. */
  readonly user?: Provided<{ readonly name: string; readonly password: string }> | undefined;
  /** A JWT from elsewhere, in place of `user`. A function is asked again when its token is refused. */
  readonly token?: Provided<string> | undefined;
  /**
   * Turns TLS on. `https://` endpoints have it anyway, with the system's authorities. A function is
   * asked for each attempt to connect.
   */
  readonly tls?: Provided<TlsOptions> | undefined;
  /** The timeout of a call with all its attempts; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** A member that answers nothing for this time is disconnected; 5,000 by default. */
  readonly silenceMs?: number | undefined;
  readonly onStateChange?: ((state: ConnectionState) => void) | undefined;
  /**
   * Called with the events of the connections. Without this option, entries of the level `error`
   * become process warnings, and the others are dropped.
   */
  readonly log?: ((entry: LogEntry) => void) | undefined;
}

/** Options whose credentials are values, so that a program can read them back. */
export interface ConnectOptions extends ClientOptions {
  readonly user?: { readonly name: string; readonly password: string } | undefined;
  readonly token?: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

/** A value, or a function that returns the current value within the client's `timeoutMs`. */
export type Provided<T> = T | (() => T | Promise<T>);

/** PEM, from memory or from files. Each new connection uses the newest valid contents of the files. */
export interface TlsOptions {
  /** The authorities that sign the members' certificates; the system's by default. */
  readonly ca?: Bytes | readonly Bytes[] | undefined;
  readonly cert?: Bytes | undefined;
  readonly key?: Bytes | undefined;
  /** A path, in place of `ca`. */
  readonly caFile?: string | undefined;
  /** With `keyFile`, in place of `cert` and `key`. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** The name in the members' certificates, if it is not the host of the endpoint. */
  readonly serverName?: string | undefined;
}

/** The part of a client that reports on its connections. */
export interface Connection {
  readonly state: ConnectionState;
  /** The latest failure of a connection, a member or the credentials. It stays after a recovery. */
  readonly lastError: QuordError | undefined;
  /** The given endpoints, and the ones that `followMembers` has added. */
  readonly endpoints: readonly string[];
}

/**
 * `idle` before the first call, and `connecting` until its first attempt has ended. `connected`
 * means an open connection to any member, with or without a leader. While the client is
 * `disconnected`, it keeps trying.
 */
export type ConnectionState = "idle" | "connecting" | "connected" | "disconnected" | "closed";

export interface LogEntry {
  /**
   * `warn` reports an outage, which may end by itself. `error` reports a failure that probably
   * lasts until the settings are changed.
   */
  readonly level: "info" | "warn" | "error";
  readonly message: string;
  readonly error?: QuordError | undefined;
}
