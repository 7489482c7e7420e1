import type { Metadata } from "./metadata.ts";

/**
 * The client that makes a call. Calls of one gRPC connection share the value as long as the client
 * sends the same headers.
 */
export interface Caller {
  /** Address of the client, with its port for gRPC; "@" for a client on a unix socket. */
  readonly address: string;
  /** Address and port of the client's connection, if `address` has no port. */
  readonly connection?: string | undefined;
  /** The token that `Authenticate` gave to the client, if the client sent a token. */
  readonly token: string | undefined;
  /**
   * Common name of the client's verified certificate, or "" if the certificate has none. Set only
   * for gRPC and `/v1/` over TLS with `--client-cert-auth`: as with etcd, never for `/v3/`.
   */
  readonly commonName?: string;
}

/**
 * gRPC clients send their token as `token`, JSON clients as `authorization` (etcd:
 * `auth/store.go`).
 */
export function callerOf(address: string, metadata: Metadata, commonName?: string): Caller {
  const token = metadata.get("token") ?? metadata.get("authorization");
  const caller = { address, token: token?.replace(/^Bearer /, "") };
  if (commonName === undefined) return caller;
  // The common name is ignored for a call from a JSON gateway, because the gateway shows its own
  // certificate, not its client's (CVE-2018-16886).
  const isFromGateway = metadata.get("grpcgateway-accept") !== undefined;
  return isFromGateway ? caller : { ...caller, commonName };
}
