import type { HostPort } from "../../../wire/sockets/index.ts";
import type { Setting } from "../setting.ts";
import { readTls } from "../tls.ts";
import type { Schedule } from "./check.ts";
import type { Target } from "./probes.ts";
import { HTTP_KEYS, type HttpKeys, type Own, ownPort, readHttp } from "./read-http.ts";

export interface CheckSettings extends Schedule {
  readonly target: Target;
}

const INTERVAL_MS = 2_000;
const INTERVAL_MS_MIN = 100;
/** The default for `failures` and `passes`, so that a single outlier does not change the health. */
const RESULTS_IN_A_ROW = 2;

const KINDS = ["http", "tcp", "grpc", "command"] as const;
const SCHEDULE_KEYS = ["interval", "timeout", "failures", "passes"] as const;
/** The keys that only some kinds have. */
const MORE_KEYS = {
  http: HTTP_KEYS,
  tcp: [],
  grpc: ["service", "tls"],
  command: [],
} as const;

/** Reads the key `check` of the instance that has the address `own`. The caller reads `moreKeys`. */
export function readCheck(
  setting: Setting,
  own: Own,
  moreKeys: readonly "within"[] = [],
): CheckSettings {
  const common = [...SCHEDULE_KEYS, ...moreKeys];
  const given = setting.keys({
    optional: [...KINDS, ...common, ...HTTP_KEYS, "service"],
  });
  const [kind, second] = KINDS.filter((name) => name in given);
  if (kind === undefined || second !== undefined) {
    return setting.fail(`a check has exactly one of the keys ${KINDS.join(", ")}`);
  }
  const keys = setting.keys({ needed: [kind], optional: [...MORE_KEYS[kind], ...common] });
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
type TargetKeys = Record<Kind, Setting> & HttpKeys & { readonly service?: Setting };

function readTarget(kind: Kind, keys: TargetKeys, own: Own): Target {
  switch (kind) {
    case "tcp":
      return { kind, place: readPlace(keys.tcp, own) };
    case "grpc":
      return {
        kind,
        place: readPlace(keys.grpc, own),
        service: keys.service?.text() ?? "",
        tls: keys.tls && readTls(keys.tls),
      };
    case "command":
      return { kind, command: keys.command.command(), cwd: keys.command.folder };
    case "http":
      return readHttp(keys, own);
  }
}

/**
 * Reads the address that a check connects to: `host:port`, or `:port` for another port of the
 * instance's host, or `true` for the instance's own address.
 */
function readPlace(setting: Setting, own: Own): HostPort {
  if (setting.text() === "true") return { host: own.host, port: ownPort(setting, own, ":8080") };
  const { host, port } = setting.hostPort();
  return { host: host || own.host, port };
}
