import { RepeatedFailures } from "../../common/base/index.ts";
/** The variables of OpenTelemetry's specification, for the settings that have no flag. */
import type { ReadFile } from "../../common/files/index.ts";
import { readTlsFiles, readUsableAuthorities, Reloaded } from "../../wire/tls/index.ts";
import type { ClientTls } from "../../client/core/index.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ExportSettings {
  /** Attributes that describe this process. */
  readonly resource: Readonly<Record<string, string>>;
  /** Metadata of each request to the collector; names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Returns the TLS settings for a new connection, from the newest contents of the files. Resolves
   * with undefined if no variable asks for TLS.
   */
  readonly readTls: () => Promise<ClientTls | undefined>;
  readonly compression: "gzip" | "none";
  /** The limit for connecting, and for one request. */
  readonly timeoutMs: number;
  /** How often the spans are sent if they do not fill a batch. */
  readonly delayMs: number;
  readonly queueSpansMax: number;
  readonly batchSpansMax: number;
}

type OnInvalid = (variable: string, problem: string) => void;
type Pair = readonly [name: string, value: string];

/**
 * The prefixes of the variables, by precedence: a valid variable for traces overrides the general
 * one.
 */
const PREFIXES = ["OTEL_EXPORTER_OTLP_TRACES_", "OTEL_EXPORTER_OTLP_"];
const TLS_FILES = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"];
const ofExporter = (setting: string): string[] => PREFIXES.map((prefix) => prefix + setting);

/**
 * Reads the `OTEL_*` variables, and never throws. As the specification asks, a malformed value is
 * reported to `onInvalid` and ignored. Source: otlptracegrpc/internal/otlpconfig/envconfig.go.
 */
export function readEnvironment(env: Environment, onInvalid: OnInvalid): ExportSettings {
  const variables = new Variables(env, onInvalid);
  const queueSpansMax = variables.first(["OTEL_BSP_MAX_QUEUE_SIZE"], positive) ?? 2048;
  const batchSpansMax = variables.first(["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"], positive) ?? 512;
  const followed = new Reloaded({
    files: TLS_FILES.flatMap(ofExporter)
      .map((name) => variables.text(name))
      .filter(Boolean),
    load: ({ read }) => ({ tls: readTls(variables, read) }),
  });
  // Reads the files now, so that a bad one is reported at the start, and not only with the first
  // span.
  followed.current();
  return {
    resource: variables.pairs(["OTEL_RESOURCE_ATTRIBUTES"], attribute),
    headers: variables.pairs(ofExporter("HEADERS"), header),
    readTls: async () => (await followed.fresh()).tls,
    compression: variables.first(ofExporter("COMPRESSION"), compression) ?? "none",
    timeoutMs: variables.first(ofExporter("TIMEOUT"), positive) ?? 10_000,
    delayMs: variables.first(["OTEL_BSP_SCHEDULE_DELAY"], positive) ?? 5000,
    queueSpansMax,
    batchSpansMax: Math.min(batchSpansMax, queueSpansMax),
  };
}

class Variables {
  readonly #env: Environment;
  readonly #onInvalid: OnInvalid;
  /**
   * The last problem of each variable. TLS files are read again and again, but the same problem is
   * reported only once.
   */
  readonly #failures = new RepeatedFailures();

  constructor(env: Environment, onInvalid: OnInvalid) {
    this.#env = env;
    this.#onInvalid = onInvalid;
  }

  text(variable: string): string {
    return this.#env[variable]?.trim() ?? "";
  }

  /** The value of the first variable that is set, and for which `parse` does not throw. */
  first<T>(names: readonly string[], parse: (text: string, variable: string) => T): T | undefined {
    for (const variable of names.filter((name) => this.text(name) !== "")) {
      const value = this.#attempt(variable, () => parse(this.text(variable), variable));
      if (value !== undefined) return value;
    }
    return undefined;
  }

