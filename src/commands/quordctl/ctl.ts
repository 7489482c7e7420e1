import {
  formatDuration,
  hideUserinfo,
  shownValue,
  systemErrorText,
} from "../../common/base/index.ts";
import {
  EXIT,
  Exit,
  FORMATS,
  type FlagSet,
  type Format,
  type Io,
  type Output,
  Progress,
  render,
  userOf,
  variableOf,
} from "../../common/command-line/index.ts";
import type { Reloaded } from "../../wire/tls/index.ts";
import type {
  Client,
  ClientOptions,
  ClientTls,
  ConnectionInfo,
  FailedAttempt,
} from "../../client/core/index.ts";
import { applyEnvironment } from "./environment.ts";
import { type GlobalFlags, globalFlags } from "./global-flags.ts";
import { type LogEntry, logLine } from "./log-line.ts";
import { LineReader } from "./line-reader.ts";
import { askPassword } from "./password.ts";
import type { Narrator } from "./people/narrator.ts";
import { AnswerLines } from "./printers/fields.ts";
import type { AnswerView } from "./printers/view.ts";

const SEND_BYTES_MAX = 2 * 1024 * 1024;
const RECEIVE_BYTES_MAX = 2 ** 31 - 1;

export interface ConnectOptions {
  /** The name of the logger in lines about this connection. */
  readonly logger?: string;
  /** The exit status if signing in fails. */
  readonly status?: number;
  /** Credentials and TLS settings to use instead of those in the global flags. */
  readonly access?: Access;
  /** Writes no log lines about failed calls: the command explains them itself. */
  readonly isQuiet?: boolean;
  /** Leaves the sign-in to the first call, so that the command runs while the cluster is down. */
  readonly signsInLater?: boolean;
  /** As in `ClientOptions`. With it, a member without a leader refuses a sign-in at once. */
  readonly leaderlessMs?: number;
}

/** The credentials of the user, and the settings for TLS. */
export interface Access {
  readonly user: string;
  readonly password: string;
  readonly token?: string;
  /** The prompt for the password, if the command has to ask for one. */
  readonly prompt: string;
  /** A folder with the files that the next three fields do not name, or "". */
  readonly certs: string;
  /** `cert`, `key` and `cacert` are paths of files, or "" if they are not given. */
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  /** Connects without TLS, unless another field asks for TLS. */
  readonly isPlain: boolean;
  /** The name that the server's certificate must have. */
  readonly domain?: string;
  readonly unverified?: boolean;
}

export interface Connection {
  readonly endpoints: readonly string[];
  readonly credentials: Credentials;
  readonly tls: Reloaded<ClientTls> | undefined;
  readonly limits: Omit<ClientOptions, "endpoints" | "dial" | "tls">;
}

/** The context of a command: flags, connections, and input and output. */
export class Ctl {
  readonly io: Io;
  readonly env: NodeJS.ProcessEnv;
  /** Under the name `etcdctl`, `put` and `del` do what etcdctl does, even if it looks mistaken. */
  readonly isEtcdctl: boolean;
  /**
   * Set by a command whose standard output carries data, such as an exported file or the output of
   * another program. Prompts then go to standard error.
   */
  isOutputData = false;
  /** Set if a person reads standard error. */
  narrator: Narrator | undefined;
  #lines: LineReader | undefined;
  /** Passwords that the user has typed, by their prompts. */
  readonly #asked = new Map<string, Promise<string>>();
  readonly #flagSet: FlagSet;
  readonly #watch: boolean;
  readonly #clients: Client[] = [];
  #configured = false;

  constructor(
    flags: FlagSet,
    env: NodeJS.ProcessEnv,
    io: Io,
    options: { readonly watch: boolean; readonly isEtcdctl?: boolean },
  ) {
    this.#flagSet = flags;
    this.env = env;
    this.isEtcdctl = options.isEtcdctl ?? false;
    this.#watch = options.watch;
    this.io = io;
  }

  get flags(): GlobalFlags {
    return this.#flagSet.values as GlobalFlags;
  }

  given(flag: string): boolean {
    return this.#flagSet.given.has(flag);
  }

  variable(name: string): string {
    return this.env[name] ?? "";
  }

  out(text: string | Uint8Array): void {
    this.narrator?.noteOutput();
    this.io.stdout.write(text);
  }

  err(text: string): void {
    this.io.stderr.write(text);
  }

  /** Writes a line of etcdctl's log or, for a person, the line's advice. */
  log(entry: LogEntry): void {
    if (this.narrator === undefined) return this.err(logLine(entry));
    if (entry.advice)
      this.narrator.say(entry.level === "fatal" ? "Error" : "Warning", entry.advice);
  }

  /** Whether a person reads the result, too. A script that captures it gets no notes on it. */
  get isResultSeen(): boolean {
    return this.narrator !== undefined && this.io.stdout.isTTY === true;
  }

