import { hostname } from "node:os";
import { textToBytes } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { api, encodeMessage, type Init } from "../../wire/proto/index.ts";
import { type CallContext, type Client, kv, prefixEnd } from "../../client/core/index.ts";
import { decodeEndpoint, encodeEndpoint, Registration } from "../../client/recipes/index.ts";

export interface ResolverOptions {
  /** Where clients reach this proxy. */
  readonly address: string;
  /** The key prefix under which proxies register; "" turns registration off. */
  readonly prefix: string;
  readonly ttlSeconds: number;
}

/**
 * Lists the proxies in place of the members, so that a client that follows the list of members
 * stays with the proxies (etcd: `grpcproxy/register.go`, `cluster.go`).
 */
export class Resolver {
  readonly #client: Client;
  readonly #options: ResolverOptions;
  readonly #registration: Registration | undefined;

  constructor(client: Client, options: ResolverOptions, logger: Logger) {
    this.#client = client;
    this.#options = options;
    const { address, prefix, ttlSeconds } = options;
    if (prefix === "") return;
    const key = textToBytes(`${prefix}/${address}`);
    const value = encodeEndpoint({
      address,
      metadata: JSON.stringify({ name: hostname() }),
    });
    this.#registration = new Registration(client, {
      ttlSeconds,
      pairs: [{ key, value }],
      onState: () =>
        logger.info("registered session with lease", { addr: address, "lease-ttl": ttlSeconds }),
      onError: ({ message }) => logger.warn("failed to create a session", { error: message }),
    });
  }

  /** The encoded response to `MemberList`. If no registered proxy is found, it lists this one. */
  async memberList(context: CallContext): Promise<Uint8Array> {
    const { address, prefix } = this.#options;
    const members = prefix === "" ? [] : await this.#registered(context).catch(() => []);
    if (members.length === 0) members.push({ name: hostname(), clientURLs: [address] });
    return encodeMessage(api.MemberListResponse, { members });
  }

  async close(): Promise<void> {
    await this.#registration?.close();
  }

  async #registered(context: CallContext): Promise<Init<api.Member>[]> {
    const key = textToBytes(`${this.#options.prefix}/`);
    const request = { key, rangeEnd: prefixEnd(key), serializable: true };
    const { kvs } = await this.#client.call(kv.range, request, context);
    const records = kvs.flatMap(({ value }) => decodeEndpoint(value) ?? []);
    return records.map(({ address, metadata }) => ({
      name: nameIn(metadata),
      clientURLs: [address],
    }));
  }
}

/** A proxy's metadata is a text of JSON with the name of its host. */
function nameIn(metadata: unknown): string {
  try {
    return String(JSON.parse(metadata as string).name ?? "");
  } catch {
    return "";
  }
}