  /**
   * Parses the first of these variables that is set, as `name=value,...`. A bad pair is left out,
   * and reported by its position only, because its text may be secret.
   */
  pairs(names: readonly string[], parse: (pair: Pair) => Pair): Record<string, string> {
    const pairs = this.first(names, (text, variable) =>
      text
        .split(",")
        .map((pair, i) => this.#attempt(variable, () => parse(split(pair)), `pair ${i + 1}: `)),
    );
    return Object.fromEntries(pairs?.filter((pair) => pair !== undefined) ?? []);
  }

  #attempt<T>(variable: string, read: () => T, place: string = ""): T | undefined {
    try {
      return read();
    } catch (error) {
      const problem = place + (error as Error).message;
      if (this.#failures.isNew({ subject: variable, message: problem }))
        this.#onInvalid(variable, problem);
      return undefined;
    }
  }
}

/**
 * Reads the TLS settings; undefined if no variable names a certificate. If a named file is
 * unusable, Go's exporter falls back to plain text. Here TLS stays on, because spans show keys and
 * headers hold secrets. With a bad file of authorities, no collector is trusted.
 */
function readTls(variables: Variables, read: ReadFile): ClientTls | undefined {
  const [ofAuthorities, ofPair] = [ofExporter("CERTIFICATE"), ofExporter("CLIENT_CERTIFICATE")];
  const trust = variables.first(ofAuthorities, (caFile) => {
    const authorities = readUsableAuthorities(caFile, read);
    if (authorities.length === 0) throw new Error(`${caFile} holds no certificate in PEM`);
    return { authorities };
  });
  const pair = variables.first(ofPair, (certFile, variable) => {
    const keyFile =
      variables.text(variable.replace("CERTIFICATE", "KEY")) ||
      variables.first(ofExporter("CLIENT_KEY"), String);
    return readTlsFiles(
      { caFile: "", certFile, keyFile: keyFile ?? "" },
      { read, isReload: false },
    );
  });
  const isSet = (variable: string): boolean => variables.text(variable) !== "";
  if (ofAuthorities.some(isSet)) return { authorities: [], ...trust, ...pair };
  return ofPair.some(isSet) ? { ...pair } : undefined;
}

function positive(text: string): number {
  const number = /^\+?\d+$/.test(text) ? Number(text) : 0;
  if (number > 0 && Number.isSafeInteger(number)) return number;
  throw new Error("expected a whole number above 0");
}

function compression(text: string): ExportSettings["compression"] {
  if (text === "gzip" || text === "none") return text;
  throw new Error("expected gzip or none");
}

function split(pair: string): Pair {
  const at = pair.indexOf("=");
  const name = pair.slice(0, Math.max(at, 0)).trim();
  if (name === "") throw new Error("expected name=value");
  return [name, pair.slice(at + 1)];
}

/** As in Go, a value with a broken escape stays as it is written. */
function attribute([name, value]: Pair): Pair {
  return [name, percentDecode(value.trim())?.toString() ?? value];
}

/** The headers that gRPC sets itself or forbids. Sending one of them would break every request. */
const RESERVED = /^(?:content-type|user-agent|te|connection|grpc-(?:encoding|timeout))$/i;

function header([name, encoded]: Pair): Pair {
  if (!/^[\w.-]+$/.test(name) || RESERVED.test(name)) throw new Error("gRPC forbids this name");
  const value = percentDecode(encoded.trim())?.toString("latin1");
  if (value === undefined) throw new Error("expected two hexadecimal digits after %");
  if (/-bin$/i.test(name)) return [name.toLowerCase(), value];
  if (/[^ -~]/.test(value.trim())) throw new Error("gRPC allows only printable ASCII");
  return [name.toLowerCase(), value.trim()];
}

function percentDecode(text: string): Buffer | undefined {
  if (/%(?![\da-f]{2})/i.test(text)) return undefined;
  const parts = text.split(/%(..)/);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? "utf8" : "hex")));
}
