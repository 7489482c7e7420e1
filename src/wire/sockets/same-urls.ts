import { networkErrorText, quoteText } from "../../common/base/index.ts";
import { after, sleep } from "../../common/timers/index.ts";
import { joinHostPort, parseAddress, placeOf, shortAddress, urlOf } from "./addresses.ts";
import type { ConnectionLogger } from "./connection-logger.ts";
import { ipv4First, type LookUp, systemLookUp } from "./names/look-up.ts";

/** A look-up that fails is retried every `RETRY_MS`, for up to `RESOLVE_MS_MAX`, as by etcd. */
const RESOLVE_MS_MAX = 30_000;
const RETRY_MS = 1000;

interface Options {
  readonly logger: Pick<ConnectionLogger, "info" | "warn">;
  readonly lookUp?: LookUp;
  /** The deadline for look-ups, in the clock of `performance.now()`. Default: 30 s from now. */
  readonly until?: number;
}

/**
 * Why two lists of URLs have different addresses, in etcd's words; undefined if they are the same.
 * Names are looked up only if the texts differ (etcd: `netutil.URLStringsEqual`). If a host has
 * several addresses, one that matches is enough; etcd compares only the first. If a name cannot be
 * resolved in time, the result is that error's text.
 */
export async function whyUrlsDiffer(
  a: readonly string[],
  b: readonly string[],
  options: Options,
): Promise<string | undefined> {
  if (a.length !== b.length) return `len(${quoteList(a)}) != len(${quoteList(b)})`;
  if (firstDifference(a, b) === undefined) return undefined;
  const { until = performance.now() + RESOLVE_MS_MAX } = options;
  const late = new AbortController();
  const timer = after(until - performance.now(), () => late.abort(new Error("i/o timeout")));
  try {
    const resolved = async (urls: readonly string[]) => {
      const found: string[][] = [];
      for (const url of urls) found.push(await resolveUrl(url, options, until, late.signal));
      return found;
    };
    const [as, bs] = [await resolved(a), await resolved(b)];
    if (areSame(as, bs)) return undefined;
    const [here, there] = firstDifference(as.map(first), bs.map(first))!;
    return `resolved urls: ${quoteText(here)} != ${quoteText(there)}`;
  } catch (error) {
    return (error as Error).message;
  } finally {
    timer.stop();
  }
}

/**
 * Pairs each list of URLs in `here` with the list in `there` that has the same addresses. Pairing
 * stops at the first list that has no partner, and `why` says how it differs from the last
 * candidate. `why` is empty if all are paired, or if no candidate was left. Lists with identical
 * texts are paired first, without a look-up, so a member whose name no longer resolves causes no
 * delay. The remaining look-ups share one deadline.
 */
export async function pairUrls<Urls extends readonly string[]>(
  here: readonly Urls[],
  there: readonly Urls[],
  options: Options,
): Promise<{ readonly pairs: ReadonlyMap<Urls, Urls>; readonly why: string }> {
  const { until = performance.now() + RESOLVE_MS_MAX } = options;
  const pairs = new Map<Urls, Urls>();
  const left = new Set(there);
  for (const a of here) {
    const b = [...left].find((one) => one.length === a.length && !firstDifference(a, one));
    if (b !== undefined && left.delete(b)) pairs.set(a, b);
  }
  for (const a of here.filter((one) => !pairs.has(one))) {
    let why: string | undefined = "";
    for (const b of left) {
      why = await whyUrlsDiffer(a, b, { ...options, until });
      if (why !== undefined) continue;
      pairs.set(a, b);
      left.delete(b);
      break;
    }
    if (why !== undefined) return { pairs, why };
  }
  return { pairs, why: "" };
}

const first = (urls: readonly string[]): string => urls[0]!;

function firstDifference(
  a: readonly string[],
  b: readonly string[],
): readonly [string, string] | undefined {
  const [as, bs] = [a.toSorted(), b.toSorted()];
  const at = as.findIndex((url, i) => normal(url) !== normal(bs[i]!));
  return at < 0 ? undefined : [as[at]!, bs[at]!];
}

/** Whether each URL in `here` shares an address with a different URL in `there`. */
function areSame(here: readonly string[][], there: readonly string[][]): boolean {
  const left = new Set(there);
  return here.every((urls) => {
    const other = [...left].find((one) => one.some((url) => urls.includes(url)));
    return other !== undefined && left.delete(other);
  });
}

/** The normal form of a URL, because an address can be written in many ways. */
function normal(url: string): string {
  const address = parseAddress(url);
  if (address.kind === "unix") return url;
  return urlOf({ ...address, host: shortAddress(address.host).toLowerCase() });
}

/**
 * The URL with its host replaced by each of the host's addresses. The URL of a unix socket or of
 * `localhost` is not resolved. Retries a failed look-up until `until`, and then throws.
 */
async function resolveUrl(
  url: string,
  { logger, lookUp = systemLookUp }: Options,
  until: number,
  signal: AbortSignal,
): Promise<string[]> {
  const address = parseAddress(url);
  if (address.kind === "unix" || address.host === "localhost") return [url];
  const fields = { url, host: placeOf(address) };
  for (;;) {
    try {
      const found = ipv4First(await lookUp(address.host, signal)).map((one) =>
        shortAddress(one.address),
      );
      const { secure, port } = address;
      logger.info("resolved URL Host", {
        ...fields,
        "resolved-addr": joinHostPort(found[0]!, port),
      });
      return found.map((host) => urlOf({ secure, host, port }));
    } catch (error) {
      const why = networkErrorText(error as Error).replace(/^dial tcp: /, "");
      const warning = { ...fields, "retry-interval": "1s", error: why };
      logger.warn("failed to resolve URL Host", warning);
      if (performance.now() + RETRY_MS > until) {
        logger.warn("failed to resolve URL Host; returning", warning);
        throw new Error(`failed to resolve ${quoteText(url)} (${why})`, { cause: error });
      }
      await sleep(RETRY_MS);
    }
  }
}

const quoteList = (texts: readonly string[]): string => `[${texts.map(quoteText).join(" ")}]`;
