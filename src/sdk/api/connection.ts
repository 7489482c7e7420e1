export interface ConnectOptions {
  /** Members or proxies: `host:port`, `http://…`, `https://…` or `unix:…`. A text may have commas. */
  readonly endpoints: string | readonly string[];
  /** The client signs in with the first call, and again when its token has expired. */
  readonly user?: { readonly name: string; readonly password: string } | undefined;
  /** A JWT from elsewhere, in place of `user`. */
  readonly token?: string | undefined;
  /** Turns TLS on. `https://` endpoints have it anyway, with the system's authorities. */
  readonly tls?: TlsOptions | undefined;
  /** Time for a call with all its attempts; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** A member that answers nothing for this time is disconnected; 5,000 by default. */
  readonly silenceMs?: number | undefined;
}

/** Paths of PEM files. Each new connection uses their newest valid contents. */
export interface TlsOptions {
  /** The authorities that sign the members' certificates; the system's by default. */
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** The name in the members' certificates, if it is not the host of the endpoint. */
  readonly serverName?: string | undefined;
}

/** The part of a client that tells of its connections. */
export interface Connection {}
