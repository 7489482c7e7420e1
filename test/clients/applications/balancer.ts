/** A real HAProxy or nginx with the settings of the manual, and real clients in front of it. */
import { join } from "node:path";
import { needPeer, ROOT } from "../../lib/binaries.ts";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { freePort, freshDir, run } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { blocksOf } from "../../packaging/package/readme.ts";
import { outputOf, type SecureCluster } from "./secure-cluster.ts";

export type Program = "haproxy" | "nginx";

export const PAGE = join(ROOT, "docs/guides/proxies.md");
/** The user of all clients. Its certificate has the same name. */
export const USER = { name: "app", password: "secret" };

export class Balancer {
  readonly #cluster: SecureCluster;
  readonly #url: string;
  readonly #daemons: Daemon[] = [];

  private constructor(cluster: SecureCluster, port: number) {
    this.#cluster = cluster;
    this.#url = `https://127.0.0.1:${port}`;
  }

  /** `idleTimeout`, such as "50s", replaces the long timeouts of the manual. */
  static async start(
    program: Program,
    cluster: SecureCluster,
    idleTimeout?: string,
  ): Promise<Balancer> {
    const port = await freePort();
    const settings = settingsOf(program, cluster, port).replaceAll("24d", idleTimeout ?? "$&");
    const daemon = program === "nginx" ? startNginx(settings) : startHaproxy(settings);
    const balancer = new Balancer(cluster, port);
    balancer.#daemons.push(daemon);
    await daemon.until(async () => (await run("curl", balancer.#curlArgs("/readyz"))).code === 0);
    return balancer;
  }

  /** Runs etcdctl to its end, with `input` on its standard input. Rejects if it fails. */
  async etcdctl(args: readonly string[], input = ""): Promise<string> {
    const redirected = ["-c", 'exec "$@" < "$0"', freshFile("input", input), needPeer("etcdctl")];
    return outputOf("sh", [...redirected, ...this.#etcdctlFlags(), ...args]);
  }

  startEtcdctl(...args: string[]): Daemon {
    return this.#start(needPeer("etcdctl"), [...this.#etcdctlFlags(), ...args]);
  }

  /** Posts JSON as the user, and returns the answer. Rejects if the status is an error. */
  async post(path: string, body: object): Promise<string> {
    return outputOf("curl", await this.#postArgs(path, body));
  }

  async startPost(path: string, body: object): Promise<Daemon> {
    return this.#start("curl", await this.#postArgs(path, body));
  }

  startGet(path: string): Daemon {
    return this.#start("curl", [...this.#curlArgs(path), "-u", `${USER.name}:${USER.password}`]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#daemons.map((daemon) => daemon.stop("SIGKILL")));
  }

  #start(program: string, args: readonly string[]): Daemon {
    const daemon = new Daemon(program, args);
    this.#daemons.push(daemon);
    return daemon;
  }

  #etcdctlFlags(): string[] {
    return [
      ...this.#tlsFlags(),
      `--endpoints=${this.#url}`,
      `--user=${USER.name}:${USER.password}`,
      "--dial-timeout=30s",
      "--command-timeout=30s",
      // Unlike etcdctl, Go's client sends no pings by default.
      "--keepalive-time=0",
    ];
  }

  async #postArgs(path: string, body: object): Promise<string[]> {
    const signIn = [...this.#curlArgs("/v3/auth/authenticate"), "-d", JSON.stringify(USER)];
    const { token } = JSON.parse(await outputOf("curl", signIn));
    const file = freshFile("body", JSON.stringify(body));
    return [...this.#curlArgs(path), "-H", `Authorization: ${token}`, "-d", `@${file}`];
  }

  #curlArgs(path: string): string[] {
    return ["-fsSN", "--http1.1", ...this.#tlsFlags(), this.#url + path];
  }

  #tlsFlags(): string[] {
    const [ca, stem] = [this.#cluster.cert("ca.crt"), this.#cluster.cert(USER.name)];
    return ["--cacert", ca, "--cert", `${stem}.crt`, "--key", `${stem}.key`];
  }
}

/** The block of the manual, with this cluster's addresses and files. */
function settingsOf(program: Program, cluster: SecureCluster, port: number): string {
  let { code } = blocksOf(PAGE).find(({ language }) => language === program)!;
  code = code.replace(/(bind|listen) :?2379/, `$1 127.0.0.1:${port}`);
  for (const { name, clientUrl, metricsUrl } of cluster.members) {
    code = code
      .replaceAll(`${name}.example:2379`, new URL(clientUrl).host)
      .replace(/port 2381$/m, `port ${new URL(metricsUrl).port}`);
  }
  return code.replaceAll("/etc/nginx/certs", cluster.certs);
}

function startHaproxy(settings: string): Daemon {
  const file = freshFile("haproxy.cfg", `global\n  maxconn 200\n${settings}`);
  return new Daemon(needProgram("haproxy"), ["-db", "-f", file]);
}

/** A single process leaves no worker behind when it is killed. */
function startNginx(settings: string): Daemon {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  const file = freshFile(
    "nginx.conf",
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
    http { access_log off; ${paths.join(" ")}\n${settings}}`,
  );
  return new Daemon(needProgram("nginx"), ["-p", freshDir(), "-c", file]);
}
