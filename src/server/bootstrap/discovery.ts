import { bytesToText, systemErrorText, textToBytes, backoffMs } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { type api, CODE } from "../../wire/proto/index.ts";
import { readTlsFiles } from "../../wire/tls/index.ts";
import {
  Client,
  type ClientTls,
  Deadline,
  describeError,
  dial,
  kv,
  prefixEnd,
  StatusError,
} from "../../client/core/index.ts";
import { WatchClient } from "../../client/recipes/index.ts";
import { parseSize, Registry, registryKeys } from "../../state/cluster/index.ts";
import type { BasicLogger } from "../../consensus/member/index.ts";
import { type Discovery, type DiscoverySecurity, FlagError, startError } from "../config/index.ts";

/** Pauses between attempts double up to this: 256 s (etcd: `maxExponentialRetries`). */
const BACKOFF = { firstMs: 2_000, maxMs: 256_000 };

const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

export interface DiscoveryOptions {
  readonly discovery: Discovery;
  readonly memberId: string;
  /** This member in the form of `--initial-cluster`. */
  readonly self: string;
  readonly logger: BasicLogger;
  readonly sleep?: (ms: number) => Promise<void>;
}

/**
 * Registers a new member in the cluster that serves as discovery service (etcd's v3 discovery), and
 * waits until all members of the new cluster have registered. Resolves to the members in the form
 * of `--initial-cluster`. Tries again while the service cannot be reached; other errors reject with
 * FlagError and etcd's texts.
 */
export async function discover(options: DiscoveryOptions): Promise<string> {
  const client = await begin(options);
  const { logger } = options;
  const fields = client.fields;
  try {
    const cluster = await client.join();
    logger.info("discovery joined cluster successfully", { ...fields, cluster });
    return cluster;
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    logger.warn("discovery failed to join cluster", {
      ...fields,
      cluster: "",
      error: error.message,
    });
    throw failure(options, error.message);
  } finally {
    client.close();
  }
}

async function begin(options: DiscoveryOptions): Promise<DiscoveryClient> {
  try {
    const client = new DiscoveryClient(options);
    await client.signIn();
    return client;
  } catch (error) {
    throw failure(options, systemErrorText(error as Error));
  }
}

function failure({ discovery }: DiscoveryOptions, why: string): FlagError {
  return new FlagError(`failed to join discovery cluster (${why})`, "discovery", {
    "discovery-token": discovery.token,
    "discovery-endpoints": discovery.endpoints,
  });
}

/**
 * The TLS options for the discovery service, or undefined for plain TCP. Any TLS flag turns TLS on
 * (etcd: `newTLSConfig` of its client); an endpoint with a scheme overrides that. Throws when a
 * certificate or key cannot be used.
 */
function security(secure: DiscoverySecurity): ClientTls | undefined {
  const { isPlain, unverified, certFile, keyFile, caFile } = secure;
  if (isPlain && !unverified && certFile + keyFile + caFile === "") return undefined;
  return { ...readTlsFiles({ certFile, keyFile, caFile }), unverified };
}

interface Seen {
  readonly registry: Registry;
  readonly size: number;
  readonly revision: number;
}

