/** One machine of the shop: an agent, nginx, the application, and a manager that restarts them. */
import { once } from "node:events";
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { AgentProcess } from "../../../lib/agent.ts";
import type { Daemon } from "../../../lib/daemon.ts";
import type { SecureCluster } from "../../applications/secure-cluster.ts";
import { nginxCommand, PROBES, slowly } from "../programs.ts";
import { agentLogin } from "../user.ts";
import { type Files, filesIn } from "./repository.ts";
import { PREFIX } from "./settings.ts";

const UNITS = ["nginx", "app"] as const;
export type Unit = (typeof UNITS)[number];

export const APPLICATION: string = join(import.meta.dirname, "application.ts");
export const SERVICE = "shop";

export class Machine {
  readonly name: string;
  /** Of nginx. The application has the next port, and the manager the one after that. */
  readonly port: number;
  readonly agent = new AgentProcess("");
  /** The file in nginx's folder that the agent has not written. */
  readonly ownFiles: Files;
  readonly #manager = createServer();
  readonly #daemons = new Map<Unit, Daemon>();

  constructor(name: string, port: number) {
    this.name = name;
    this.port = port;
    const own = `listen 127.0.0.1:${port} ssl; set $application http://127.0.0.1:${port + 1};\n`;
    this.ownFiles = { "machine.conf": own };
    for (const unit of UNITS) mkdirSync(this.#folderOf(unit));
    writeFileSync(join(this.#folderOf("nginx"), "machine.conf"), own);
  }

  /** `reload` ends as soon as the new process exists, so only `healthy` tells whether it serves. */
  async start(
    cluster: SecureCluster,
    cacert: string,
    beforeRestart: (unit: Unit) => Promise<void>,
  ): Promise<void> {
    this.#manager.on("request", async ({ url }, response) => {
      const unit = url!.slice(1) as Unit;
      await beforeRestart(unit);
      await this.#daemons.get(unit)?.stop("SIGKILL");
      this.#daemons.set(unit, slowly(this.#commandOf(unit)));
      response.end();
    });
    await once(this.#manager.listen(this.port + 2, "127.0.0.1"), "listening");
    this.agent.write({
      machine: this.name,
      cluster: agentLogin(cluster, this.name),
      "state-dir": "state",
      // Without a check, only `drain` takes the instance out of discovery.
      services: [{ name: SERVICE, address: `127.0.0.1:${this.port}` }],
      templates: this.#entries(cacert),
    });
    await this.agent.start();
  }

  filesOf(unit: Unit): Files {
    return filesIn(this.#folderOf(unit));
  }

  /** Changes whenever a file is written, also with its earlier bytes. */
  changeTimes(): string[] {
    return UNITS.flatMap((unit) =>
      Object.keys(this.filesOf(unit)).map(
        (name) => `${name} ${statSync(join(this.#folderOf(unit), name)).mtimeMs}`,
      ),
    ).sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.agent.stop("SIGKILL");
    this.#manager.close();
    for (const daemon of this.#daemons.values()) await daemon.stop("SIGKILL");
  }

  #entries(cacert: string): object[] {
    const restarting = (unit: Unit, check: object): object => ({
      stages: true,
      reload: ["curl", "-fsS", "-X", "POST", `http://127.0.0.1:${this.port + 2}/${unit}`],
      drain: [SERVICE],
      healthy: { ...check, ...PROBES },
    });
    const nginx = restarting("nginx", { http: `127.0.0.1:${this.port}/status`, tls: { cacert } });
    const app = restarting("app", { http: `127.0.0.1:${this.port + 1}/healthz` });
    return [
      {
        prefix: `${PREFIX}nginx/`,
        target: "nginx",
        check: [...nginxCommand(this.agent.dir, "{folder}/nginx.conf"), "-t"],
        ...nginx,
      },
      {
        "source-key": `${PREFIX}app/app.json.liquid`,
        prefix: `${PREFIX}app/values/`,
        target: "app/app.json",
        group: "app",
        ...app,
      },
      { key: `${PREFIX}app/db-password`, target: "app/db-password", group: "app", ...app },
    ];
  }

  #commandOf(unit: Unit): string[] {
    const folder = this.#folderOf(unit);
    if (unit === "nginx") return nginxCommand(this.agent.dir, join(folder, "nginx.conf"));
    return [process.execPath, APPLICATION, folder, `${this.port + 1}`];
  }

  #folderOf(unit: Unit): string {
    return join(this.agent.dir, unit);
  }
}
