import { LOG_LEVELS, Logger } from "../../common/observe/index.ts";
import { type Config, makeConfig, parseFlags } from "../config/index.ts";
import type { BootstrapOptions } from "../restore/index.ts";
import { checkOptions, checkRange, checkStrings, refuse } from "./arguments.ts";
import type { ReservedPort } from "./port.ts";
import type { TestOptions } from "./types.ts";
import { BCRYPT_COST } from "./users.ts";

const MEMBERS_MAX = 9;
const PORT_MAX = 65_535;

/** Flags that a test server sets itself, or that are about a process or its files. */
const REFUSED_FLAGS =
  /^(name|version|config-file|force-new-cluster|auto-tls|audit-log|log-(outputs|format))$|-(dir|urls)$|^(initial-cluster|discovery|peer-|socket-|memory-)|tracing|log-rotation/;

/** The checked options of a cluster, and the settings of each member that follow from them. */
export class Settings {
  readonly names: readonly string[];
  readonly scheme: "http" | "https";
  readonly logger: Logger;
  readonly #port: number | false;
  readonly #flags: readonly string[];

  /** Throws an error that names the wrong option. */
  constructor(size: number, options: TestOptions) {
    checkOptions("a test server", options, ["port", "flags", "log", "users"]);
    const { port = 0, flags = [], log } = options;
    checkRange("the size of a cluster", size, 1, MEMBERS_MAX);
    if (port !== false) checkRange("port", port, 0, PORT_MAX + 1 - size);
    const values = readFlags(flags);
    if (port === false && values.has("cert-file")) throw new TypeError("--cert-file needs a port");
    this.names = Array.from({ length: size }, (_, i) => `m${i + 1}`);
    this.scheme = values.has("cert-file") ? "https" : "http";
    this.logger = newLogger(log, values.get("log-level"));
    this.#port = port;
    this.#flags = flags;
  }

  /** The port to open for a member: 0 for a free one, false for none. */
  portOf(name: string): number | false {
    return this.#port && this.#port + this.names.indexOf(name);
  }

  /** Throws if the flags contradict each other. */
  configOf(name: string, { number, endpoint }: ReservedPort): Config {
    const url = `${this.scheme}://127.0.0.1:${number}`;
    const own = [
      `--name=${name}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--initial-advertise-peer-urls=${peerUrl(name)}`,
      `--initial-cluster=${this.#initialCluster}`,
      `--bcrypt-cost=${BCRYPT_COST}`,
    ];
    const config = makeConfig(parseFlags([...own, ...this.#flags], {}));
    return { ...config, advertiseClientUrls: [endpoint] };
  }

  /** The flags of a restore. The ids of the members and of the cluster follow from `token`. */
  bootstrapOf(name: string, token = "etcd-cluster"): BootstrapOptions {
    return {
      name,
      token,
      initialCluster: this.#initialCluster,
      advertisedPeerUrls: [peerUrl(name)],
    };
  }

  get #initialCluster(): string {
    return this.names.map((name) => `${name}=${peerUrl(name)}`).join();
  }
}

/** The id of a member is a hash of this URL. Nothing connects to it. */
const peerUrl = (name: string): string => `http://${name}.invalid:2380`;

function readFlags(flags: readonly string[]): ReadonlyMap<string, string> {
  checkStrings("flags", flags);
  const { values } = parseFlags(flags, {});
  const refused = [...values.keys()].find((name) => REFUSED_FLAGS.test(name));
  if (refused !== undefined) throw new TypeError(`a test server does not take --${refused}`);
  return values;
}

function newLogger(log: TestOptions["log"], levelName = "info"): Logger {
  const level = LOG_LEVELS.find((each) => each === levelName);
  if (level === undefined)
    throw new TypeError(`--log-level must be one of ${LOG_LEVELS.join(", ")}`);
  if (log === undefined) return new Logger({ level: "fatal", sinks: [] });
  if (typeof log !== "function") refuse("log", "a function", log);
  const write = (line: string): void => log(line.trimEnd());
  return new Logger({ level, sinks: [{ write, flush: () => {}, onLost: () => {} }] });
}
