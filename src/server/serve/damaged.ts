import type { Logger } from "../../common/observe/index.ts";
import type { Config } from "../config/index.ts";
import { type Damage, DamagedError, type DamageEvents } from "../data-dir/index.ts";
import { StandbyPorts } from "./standby-ports.ts";

/** Cuts a halted member off from clients and peers, and keeps its damage for whoever waits. */
export class DamageListener implements DamageEvents {
  readonly #found = Promise.withResolvers<Damage>();
  readonly #cutOff: () => void;
  #isHalted = false;
  readonly damage: Promise<Damage> = this.#found.promise;
  readonly damaged: DamageEvents["damaged"] = this.#found.resolve;

  constructor(cutOff: () => void) {
    this.#cutOff = cutOff;
  }

  halted(): void {
    this.#isHalted = true;
    // A connection may be in the middle of the call that met the damage, so that call ends first.
    queueMicrotask(this.#cutOff);
  }

  /**
   * Waits for work of the member. After a halt that work may never end, and the process must not
   * exit without the record, so this waits for `damage` instead.
   */
  async race(work: Promise<void>): Promise<void> {
    await Promise.race([work, this.damage]).catch((error: unknown) => {
      if (!this.#isHalted) throw error;
    });
    if (this.#isHalted) await this.damage;
  }
}

/**
 * Reports damage in a process without a members file: in the log, and from then on at the ports for
 * clients and for metrics. The ports for peers stay closed. Throws FlagError.
 */
export async function standByDamaged(
  damage: Damage,
  config: Config,
  options: { readonly logger: Logger; readonly onError: (error: unknown) => void },
): Promise<void> {
  const { message: error } = new DamagedError(damage);
  options.logger.error("the data is damaged; this member neither serves nor votes", { error });
  const standby = { ...options, damage: () => damage, signal: new AbortController().signal };
  await new StandbyPorts("clients", standby).open(config);
  await new StandbyPorts("metrics", standby).open(config);
}