class DiscoveryClient {
  readonly #options: DiscoveryOptions;
  readonly #client: Client;
  readonly #keys: ReturnType<typeof registryKeys>;
  readonly #sleep: (ms: number) => Promise<void>;
  #retries = 0;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    const { endpoints, token, user, password } = options.discovery;
    const { dialTimeoutMs, keepAliveMs, keepAliveTimeoutMs } = options.discovery;
    const [name, ...rest] = user.split(":");
    this.#keys = registryKeys(token);
    this.#sleep = options.sleep ?? sleep;
    this.#client = new Client({
      endpoints,
      dial,
      dialTimeoutMs,
      keepAliveMs,
      keepAliveTimeoutMs,
      receiveBytesMax: MESSAGE_BYTES_MAX,
      sendBytesMax: MESSAGE_BYTES_MAX,
      tls: security(options.discovery.secure),
      username: name,
      password: password || rest.join(":"),
    });
  }

  get fields(): object {
    const { token, endpoints } = this.#options.discovery;
    return { "discovery-token": token, "discovery-endpoints": endpoints.join(",") };
  }

  /** Rejects when the first attempt fails: unlike later calls, this one is not repeated. */
  async signIn(): Promise<void> {
    const deadline = Deadline.within(this.#client.dialTimeoutMs);
    try {
      await this.#client.authenticate(deadline);
    } catch (error) {
      // This service does not support users: everybody may register.
      if (error instanceof StatusError && error.code === CODE.unimplemented) return;
      this.close();
      throw new Error(describeError(error, deadline), { cause: error });
    }
  }

  async join(): Promise<string> {
    this.#refuseWhenFull(await this.#look());
    await this.#register();
    const seen = await this.#look();
    this.#refuseWhenFull(seen);
    if (seen.registry.size < seen.size) await this.#wait(seen);
    return seen.registry.initialCluster(seen.size);
  }

  close(): void {
    this.#client.close();
  }

  #refuseWhenFull({ registry, size }: Seen): void {
    const key = this.#keys.member(this.#options.memberId);
    if (registry.isFullFor(key, size)) throw startError("discovery: cluster is full");
  }

  /** Reads the registered members, and how many the new cluster needs. */
  async #look(): Promise<Seen> {
    const found = await this.#persist("cluster status check", async () => ({
      sizes: await this.#range(this.#keys.size),
      members: await this.#range(this.#keys.members, true),
    }));
    const [stored] = found.sizes.kvs;
    if (stored === undefined) throw startError("discovery: size key not found");
    const size = parseSize(bytesToText(stored.value));
    if (size === undefined) throw startError("discovery: size key is bad");
    const registry = new Registry(this.#options.discovery.token);
    for (const pair of found.members.kvs) this.#add(registry, pair);
    return { registry, size, revision: found.members.header?.revision ?? 0 };
  }

  async #register(): Promise<void> {
    const { memberId, self, logger } = this.#options;
    const key = this.#keys.member(memberId);
    const request = { key: textToBytes(key), value: textToBytes(self) };
    await this.#persist("register member itself", () =>
      this.#client.call(kv.put, request, { deadline: this.#deadline() }),
    );
    logger.info("register member itself successfully", {
      ...this.fields,
      memberKey: key,
      memberInfo: self,
    });
  }

  async #wait({ registry, size, revision }: Seen): Promise<void> {
    const { logger } = this.#options;
    const counts = () => ({ ...this.fields, clusterSize: size, "found-peers": registry.size });
    logger.info("waiting for peers from discovery service", counts());
    const watcher = new WatchClient(this.#client);
    const key = textToBytes(this.#keys.members);
    const from = { key, rangeEnd: prefixEnd(key), startRevision: revision + 1 };
    for await (const { events, error } of watcher.watch(from)) {
      if (error !== undefined) throw startError(error);
      for (const { kv: pair } of events) if (pair !== undefined) this.#add(registry, pair);
      if (registry.size >= size) break;
    }
    watcher.close();
    logger.info("found all needed peers from discovery service", counts());
  }

  #add(registry: Registry, { key, value, createRevision }: api.KeyValue): void {
    const { logger } = this.#options;
    const [name, urls] = [bytesToText(key).trim(), bytesToText(value).trim()];
    const problem = registry.add({ key: name, urls, createRevision });
    const fields = { ...this.fields, memberKey: name, memberInfo: urls };
    if (problem !== undefined) logger.warn(problem, fields);
    else logger.info("found peer from discovery service", fields);
  }

  #range(key: string, isPrefix = false): Promise<api.RangeResponse> {
    const bytes = textToBytes(key);
    const request = { key: bytes, ...(isPrefix && { rangeEnd: prefixEnd(bytes) }) };
    return this.#client.call(kv.range, request, { deadline: this.#deadline() });
  }

  #deadline(): Deadline {
    return Deadline.in(this.#options.discovery.requestTimeoutMs);
  }

  /** Repeats `work` with growing pauses until it succeeds. */
  async #persist<T>(reason: string, work: () => Promise<T>): Promise<T> {
    const { logger } = this.#options;
    for (;;) {
      try {
        const result = await work();
        this.#retries = 0;
        return result;
      } catch (error) {
        const seconds = backoffMs(BACKOFF, this.#retries++) / 1000;
        const why = { ...this.fields, error: (error as Error).message };
        logger.warn("failed to reach the discovery service", why);
        logger.warn("retry connecting to discovery service", {
          ...this.fields,
          reason,
          backoff: `${seconds}s`,
        });
        await this.#sleep(seconds * 1000);
      }
    }
  }
}
