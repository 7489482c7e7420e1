import type { Logger } from "../../common/observe/index.ts";
import type { Config } from "../config/index.ts";
import { type Damage, DamagedError } from "../data-dir/index.ts";
import { StandbyPorts } from "./standby-ports.ts";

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
