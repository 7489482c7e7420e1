import { networkErrorText } from "../../../common/base/index.ts";
import { dial, type HostPort, parseTcpAddress } from "../../../wire/sockets/index.ts";
import { clientSide, followTlsFiles, handshake, tlsText } from "../../../wire/tls/index.ts";
import { SYSTEM_TLS, type TlsSettings } from "../tls.ts";
import type { Probe } from "./check.ts";
import { get, speaksHttp2 } from "./http-get.ts";
import type { Head } from "./http-head.ts";

export interface HttpTarget {
  readonly kind: "http";
  /** The URL without its user name and password. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Defined for `https`. */
  readonly tls: TlsSettings | undefined;
  /** The healthy status codes, as inclusive ranges. */
  readonly statuses: readonly (readonly [from: number, to: number])[];
  readonly followsRedirects: boolean;
}

/** Go's HTTP client has the same limit. */
const REDIRECTS_MAX = 10;
const REDIRECTS = new Set([301, 302, 303, 307, 308]);
const SHOWN_CHARS_MAX = 100;
const USUAL_HEADERS = { "User-Agent": "quord-agent", Accept: "*/*", Connection: "close" };

/** One request of a run. */
interface Hop {
  /** The URL as the service sees it: its host is the value of the header `Host`. */
  readonly url: URL;
  readonly place: HostPort;
  /** The value of the header `Host`. */
  readonly host: string;
  /** The name that the service's certificate must have. */
  readonly serverName: string;
}

/**
 * A probe that passes on a healthy status, and ignores the body. Throws if a TLS file cannot be
 * used.
 */
export function httpProbe(target: HttpTarget): Probe {
  const { tls = SYSTEM_TLS, statuses, followsRedirects } = target;
  const url = new URL(target.url);
  const headers = withDefaults(target.headers, { Host: url.host, ...USUAL_HEADERS });
  const place = parseTcpAddress(url.origin);
  const host = headers["Host"]!;
  const seen = URL.parse(`${url.protocol}//${host}`)?.origin ?? url.origin;
  const first = {
    url: new URL(seen + url.pathname + url.search),
    place,
    host,
    serverName: tls.serverName ?? place.host,
  };
  const follow = () =>
    followTlsFiles(tls, (texts) => clientSide({ ...texts, unverified: tls.unverified }));
  let side = target.tls && follow();
  const ask = async (
    hop: Hop,
    signal: AbortSignal,
    protocol = ["h2", "http/1.1"],
  ): Promise<Head> => {
    const limits = { timeoutMs: Infinity, signal };
    const fresh = hop.url.protocol === "https:" && (await (side ??= follow()).fresh());
    const raw = await dial(hop.place, limits);
    let socket = raw;
    const close = (): void => void socket.destroy();
    signal.addEventListener("abort", close);
    try {
      const offer = { ...limits, host: hop.serverName, protocol };
      if (fresh) socket = await handshake(raw, fresh, offer);
      signal.throwIfAborted();
      const path = hop.url.pathname + hop.url.search;
      return await get(socket, { path, headers: { ...headers, Host: hop.host } });
    } catch (error) {
      if (!speaksHttp2(socket) || signal.aborted) throw error;
      // Retry with HTTP/1.1: IIS demands it for some paths, and a proxy may offer HTTP/2 although
      // its service does not speak it.
      close();
      return await ask(hop, signal, ["http/1.1"]).catch(() => Promise.reject(error));
    } finally {
      signal.removeEventListener("abort", close);
      close();
    }
  };
  return async (signal) => {
    for (let hop: Hop = first, left = REDIRECTS_MAX; ; left--) {
      const { status, location } = await ask(hop, signal).catch(inPlainWords);
      if (statuses.some(([from, to]) => status >= from && status <= to)) return;
      // Queries are left out, because they may hold a token.
      const failure = `GET ${shownFrom(hop.url, hop.url)}: status ${status}`;
      const to = REDIRECTS.has(status) && location ? URL.parse(location, hop.url.href) : null;
      if (to === null || !/^https?:$/.test(to.protocol)) throw new Error(failure);
      const problem = !followsRedirects
        ? "follow-redirects is off"
        : left === 0
          ? `stopped after ${REDIRECTS_MAX} redirects`
          : redirectProblem(hop, to);
      if (problem === undefined) hop = nextHop(hop, to);
      else throw new Error(`${failure} to ${shownFrom(hop.url, to)}; ${problem}`);
    }
  };
}

export function inPlainWords(error: Error): never {
  throw new Error(tlsText(error) ?? networkErrorText(error));
}

/**
 * Why a redirect must not be followed; undefined if it may be. It must not go from HTTPS to HTTP,
 * or to another host. Another host says nothing about this instance, and must not get the check's
 * headers.
 */
function redirectProblem({ url, place }: Hop, to: URL): string | undefined {
  if (url.protocol === "https:" && to.protocol === "http:") return "a check does not leave TLS";
  const isOwn = to.hostname === url.hostname || parseTcpAddress(to.origin).host === place.host;
  return isOwn ? undefined : "a check does not follow to another host";
}

function nextHop(hop: Hop, url: URL): Hop {
  if (url.origin === hop.url.origin) return { ...hop, url };
  const { host, port } = parseTcpAddress(url.origin);
  const serverName = hop.url.protocol === "https:" ? hop.serverName : host;
  return { url, place: { host: hop.place.host, port }, host: url.host, serverName };
}

/**
 * A URL for a failure's reason. The service chooses this text, so it is shortened to leave space
 * for the rest of the reason.
 */
function shownFrom(from: URL, to: URL): string {
  const text = (to.origin === from.origin ? "" : to.origin) + to.pathname;
  return text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}...` : text;
}

/**
 * Merges the given headers into the defaults. A given header replaces the default of the same name,
 * in upper or lower case, but takes the default's spelling of the name.
 */
function withDefaults(
  given: Readonly<Record<string, string>>,
  defaults: Readonly<Record<string, string>>,
): Record<string, string> {
  const headers = { ...defaults };
  for (const [name, value] of Object.entries(given)) {
    const same = Object.keys(headers).find((one) => one.toLowerCase() === name.toLowerCase());
    headers[same ?? name] = value;
  }
  return headers;
}