  /** The output for prompts: standard error if a program may be reading standard output. */
  get questions(): Output {
    return this.format === "simple" && !this.isOutputData ? this.io.stdout : this.io.stderr;
  }

  get hasAskedPassword(): boolean {
    return this.#asked.size > 0;
  }

  /** Standard input by lines. A password and the input after it are read from the same reader. */
  get lines(): LineReader {
    return (this.#lines ??= new LineReader(this.io, this.#linesBytesMax));
  }

  /** The lines of `txn` can take five times its request: one byte may be typed as `\x00`. */
  get #linesBytesMax(): number {
    return 5 * Math.max(this.sendBytesMax, SEND_BYTES_MAX);
  }

  /** The size of the largest request, by `--max-request-bytes` or its variable. Throws `Exit`. */
  get sendBytesMax(): number {
    this.configure();
    return this.flags["max-request-bytes"] || SEND_BYTES_MAX;
  }

  get format(): Format {
    return this.flags["write-out"] as Format;
  }

  /** Throws `Exit` unless `--write-out` is one of `formats`. */
  requireFormat(...formats: readonly Format[]): void {
    this.configure();
    if (formats.includes(this.format)) return;
    throw new Exit(EXIT.badFeature, `${this.format} not supported as output format`);
  }

  show(view: AnswerView): void {
    this.out(render(view, this.format, (page) => new AnswerLines(page, this.flags.hex)));
  }

  /** Shows the progress of work. `total` is in bytes, unless `show` turns amounts into text. */
  progress(what: string, total: number, show?: (amount: number) => string): Progress {
    this.narrator?.noteProgress();
    return new Progress({ out: this.io.stderr, format: this.format, what, total, show });
  }

  /** Reads the environment and checks the flags, at the first call only. Throws `Exit`. */
  configure(): void {
    if (this.#configured) return;
    this.#configured = true;
    const log = (entry: LogEntry): void => this.log(entry);
    applyEnvironment(this.#flagSet, this.env, { watch: this.#watch, log });
    if (this.flags.debug) this.#listFlags();
    for (const flag of ["certs", "cert", "key", "cacert"] as const) {
      if (this.flags[flag] === "" && this.given(flag)) {
        throw new Exit(EXIT.badArgs, `empty string is passed to --${flag} option`);
      }
    }
  }

  #listFlags(): void {
    for (const name of Object.keys(globalFlags).toSorted()) {
      const value = this.#flagSet.values[name];
      // etcdctl has no such flag, and the list is etcdctl's as long as nobody uses it.
      if (name === "certs" && value === "") continue;
      const isDuration = globalFlags[name as keyof GlobalFlags].kind === "duration";
      const text = isDuration ? formatDuration(value as number) : shownValue(name, String(value));
      this.err(`${variableOf(name)}=${Array.isArray(value) ? `[${text}]` : text}\n`);
    }
  }

  /**
   * The endpoints of `--endpoints` or, with `--discovery-srv`, those from DNS if it lists any.
   * Discovered `http://` endpoints are dropped with a warning, unless `--insecure-discovery` is
   * true.
   */
  async endpoints(): Promise<readonly string[]> {
    this.configure();
    const domain = this.flags["discovery-srv"];
    // A user in a URL signs nobody in, and messages quote the endpoints.
    const given = this.flags.endpoints.map((endpoint) => hideUserinfo(endpoint.trim()));
    if (domain === "") return given;
    const { discoverEndpoints } = await import("./discovery.ts");
    const found = await discoverEndpoints(domain, this.flags["discovery-srv-name"]);
    if (found.length === 0) return given;
    if (this.flags["insecure-discovery"]) return found;
    return found.filter((endpoint) => {
      if (!endpoint.startsWith("http://")) return true;
      this.err(`ignoring discovered insecure endpoint "${endpoint}"\n`);
      return false;
    });
  }

  /** A client for these endpoints or, without any, for those of the flags. Throws `Exit`. */
  async connect(endpoints?: readonly string[], options: ConnectOptions = {}): Promise<Client> {
    const { Client, Deadline, describeError, dial } = await import("../../client/core/index.ts");
    const targets = endpoints ?? (await this.endpoints());
    this.configure();
    const access = options.access ?? this.#access();
    const credentials = await this.#credentials(access);
    if (!FORMATS.includes(this.format)) {
      throw new Exit(EXIT.badFeature, "unsupported output format");
    }
    const tls = await tlsOf(access);
    const status = options.status ?? EXIT.badConnection;
    if (targets.length === 0) {
      throw new Exit(status, "etcdclient: no available endpoints");
    }
    const report = failureReport(targets[0]!, options.logger ?? "etcd-client");
    const observer = this.narrator && new (await import("./people/observer.ts")).Observer();
    const open = observer?.dial.bind(observer) ?? dial;
    const client = new Client({
      endpoints: targets,
      dial: async (endpoint, limits) => open(endpoint, { ...limits, tls: await tls?.fresh() }),
      ...credentials,
      ...this.#limits(status),
      tls: undefined,
      leaderlessMs: options.leaderlessMs,
      onFailedAttempt: (failed) => {
        if (this.narrator) this.narrator.noteError(failed.error.withCode);
        else if (!options.isQuiet) this.err(report(failed));
      },
    });
    if (observer) this.narrator?.follow(client, observer);
    const deadline = Deadline.within(client.dialTimeoutMs);
    try {
      if (options.signsInLater !== true) await client.authenticate(deadline);
    } catch (error) {
      client.close();
      throw new Exit(status, describeError(error, deadline));
    }
    this.#clients.push(client);
    return client;
  }

  /**
   * The endpoints, credentials, TLS files and limits that `connect` would use, for code that makes
   * its own client. It may ask for a password. Throws `Exit`.
   */
  async connection(): Promise<Connection> {
    const endpoints = await this.endpoints();
    const access = this.#access();
    const credentials = await this.#credentials(access);
    const tls = await tlsOf(access);
    return {
      endpoints,
      credentials,
      tls,
      limits: this.#limits(EXIT.badArgs),
    };
  }

  #limits(status: number): Connection["limits"] {
    const { "max-request-bytes": send, "max-recv-bytes": receive, ...flags } = this.flags;
    if (receive > 0 && send > receive) {
      const limits = `recv limit (${receive} bytes) must be greater than send limit (${send} bytes)`;
      throw new Exit(status, `gRPC message ${limits}`);
    }
    return {
      dialTimeoutMs: flags["dial-timeout"],
      keepAliveMs: flags["keepalive-time"],
      keepAliveTimeoutMs: flags["keepalive-timeout"],
      sendBytesMax: this.sendBytesMax,
      receiveBytesMax: receive || RECEIVE_BYTES_MAX,
    };
  }

