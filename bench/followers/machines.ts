/** Many machines that follow the settings. They share one process, which runs `load.ts`. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { endWithUs } from "../../test/lib/processes.ts";
import type { Order, Start } from "./load.ts";

/** The number of machines at a scale of 1. */
export const MACHINES = 1_000;

export const machinesAt = (scale: number): number => Math.round(MACHINES * scale);

export class Machines {
  readonly #child: ChildProcess = fork(join(import.meta.dirname, "load.ts"));
  readonly #exited: Promise<unknown> = once(this.#child, "exit");

  /** Resolves when all machines have the file. */
  static async start(start: Start): Promise<Machines> {
    const machines = new Machines();
    endWithUs(machines.#child);
    await machines.#ask({ start });
    return machines;
  }

  /** Sends new connections to this server. Open ones stay where they are. */
  async redirect(url: string): Promise<void> {
    await this.#ask({ redirect: [url] });
  }

  /** Resolves to the time at which the last machine got this revision, by `sharedNowMs`. */
  arrivalOf(revision: number): Promise<number> {
    return this.#ask({ revision });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exited;
  }

  async #ask(order: Order): Promise<number> {
    this.#child.send(order);
    const answer = await Promise.race([once(this.#child, "message"), this.#exited.then(() => {})]);
    if (answer === undefined) throw new Error("the process of the machines has ended");
    return answer[0] as number;
  }
}
