/** The variables of OpenTelemetry's specification, for the settings that have no flag. */
import { readFileSync } from "node:fs";
import type { ClientTls } from "../client/index.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ExportSettings {
  /** Attributes that describe this process. */
  readonly resource: Readonly<Record<string, string>>;
  /** Metadata of each request to the collector; names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: ClientTls | undefined;
  /** The limit for connecting, and for one request. */
  readonly timeoutMs: number;
  /** How often the spans are sent if they do not fill a batch. */
  readonly delayMs: number;
  readonly queueSpansMax: number;
  readonly batchSpansMax: number;
}

/**
 * Reads the `OTEL_*` variables. As the specification asks, a malformed value is reported to
 * `onInvalid` and ignored. Throws Node's error if a file for TLS cannot be read.
 */
export function readEnvironment(
  env: Environment,
  onInvalid: (variable: string, problem: string) => void,
): ExportSettings {
  const read = <T>(variable: string, parse: (text: string) => T): T | undefined => {
    try {
      return env[variable] ? parse(env[variable]) : undefined;
    } catch (error) {
      onInvalid(variable, (error as Error).message);
      return undefined;
    }
  };
  const queueSpansMax = read("OTEL_BSP_MAX_QUEUE_SIZE", positive) ?? 2048;
  return {
    resource: Object.fromEntries(read("OTEL_RESOURCE_ATTRIBUTES", pairs) ?? []),
    headers: read(ofExporter(env, "HEADERS"), headers) ?? {},
    tls: readTls(env),
    timeoutMs: read(ofExporter(env, "TIMEOUT"), positive) ?? 10_000,
    delayMs: read("OTEL_BSP_SCHEDULE_DELAY", positive) ?? 5000,
    queueSpansMax,
    batchSpansMax: Math.min(read("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", positive) ?? 512, queueSpansMax),
  };
}

/** The variable for traces counts before the one for all signals. */
function ofExporter(env: Environment, setting: string): string {
  const forTraces = `OTEL_EXPORTER_OTLP_TRACES_${setting}`;
  return env[forTraces] ? forTraces : `OTEL_EXPORTER_OTLP_${setting}`;
}

function readTls(env: Environment): ClientTls | undefined {
  const [authorities, certificate, key] = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"]
    .map((setting) => env[ofExporter(env, setting)])
    .map((path) => (path ? readFileSync(path, "utf8") : undefined));
  return (authorities ?? certificate) === undefined ? undefined : { authorities, certificate, key };
}

function positive(text: string): number {
  if (!/^\s*[1-9]\d*\s*$/.test(text)) throw new Error("expected a whole number above 0");
  return Number(text);
}

/** Reads `name=value,...` with percent-encoded values. Errors omit the text, which may be secret. */
function pairs(text: string): [string, string][] {
  return (text.match(/[^,]+/g) ?? []).map((pair) => {
    const [, name, value] = /^\s*([^\s=]+)\s*=(.*)$/.exec(pair) ?? [];
    if (name === undefined) throw new Error("expected name=value,...");
    return [name, decodeURIComponent(value!.trim())];
  });
}

function headers(text: string): Record<string, string> {
  return Object.fromEntries(pairs(text).map(([name, value]) => [name.toLowerCase(), value]));
}
