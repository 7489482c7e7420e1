import { textToBytes } from "../../../common/base/index.ts";
import { withDefaultHost } from "../../../wire/sockets/index.ts";
import { Deadline, within } from "../../core/index.ts";
import { type Offer, offerProblem } from "../../directory/index.ts";
import { encodeEndpoint, Registration as Keeper } from "../../recipes/index.ts";
import type { KeySpace } from "../api/client.ts";
import { TimeoutError, UnavailableError } from "../api/errors.ts";
import { checkOptions, jsonOf, text, ttlOf } from "../arguments.ts";
import { notify, publicError, warn } from "../failures.ts";
import { libraryOfClient } from "../library.ts";
import { Space } from "../space.ts";
import { DirectoryKeeper } from "./directory-keeper.ts";
import { prefixOf, skyDnsPair } from "./layout.ts";

export interface RegisterOptions {
  /**
   * Joins the directory under `services/`, which the agent's DNS and `quordctl service` share. The
   * name is then one DNS label in lower case, and the address `host:port`, or `:port` for this
   * machine's address on its default route. By default the key is `service/address`, with any texts.
   */
  readonly directory?: boolean | undefined;
  /** Whole seconds after which consumers drop an instance that has died; 10 by default. */
  readonly ttl?: number | undefined;
  /** JSON for consumers. */
  readonly metadata?: unknown;
  /**
   * Called six times in each TTL. The instance is withdrawn while the check returns false, throws,
   * or takes more than half a TTL. In the `directory` operators then see it as failing.
   */
  readonly check?: (() => boolean | Promise<boolean>) | undefined;
  /**
   * Also keeps a record of this DNS name for CoreDNS. `path` is `/skydns` by default. Not with
   * `directory`.
   */
  readonly skydns?: { readonly name: string; readonly path?: string | undefined } | undefined;
  /**
   * Called with failures, which are all retried. By default, each failure except an outage is a
   * process warning.
   */
  readonly onError?: ((error: Error) => void) | undefined;
  /** The timeout of the first registration. */
  readonly timeoutMs?: number | undefined;
  /** Closes the registration. */
  readonly signal?: AbortSignal | undefined;
}

/** An instance that stays in the directory. */
export interface Registration extends AsyncDisposable {
  /** False while the check fails, or the lease may have expired. A drain does not change it. */
  readonly isRegistered: boolean;
  /** Withdraws the instance at once. */
  close(): Promise<void>;
}

/**
 * Keeps an instance in the directory of a service while this process is healthy, and registers it
 * again after an outage. Resolves when it is registered, or the first check has failed.
 */
export async function register(
  client: KeySpace,
  service: string,
  address: string,
  options: RegisterOptions = {},
): Promise<Registration> {
  const maker = libraryOfClient(client);
  if (maker.register !== register) return maker.register(client, service, address, options);
  checkOptions(options, "directory", "ttl", "metadata", "check", "skydns", "onError");
  const core = Space.coreOf(client);
  const { check, skydns, timeoutMs, onError = warn } = options;
  text(address, "the address");
  const ttlSeconds = ttlOf(options);
  const key = textToBytes(prefixOf(service, options) + address);
  const { metadata = null } = options;
  // The copy keeps later changes of the caller's object out of the record.
  const offer = {
    service,
    address: options.directory ? withDefaultHost(address) : address,
    metadata: JSON.parse(jsonOf(metadata, "metadata")),
  };
  if (options.directory) refuseUnfit(offer, options);
  const more = skydns === undefined ? [] : [skyDnsPair(skydns, address, ttlSeconds)];
  const { signal, close } = core.lifetime(options.signal, (): Promise<void> => keeper.close());
  const first = Promise.withResolvers<void>();
  let outage: Error | undefined;
  let report = (error: Error): void => {
    if (error instanceof UnavailableError) outage = error;
    else first.reject(error);
  };
  const diagnose = check && (() => checkFailureOf(check, ttlSeconds, signal));
  const common = {
    ttlSeconds,
    onState: () => first.resolve(),
    onError: (error: unknown) => report(publicError(error) as Error),
  };
  const keeper = options.directory
    ? new DirectoryKeeper(core.rpc, offer, { ...common, diagnose })
    : new Keeper(core.rpc, {
        ...common,
        pairs: [{ key, value: encodeEndpoint({ address, metadata }) }, ...more],
        ...(diagnose && { isHealthy: async () => (await diagnose()) === undefined }),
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

function refuseUnfit(offer: Offer, { skydns }: RegisterOptions): void {
  const problem = offerProblem(offer);
  if (problem !== undefined) throw new TypeError(problem);
  if (skydns !== undefined)
    throw new TypeError("skydns and directory conflict: the agent serves the directory by DNS");
}

/** Runs the check, and returns why it failed. Undefined if it passes. */
async function checkFailureOf(
  check: () => unknown,
  ttlSeconds: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const limits = { signal, deadline: Deadline.in(ttlSeconds * 500) };
  const late = (): Error => new Error(`no answer within ${ttlSeconds / 2} s`);
  try {
    const verdict = await within(Promise.resolve().then(check), limits, late);
    return verdict === false ? "the check returned false" : undefined;
  } catch (error) {
    return error instanceof Error ? `the check failed: ${error.message}` : "the check failed";
  }
}
