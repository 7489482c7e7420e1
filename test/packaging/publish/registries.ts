/**
 * Real servers with TLS and logins, on the loopback of the suite's namespace. Gitea is the forge
 * and, as on GitHub, an OCI registry that takes the same token. Verdaccio is the registry of npm.
 */
import { randomUUID } from "node:crypto";
import { dirname, join } from "node:path";
import { setDefaultCACertificates } from "node:tls";
import { request } from "../../../tools/publish/http.ts";
import { escapedName, NPM_NAME } from "../../../tools/publish/npm-name.ts";
import { run } from "../../../tools/release/system.ts";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { Pki } from "../../lib/pki.ts";
import { freshDir } from "../../lib/processes.ts";
import { needGitea, needNpmProgram } from "./programs.ts";

const HOST = "127.0.0.1:3000";
const API = `https://${HOST}/api/v1`;
const NPM = "https://127.0.0.1:4873";
const USER = "maintainer";

/** The names have capitals, which the name of an image must not have. */
export const OWNER: string = "Some-Team";
export const REPOSITORY: string = `${OWNER}/Store`;
export const SOURCE: string = `https://${HOST}/${REPOSITORY}`;
export const IMAGE: string = `${HOST}/some-team/store`;
export const CHART: string = `${IMAGE}/charts/quord`;

export interface Release {
  readonly id: number;
  readonly tag_name: string;
  readonly body: string;
  readonly draft: boolean;
  readonly prerelease: boolean;
  readonly assets: readonly { readonly id: number; readonly name: string }[];
}

export type Environment = Readonly<Record<string, string>>;

export class Registries {
  readonly #pki = new Pki();
  readonly #compileCache = freshDir();
  readonly #daemons: Daemon[] = [];
  #commit = "";
  readonly tokens = { GITHUB_TOKEN: "", NPM_TOKEN: "" };
  /** Tokens of the forge that may write only to the repository, or only to its packages. */
  readonly narrowTokens = { repository: "", package: "" };

  static async start(): Promise<Registries> {
    const registries = new Registries();
    registries.#pki.issue("server");
    setDefaultCACertificates([registries.#pki.read("ca.crt")]);
    await registries.#startGitea();
    await registries.#startVerdaccio();
    return registries;
  }

  async stop(): Promise<void> {
    for (const daemon of this.#daemons) await daemon.stop("SIGKILL");
  }

  /** The variables of the workflow, except for the tag. */
  workflow(): Environment {
    return {
      ...this.#machine(),
      ...this.tokens,
      GITHUB_SHA: this.#commit,
      GITHUB_REPOSITORY: REPOSITORY,
      GITHUB_SERVER_URL: `https://${HOST}`,
      GITHUB_API_URL: API,
      GITHUB_ACTOR: USER,
      OCI_REGISTRY: HOST,
      NPM_REGISTRY: `${NPM}/`,
      // Nothing listens at this default, so an upload that falls back to it fails.
      npm_config_registry: "https://127.0.0.1:1",
    };
  }

  /** Runs a script as a user without any login, and returns its output. Throws if it fails. */
  sh(script: string, cwd: string = freshDir()): string {
    const env = { ...this.#machine(), npm_config_registry: NPM };
    return run(["sh", "-ec", script], { cwd, env }).trim();
  }

  /** Calls the forge's API as the maintainer. */
  forge(method: string, path: string, body?: object): Promise<Response> {
    return send(method, `${API}/${path}`, body, `Bearer ${this.tokens.GITHUB_TOKEN}`);
  }

  /** All releases, drafts included. */
  async releases(): Promise<Release[]> {
    return (await (await this.forge("GET", `repos/${REPOSITORY}/releases`)).json()) as Release[];
  }

  /** The versions of the npm package by their tags; undefined if there is no package. */
  async npmTags(): Promise<unknown> {
    const response = await request(`${NPM}/${escapedName(NPM_NAME)}`, {}, 404);
    return ((await response.json()) as Record<string, unknown>)["dist-tags"];
  }

  /** Makes an account at the registry of npm, and returns its token. Only the maintainer may publish. */
  async npmLogin(name: string): Promise<string> {
    const account = { name, password: randomUUID() };
    const response = await send("PUT", `${NPM}/-/user/org.couchdb.user:${name}`, account);
    return ((await response.json()) as { token: string }).token;
  }

  #machine(): Environment {
    const ca = this.#pki.path("ca.crt");
    return {
      PATH: `${dirname(process.execPath)}:${process.env["PATH"]}`,
      HOME: freshDir(),
      NODE_COMPILE_CACHE: this.#compileCache,
      SSL_CERT_FILE: ca,
      NODE_EXTRA_CA_CERTS: ca,
      npm_config_update_notifier: "false",
    };
  }

  async #startGitea(): Promise<void> {
    const config = freshFile("app.ini", giteaConfig(this.#pki));
    // Gitea refuses to run as root, so it gets another id in a user namespace.
    const gitea = ["--map-user=65534", "--map-group=65534", "env", "-i", "PATH=/usr/bin:/bin"];
    const home = dirname(config);
    gitea.push(`HOME=${home}`, needGitea(), `--config=${config}`, `--work-path=${home}`);
    const admin = (line: string): string => run(["unshare", ...gitea, ...line.split(" ")]).trim();
    admin("migrate");
    admin(`admin user create --username=${USER} --email=${USER}@quord.invalid --random-password`);
    const generate = `admin user generate-access-token --username=${USER} --raw`;
    const token = (scopes: string): string =>
      admin(`${generate} --token-name=${scopes} --scopes=${scopes}`);
    this.tokens.GITHUB_TOKEN = token("all");
    this.narrowTokens.repository = token("write:repository,read:package");
    this.narrowTokens.package = token("read:repository,write:package");
    await this.#serve(new Daemon("unshare", [...gitea, "web"]), `${API}/version`);
    await this.forge("POST", "orgs", { username: OWNER });
    await this.forge("POST", `orgs/${OWNER}/repos`, { name: "Store", auto_init: true });
    const commits = await this.forge("GET", `repos/${REPOSITORY}/commits`);
    this.#commit = ((await commits.json()) as { sha: string }[])[0]!.sha;
  }

  async #startVerdaccio(): Promise<void> {
    // Without `uplinks`, Verdaccio asks no other registry.
    const config = {
      listen: NPM,
      https: { key: this.#pki.path("server.key"), cert: this.#pki.path("server.crt") },
      storage: freshDir(),
      auth: { htpasswd: { file: join(freshDir(), "htpasswd") } },
      packages: { [NPM_NAME]: { access: "$all", publish: USER } },
      web: { enable: false },
    };
    const file = freshFile("config.yaml", JSON.stringify(config));
    const args = [needNpmProgram("verdaccio"), `--config=${file}`];
    await this.#serve(new Daemon(process.execPath, args), `${NPM}/-/ping`);
    this.tokens.NPM_TOKEN = await this.npmLogin(USER);
  }

  async #serve(daemon: Daemon, url: string): Promise<void> {
    this.#daemons.push(daemon);
    await daemon.until(() => request(url, {}).catch(() => false));
  }
}

function send(method: string, url: string, value?: object, login?: string): Promise<Response> {
  const headers = { "content-type": "application/json", ...(login && { authorization: login }) };
  return request(url, { method, headers, body: JSON.stringify(value) });
}

const giteaConfig = (pki: Pki): string => `
[server]
PROTOCOL = https
HTTP_ADDR = 127.0.0.1
ROOT_URL = https://${HOST}/
CERT_FILE = ${pki.path("server.crt")}
KEY_FILE = ${pki.path("server.key")}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Error
`;
