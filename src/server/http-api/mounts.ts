import type { Client } from "../../client/core/index.ts";
import type { Access } from "../grpc-and-json/index.ts";
import { ClientBackend } from "./backends/client-backend.ts";
import { MemberBackend, type MemberBackendOptions } from "./backends/member-backend.ts";
import { HttpApi, type HttpApiOptions } from "./http-api.ts";

/**
 * The longest request body for an API that calls a cluster over the network. It is the most that
 * etcd advises for `--max-request-bytes`; the cluster also applies its own limit.
 */
const CLIENT_BODY_BYTES_MAX = 10 * 1024 * 1024;

export interface MemberMount
  extends MemberBackendOptions,
    Pick<HttpApiOptions, "bodyBytesMax" | "onBug"> {
  /** The member's `--host-whitelist` and `--cors`. */
  readonly access: Access;
}

/** The API of a member. */
export function httpApiOfMember(options: MemberMount): HttpApi {
  return new HttpApi({ ...options, backend: new MemberBackend(options) });
}

/** The API for callers whom the owner of the port has admitted. They have the rights of `client`. */
export function httpApiOfAdmitted(
  client: Client,
  options: Pick<HttpApiOptions, "onBug" | "reword">,
): HttpApi {
  return new HttpApi({
    ...options,
    backend: new ClientBackend(client, { lendsIdentity: true }),
    access: undefined,
    bodyBytesMax: CLIENT_BODY_BYTES_MAX,
  });
}

export interface ClientMount extends Pick<HttpApiOptions, "onBug" | "catalog"> {
  /**
   * The kind of listener that serves this API; each listener needs an API of its own. Only on a
   * Unix socket, which the file system guards, does a caller without credentials get the user and
   * the certificate of the client.
   */
  readonly listener: "tcp" | "unix";
  /** The hosts and web pages that may call. */
  readonly access: Access;
}

/**
 * The API in front of a cluster of quord or etcd. Give it to a `Web` as `httpApi`, and `close` it
 * when the listener is closed.
 */
export function httpApiOfClient(client: Client, options: ClientMount): HttpApi {
  const { listener, access, onBug, catalog } = options;
  return new HttpApi({
    backend: new ClientBackend(client, { lendsIdentity: listener === "unix" }),
    access,
    bodyBytesMax: CLIENT_BODY_BYTES_MAX,
    onBug,
    catalog,
  });
}
