import { textToBytes } from "../../../common/base/index.ts";
import { Deadline, within } from "../../core/index.ts";
import { encodeEndpoint, Registration as Keeper } from "../../recipes/index.ts";
import type { KeySpace } from "../api/client.ts";
import { TimeoutError, UnavailableError } from "../api/errors.ts";
import { checkOptions, jsonOf, text, ttlOf } from "../arguments.ts";
import { notify, publicError, warn } from "../failures.ts";
import { Space } from "../space.ts";
import { prefixOf, skyDnsPair } from "./layout.ts";

export interface RegisterOptions {
  /** Whole seconds after which consumers drop an instance that has died; 10 by default. */
  readonly ttl?: number | undefined;
  /** JSON for consumers. */
  readonly metadata?: unknown;
  /**
   * Asked six times in a TTL. The instance is withdrawn while the check returns false, throws, or
   * takes more than half a TTL.
   */
  readonly check?: (() => boolean | Promise<boolean>) | undefined;
  /** Also keeps a record of this DNS name for CoreDNS. `path` is `/skydns` by default. */
  readonly skydns?: { readonly name: string; readonly path?: string | undefined } | undefined;
  /** Called with failures, which are all retried. By default all but outages are warnings. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** Time for the first registration. */
  readonly timeoutMs?: number | undefined;
  /** Closes the registration. */
  readonly signal?: AbortSignal | undefined;
}

/** An instance that stays in the directory. */
export interface Registration extends AsyncDisposable {
  /** False while the check fails, or the lease may have expired. */
  readonly isRegistered: boolean;
  /** Withdraws the instance at once. */
  close(): Promise<void>;
}

/**
 * Keeps an instance in the directory of a service while this process is well, and registers it
 * again after an outage. Resolves when it is registered, or the first check has failed.
 */
export async function register(
  client: KeySpace,
  service: string,
  address: string,
  options: RegisterOptions = {},
): Promise<Registration> {
  checkOptions(options, "ttl", "metadata", "check", "skydns", "onError");
  const core = Space.coreOf(client);
  const { check, skydns, timeoutMs, onError = warn } = options;
  text(address, "the address");
  const ttlSeconds = ttlOf(options);
  const key = textToBytes(prefixOf(service) + address);
  const { metadata = null } = options;
  jsonOf(metadata, "metadata");
  const more = skydns === undefined ? [] : [skyDnsPair(skydns, address, ttlSeconds)];
  const { signal, close } = core.lifetime(options.signal, () => keeper.close());
  const first = Promise.withResolvers<void>();
  let outage: Error | undefined;
  let report = (error: Error): void => {
    if (error instanceof UnavailableError) outage = error;
    else first.reject(error);
  };
  const keeper = new Keeper(core.rpc, {
    ttlSeconds,
    pairs: [{ key, value: encodeEndpoint({ address, metadata }) }, ...more],
    ...(check && { isWell: () => passes(check, ttlSeconds, signal) }),
    onState: () => first.resolve(),
    onError: (error) => report(publicError(error) as Error),
  });
  try {
    await core.wait(first.promise, { signal, timeoutMs });
  } catch (error) {
    await close();
    throw error instanceof TimeoutError ? (outage ?? error) : error;
  }
  report = (error) => notify(onError, error);
  return {
    get isRegistered() {
      return keeper.isRegistered;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

function passes(check: () => unknown, ttlSeconds: number, signal: AbortSignal): Promise<boolean> {
  const limits = { signal, deadline: Deadline.in(ttlSeconds * 500) };
  return within(Promise.resolve().then(check), limits).then(
    (verdict) => verdict !== false,
    () => false,
  );
}
