/** Lets a command or an agent inside this process be paused and killed at each of its steps. */
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { canceled, type Client } from "../../../src/client/core/index.ts";
import type { OnStep } from "./world.ts";

/** All effects of one process pass its gate. */
export class Gate {
  isDead = false;
  readonly #onStep: OnStep;
  #pause: PromiseWithResolvers<void> | undefined;

  constructor(onStep: OnStep) {
    this.#onStep = onStep;
  }

  pause(): void {
    this.#pause ??= Promise.withResolvers();
  }

  resume(): void {
    this.#pause?.resolve();
    this.#pause = undefined;
  }

  kill(): void {
    this.isDead = true;
    this.resume();
  }

  /** Waits out a pause, and rejects after a kill. */
  async pass(step?: string): Promise<void> {
    if (step !== undefined && !this.isDead) await this.#onStep(step);
    await this.#pause?.promise;
    if (this.isDead) throw canceled();
  }

  /** Puts the gate before and after each call of an agent's client, and into its streams. */
  guard(client: Client): void {
    const [forward, open] = [client.forward.bind(client), client.forwardStream.bind(client)];
    client.forward = async (...call) => {
      await this.pass("agent: before a call");
      return forward(...call).finally(() => this.pass("agent: after a call"));
    };
    client.forwardStream = async (...call) => {
      const stream = await open(...call);
      return {
        ...stream,
        send: (bytes) => this.#whenRunning(() => stream.send(bytes)),
        next: () => stream.next().finally(() => this.pass("agent: at a message")),
      };
    };
  }

  #whenRunning(work: () => void): void {
    if (this.#pause === undefined) work();
    else void this.#pause.promise.then(() => this.isDead || work());
  }
}

/** The gate of the agent that writes into each folder. */
export const gatesOfFolders = new Map<string, Gate>();

/** The calls of `apps/targets` that begin a step, by the names of their files. */
const FILE_STEPS = {
  open: [".quord-new", "agent: before the new file"],
  writeFile: ["/reload", "agent: after the check"],
  rename: [".quord-new", "agent: before the rename"],
  rm: ["/reload", "agent: after the reload"],
  unlink: ["/", "agent: before a removal"],
} as const;

/** From now on, each change in a folder of `gatesOfFolders` passes its gate. */
export function guardFiles(): void {
  for (const [name, [part, step]] of Object.entries(FILE_STEPS)) {
    const call = fs[name as keyof typeof FILE_STEPS] as (...args: unknown[]) => Promise<unknown>;
    const guarded = async (path: unknown, ...more: unknown[]): Promise<unknown> => {
      const gate = [...gatesOfFolders].find(([dir]) => String(path).startsWith(`${dir}/`))?.[1];
      // The copy for a check has hundreds of links, whose removals would crowd out all other steps.
      const isCleanup = name === "unlink" && String(path).includes("/check-");
      await gate?.pass(String(path).includes(part) && !isCleanup ? step : undefined);
      const result = await call(path, ...more);
      if (name === "rename") await gate?.pass("agent: after the rename");
      return result;
    };
    Object.assign(fs, { [name]: guarded });
  }
  syncBuiltinESMExports();
}
