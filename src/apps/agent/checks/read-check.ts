import { type HostPort, joinHostPort } from "../../../wire/sockets/index.ts";
import type { Setting } from "../setting.ts";
import { readTls, SYSTEM_TLS } from "../tls.ts";
import type { Schedule } from "./check.ts";
import type { Target } from "./probes.ts";

export interface CheckSettings extends Schedule {
  readonly target: Target;
}

const INTERVAL_MS = 2_000;
const INTERVAL_MS_MIN = 100;
/** One odd result changes nothing. */
const RESULTS_IN_A_ROW = 2;

const KINDS = ["http", "tcp", "grpc", "command"] as const;
const SCHEDULE_KEYS = ["interval", "timeout", "failures", "passes"] as const;
/** The keys that only some kinds have. */
const MORE_KEYS = {
  http: ["headers", "tls"],
  tcp: [],
  grpc: ["service", "tls"],
  command: [],
} as const;

/** RFC 9110 §5.1 and §5.5. */
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const HEADER_VALUE = /^[\t -~]*$/;

/** Reads the key `check` of the instance that has the address `own`. */
export function readCheck(setting: Setting, own: HostPort): CheckSettings {
  const given = setting.keys({
    optional: [...KINDS, ...SCHEDULE_KEYS, "headers", "service", "tls"],
  });
  const [kind, second] = KINDS.filter((name) => name in given);
  if (kind === undefined || second !== undefined) {
    return setting.fail(`a check has exactly one of the keys ${KINDS.join(", ")}`);
  }
  const keys = setting.keys({ needed: [kind], optional: [...MORE_KEYS[kind], ...SCHEDULE_KEYS] });
  const intervalMs = keys.interval?.durationMs({ minMs: INTERVAL_MS_MIN }) ?? INTERVAL_MS;
  return {
    target: readTarget(kind, keys, own),
    intervalMs,
    timeoutMs: keys.timeout?.durationMs({ minMs: 1 }) ?? intervalMs,
    failures: keys.failures?.integer({ min: 1 }) ?? RESULTS_IN_A_ROW,
    passes: keys.passes?.integer({ min: 1 }) ?? RESULTS_IN_A_ROW,
  };
}

type Kind = (typeof KINDS)[number];
type TargetKeys = Record<Kind, Setting> & Partial<Record<"headers" | "tls" | "service", Setting>>;

function readTarget(kind: Kind, keys: TargetKeys, own: HostPort): Target {
  const tls = keys.tls && readTls(keys.tls);
  switch (kind) {
    case "tcp":
      return { kind, place: readPlace(keys.tcp, own) };
    case "grpc":
      return { kind, place: readPlace(keys.grpc, own), service: keys.service?.text() ?? "", tls };
    case "command":
      return { kind, command: keys.command.command(), cwd: keys.command.folder };
    case "http": {
      const base = `http${tls === undefined ? "" : "s"}://${joinHostPort(own.host, own.port)}`;
      const { href, protocol } = readUrl(keys.http, base);
      const isSecure = protocol === "https:";
      if (!isSecure) keys.tls?.fail("the URL begins with http://, so it would not use TLS");
      const headers = keys.headers === undefined ? {} : readHeaders(keys.headers);
      return { kind, url: href, headers, tls: isSecure ? (tls ?? SYSTEM_TLS) : undefined };
    }
  }
}

/** `true` is the instance's own address, and `:port` another port of its host. */
function readPlace(setting: Setting, own: HostPort): HostPort {
  if (setting.text() === "true") return own;
  const { host, port } = setting.hostPort();
  return { host: host || own.host, port };
}

/** The errors leave the text out, because it may hold a token. */
function readUrl(setting: Setting, base: string): URL {
  const text = setting.text();
  const url = URL.parse(text.startsWith("/") ? base + text : text);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    return setting.fail("expected a path such as /healthz, or a URL with http:// or https://");
  }
  if (url.username + url.password !== "") setting.fail("a user belongs in headers.Authorization");
  return url;
}

function readHeaders(setting: Setting): Record<string, string> {
  for (const [name, value] of setting.entries()) {
    if (!HEADER_NAME.test(name)) value.fail("this is no name of a header");
    if (!HEADER_VALUE.test(value.text())) value.fail("a header is one line of printable ASCII");
  }
  return setting.textsByName();
}
