/** The templates runner and the reporter of an agent, inside this process. */
import type { HealthCheck } from "../../../src/apps/programs/index.ts";
import { loadTemplate, startTemplates } from "../../../src/apps/templates/index.ts";
import type { Client } from "../../../src/client/core/index.ts";
import { Reporter } from "../../../src/client/rollouts/index.ts";
import { Logger } from "../../../src/common/observe/index.ts";
import { Gate, gatesOfFolders } from "./gate.ts";
import { flawOf, LATE_PASSES, type Machine } from "./machine.ts";
import { type Agent, HEALTH, type OnStep, TTL_SECONDS } from "./world.ts";

const QUIET = new Logger({ level: "fatal" });

export class LocalAgent implements Agent {
  readonly machine: Machine;
  readonly #parent: Client;
  readonly #onStep: OnStep;
  #process: { readonly gate: Gate; readonly client: Client; close(): Promise<void> } | undefined;
  /** How often the health check has run after each reload. It outlasts the agent. */
  readonly #probes: number[] = [];

  constructor(machine: Machine, parent: Client, onStep: OnStep) {
    [this.machine, this.#parent, this.#onStep] = [machine, parent, onStep];
  }

  async start(): Promise<void> {
    const { name: machine, dir, entries, takesStages } = this.machine;
    const [gate, client] = [new Gate(this.#onStep), this.#parent.fork()];
    gate.guard(client);
    gatesOfFolders.set(dir, gate);
    const reporter = new Reporter(client, { machine, ttlSeconds: TTL_SECONDS, onError: () => {} });
    // The virtual clock does not wait for the commands, so they get no real limit.
    const [first, ...others] = entries.map((it) =>
      loadTemplate({ ...it, cwd: dir, stateDir: `${dir}/state`, timeoutMs: 3_600_000 }),
    );
    const healthy = takesStages ? this.#healthCheck(gate) : undefined;
    const from = { client, machine, reporter: () => reporter, catalog: () => undefined! };
    const [running] = startTemplates([{ ...first!, healthy }, ...others], from, QUIET);
    const close = (): Promise<void> =>
      running!.close().then(() => reporter.close({ withdraw: !gate.isDead }));
    this.#process = { gate, client, close };
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    const process = this.#process;
    if (process === undefined) return;
    this.#process = undefined;
    if (signal === "SIGKILL") {
      process.gate.kill();
      process.client.close();
    }
    await process.close();
    process.client.close();
    gatesOfFolders.delete(this.machine.dir);
  }

  pause(): void {
    this.#process?.gate.pause();
  }

  resume(): void {
    this.#process?.gate.resume();
  }

  /** Does what `Machine.probe` does, without a process for each run. */
  #healthCheck(gate: Gate): HealthCheck {
    const failure = { summary: "exit status 1", details: "" };
    const run: HealthCheck["run"] = async () => {
      const passes = !gate.isDead && this.#probe();
      await gate.pass("agent: in a health check").catch(() => {});
      return passes ? undefined : failure;
    };
    return { ...HEALTH, run };
  }

  #probe(): boolean {
    const { loads, name, isDown } = this.machine;
    if (isDown) return false;
    const count = (this.#probes[loads.length] = (this.#probes[loads.length] ?? 0) + 1);
    const flaw = loads.length === 0 ? "health" : flawOf(loads.at(-1)!, name);
    if (flaw === "flap") return count % 2 === 1;
    return flaw === "late" ? count <= LATE_PASSES : flaw !== "health";
  }
}
