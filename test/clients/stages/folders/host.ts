/** One machine with an agent, and the Git repository from which its files are deployed. */
import { join } from "node:path";
import { AgentProcess } from "../../../lib/agent.ts";
import { freePort } from "../../../lib/processes.ts";
import type { SecureCluster } from "../../applications/secure-cluster.ts";
import { Repository } from "../shop/repository.ts";
import { agentLogin, type DeployCommand, User } from "../user.ts";

const ROOT_PREFIX = "folders/";
export const MACHINE = "host";

/** The least permissions that the manual names. */
export const HOST_ROLES: object = {
  deployer: { deploy: [ROOT_PREFIX] },
  [MACHINE]: { follow: [ROOT_PREFIX], machine: MACHINE },
};

/** A prefix that gives a command mounts of its own. `lines` of sh make those mounts. */
export function withMounts(...lines: readonly string[]): string[] {
  return ["unshare", "--mount", "sh", "-ec", [...lines, 'exec "$@"'].join("\n"), "-"];
}

/** How the program's folder is mounted for the agent. Returns a prefix for the agent's command. */
export type Layout = (folder: string) => readonly string[];

export const LAYOUTS: Readonly<Record<string, Layout>> = {
  "a plain folder": () => [],
  // No file can be renamed or linked into a mount point from outside.
  "a mount point": (folder) => withMounts(`mount --bind ${folder} ${folder}`),
  "a folder with a read-only parent": (folder) =>
    withMounts(
      `mount --bind ${folder} ${folder}`,
      `parent=$(dirname ${folder})`,
      'mount --rbind "$parent" "$parent"',
      'mount -o remount,bind,ro "$parent"',
    ),
};

/** A program's folder gets all files of the repository, or only this one from its own key. */
export type Source = { readonly kind: "folder" } | { readonly kind: "key"; readonly file: string };

export class Host {
  readonly repository = new Repository();
  /** For the program. */
  readonly port: number;
  readonly #cluster: SecureCluster;
  readonly #deployer: User;
  readonly #agent = new AgentProcess("");
  /** Commands of the agent run here. */
  readonly dir: string = this.#agent.dir;
  readonly #source: Source;
  /** The key or prefix. No earlier scenario has written it. */
  readonly #name: string;

  private constructor(cluster: SecureCluster, source: Source, port: number) {
    this.#cluster = cluster;
    this.#deployer = new User(cluster, "deployer");
    this.#source = source;
    this.#name = `${ROOT_PREFIX}${crypto.randomUUID()}/${source.kind === "key" ? source.file : ""}`;
    this.port = port;
  }

  static async create(cluster: SecureCluster, source: Source): Promise<Host> {
    return new Host(cluster, source, await freePort());
  }

  /** What stands for the new file or folder in a `check`. */
  get placeholder(): string {
    return this.#source.kind === "key" ? "{file}" : "{folder}";
  }

  /** `folder` is the program's, and `settings` are further ones of the agent's entry. */
  async startAgent(folder: string, settings: object, wrapper: readonly string[]): Promise<void> {
    const source = this.#source;
    const place =
      source.kind === "key"
        ? { key: this.#name, target: join(folder, source.file) }
        : { prefix: this.#name, target: folder };
    this.#agent.write({
      machine: MACHINE,
      cluster: agentLogin(this.#cluster, MACHINE),
      "state-dir": "state",
      templates: [{ ...place, stages: true, timeout: "1h", ...settings }],
    });
    await this.#agent.start(wrapper);
    await this.#deployer.awaitReports(this.#name, 1);
  }

  /** Deploys the working tree. A later `--hold` overrides the short one. */
  deploy(...flags: readonly string[]): DeployCommand {
    const { folder } = this.repository;
    const source = this.#source;
    const files = source.kind === "key" ? [join(folder, source.file)] : [folder, "--prune"];
    return this.#deployer.deploy(this.#name, ...files, "--hold=0s", ...flags);
  }

  /** Gives the working tree to the machine, and leaves the stage open. */
  async stage(): Promise<void> {
    await this.deploy(`--machines=${MACHINE}`).endsAs("staged");
  }

  async abort(): Promise<void> {
    await this.#deployer.deploy(this.#name, "--abort").endsAs("aborted");
  }

  /** The program's answer, or undefined if it gives none. */
  get(path: string): Promise<Response | undefined> {
    // nginx serves an open connection with its old settings after a reload.
    const headers = { connection: "close" };
    return fetch(`http://127.0.0.1:${this.port}${path}`, { headers }).catch(() => undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#agent.stop();
  }
}
