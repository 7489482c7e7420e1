/** A machine with an agent that takes stages, and a service manager that restarts its program. */
import { once } from "node:events";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { AgentProcess } from "../../lib/agent.ts";
import type { Daemon } from "../../lib/daemon.ts";
import type { SecureCluster } from "../applications/secure-cluster.ts";
import type { Place, Program } from "./programs.ts";
import { agentLogin } from "./user.ts";

export class Machine implements Place {
  readonly name: string;
  readonly agent = new AgentProcess("");
  readonly dir: string = this.agent.dir;
  readonly target: string;
  readonly port: number;
  readonly #program: Program;
  readonly #manager = createServer();
  #daemon: Daemon | undefined;

  /** The program takes `port`, and the service manager the next one. */
  constructor(name: string, program: Program, port: number) {
    [this.name, this.#program, this.port] = [name, program, port];
    this.target = join(this.dir, basename(program.key));
  }

  /**
   * `reload` ends as soon as the new process exists, as `systemctl restart` does with
   * `Type=simple`. So only `healthy` tells whether the program serves.
   */
  async start(cluster: SecureCluster, beforeRestart: () => Promise<void>): Promise<void> {
    this.#manager.on("request", async (_, response) => {
      await beforeRestart();
      await this.#daemon?.stop("SIGKILL");
      this.#daemon = this.#program.start(this);
      response.end();
    });
    await once(this.#manager.listen(this.port + 1, "127.0.0.1"), "listening");
    this.agent.write({
      machine: this.name,
      cluster: agentLogin(cluster, this.name),
      "state-dir": "state",
      templates: [
        {
          key: this.#program.key,
          target: this.target,
          stages: true,
          reload: ["curl", "-fsS", "-X", "POST", `http://127.0.0.1:${this.port + 1}/`],
          timeout: "1h",
          ...this.#program.install(this),
        },
      ],
    });
    await this.agent.start();
  }

  /** What the program has now, or undefined if it does not answer. */
  async greeting(): Promise<string | undefined> {
    try {
      const response = await fetch(`http://127.0.0.1:${this.port}/`);
      return ((await response.json()) as { greeting: string }).greeting;
    } catch {
      return undefined;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.agent.stop("SIGKILL");
    this.#manager.close();
    await this.#daemon?.stop("SIGKILL");
  }
}