  #access(): Access {
    const { user, password, certs, cert, key, cacert, "auth-jwt-token": token } = this.flags;
    return {
      user,
      password,
      token,
      certs,
      cert,
      key,
      cacert,
      prompt: "Password: ",
      isPlain: this.flags["insecure-transport"],
      domain: this.flags["insecure-discovery"] ? "" : this.flags["discovery-srv"],
      unverified: this.flags["insecure-skip-tls-verify"],
    };
  }

  async #credentials({ user, password, token = "", prompt }: Access): Promise<Credentials> {
    if (token !== "") return { token };
    if (user === "") return {};
    const given = userOf({ user, password });
    return { username: given.name, password: given.password ?? (await this.#askPassword(prompt)) };
  }

  /** Asks once for each prompt, also if the command opens many connections. */
  #askPassword(prompt: string): Promise<string> {
    const asked = this.#asked.get(prompt) ?? askPassword(this, prompt);
    this.#asked.set(prompt, asked);
    return asked;
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

interface Credentials {
  readonly username?: string;
  readonly password?: string;
  readonly token?: string;
}

/**
 * The TLS settings, or undefined if no flag asks for TLS. The files are read again when they
 * change, because a watch or a lock may outlive a certificate.
 */
async function tlsOf(access: Access): Promise<Reloaded<ClientTls> | undefined> {
  const { certs, cert, key, cacert, isPlain, domain = "", unverified = false } = access;
  if (certs + cert + key + cacert + domain === "" && isPlain && !unverified) return undefined;
  const { clientFilesIn, followTlsFiles } = await import("../../wire/tls/index.ts");
  try {
    const files = clientFilesIn(certs, { certFile: cert, keyFile: key, caFile: cacert });
    const serverName = domain === "" ? undefined : domain;
    return followTlsFiles(files, (texts) => ({ ...texts, serverName, unverified }));
  } catch (error) {
    throw new Exit(EXIT.badArgs, systemErrorText(error as Error));
  }
}

/**
 * Returns a function that formats the log line for one failed attempt of a call. The call itself
 * may still succeed at a later attempt.
 */
function failureReport(endpoint: string, logger: string): (attempt: FailedAttempt) => string {
  const channel = `0x${Math.floor(Math.random() * 2 ** 44).toString(16)}`;
  const target = `etcd-endpoints://${channel}/${endpoint.replace(/^[a-z]+:\/\//, "")}`;
  return ({ path: method, attempt, error, peer }) =>
    logLine({
      level: "warn",
      logger,
      caller: "v3@v3.7.3/retry_interceptor.go:68",
      msg: "retrying of unary invoker failed",
      fields: { target, peer: peerText(peer), method, attempt, error: error.withCode },
    });
}

function peerText(peer: ConnectionInfo | undefined): string {
  if (peer === undefined) return "Peer{Addr: <nil>, LocalAddr: <nil>, AuthInfo: <nil>}";
  const security = peer.secure ? "tls" : "insecure";
  return `Peer{Addr: '${peer.remote}', LocalAddr: '${peer.local}', AuthInfo: '${security}'}`;
}
