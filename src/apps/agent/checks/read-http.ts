import { unescape as percentDecoded } from "node:querystring";
import { quoteText } from "../../../common/base/index.ts";
import { type HostPort, joinHostPort } from "../../../wire/sockets/index.ts";
import type { Setting } from "../setting.ts";
import { readTls, SYSTEM_TLS } from "../tls.ts";
import type { HttpTarget } from "./http-probe.ts";

/** The keys that an HTTP check may have beside `http`. */
export const HTTP_KEYS = ["status", "follow-redirects", "headers", "tls"] as const;

export type HttpKeys = { readonly http: Setting } & Partial<
  Record<(typeof HTTP_KEYS)[number], Setting>
>;

/** The characters that a header's name and value may have (RFC 9110 §5.1 and §5.5). */
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const HEADER_VALUE = /^[\t -~]*$/;

/** What completes the addresses of a check. A file's check has no instance, and so no port. */
export type Own = Pick<HostPort, "host"> & Partial<HostPort>;

/** Fails if there is none. `example` shows the form that names a port. */
export function ownPort(setting: Setting, { port }: Own, example: string): number {
  return port ?? setting.fail(`a file has no port of its own: name one, as in ${example}`);
}

/** Reads the HTTP check of the instance that has the address `own`. */
export function readHttp(keys: HttpKeys, own: Own): HttpTarget {
  const tls = keys.tls && readTls(keys.tls);
  const url = readUrl(keys.http, tls === undefined ? "http" : "https", own);
  const isSecure = url.protocol === "https:";
  if (!isSecure) keys.tls?.fail("the URL begins with http://, so it would not use TLS");
  const user = percentDecoded(`${url.username}:${url.password}`);
  const basic =
    user === ":" ? {} : { Authorization: `Basic ${Buffer.from(user).toString("base64")}` };
  return {
    kind: "http",
    url: url.origin + url.pathname + url.search,
    headers: { ...basic, ...(keys.headers && readHeaders(keys.headers)) },
    tls: isSecure ? (tls ?? SYSTEM_TLS) : undefined,
    statuses: keys.status === undefined ? [[200, 299]] : readStatuses(keys.status),
    followsRedirects: keys["follow-redirects"]?.bool() ?? false,
  };
}

/**
 * Takes a URL, and completes one that begins with `/path`, `:port` or `host:port`. The errors leave
 * the text out, because it may hold a token.
 */
function readUrl(setting: Setting, scheme: string, own: Own): URL {
  const text = setting.text().replace(/^(?=\/)/, () => `:${ownPort(setting, own, ":8080/health")}`);
  const url = URL.parse(
    text
      .replace(/^(?=(?:[\w.-]*|\[[^\]]*\]):\d+(?:[/?]|$))/, `${scheme}://`)
      .replace(/^(https?:\/\/):(\d+)(?=[/?]|$)/i, (_, start: string, port: string) =>
        start.concat(joinHostPort(own.host, Number(port))),
      ),
  );
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  const short =
    own.port === undefined ? "an address such as :8080/health" : "a path such as /healthz";
  return setting.fail(`expected ${short}, or a URL with http:// or https://`);
}

function readHeaders(setting: Setting): Record<string, string> {
  for (const [name, value] of setting.entries()) {
    if (!HEADER_NAME.test(name)) value.fail("this is not a valid header name");
    if (!HEADER_VALUE.test(value.text())) value.fail("a header is one line of printable ASCII");
  }
  return setting.textsByName();
}

function readStatuses(setting: Setting): HttpTarget["statuses"] {
  const texts = setting.texts();
  if (texts.length === 0) setting.fail("the list is empty");
  return texts.map((text) => {
    const range = text.replace(/^(\d)xx$/i, (_, digit: string) => `${digit}00-${digit}99`);
    const [, from, to = from] = /^([1-9]\d\d)(?:-(\d{3}))?$/.exec(range) ?? [];
    if (Number(from) <= Number(to)) return [Number(from), Number(to)];
    return setting.fail(`expected statuses such as 401, 2xx or 200-399, found ${quoteText(text)}`);
  });
}
