import type { Advice } from "../../../common/command-line/index.ts";

const CONSUL_FLAG =
  /^--?(dev|server|ui|bootstrap(-expect)?|(retry-)?join|config-(dir|file)|data-dir|datacenter|node|bind|client)(=|$)/;

/** The advice for `quord agent` with a flag of `consul agent`, which is also Consul's server. */
export function consulAdvice([command, ...words]: readonly string[]): Advice | undefined {
  const flag = words.map((word) => CONSUL_FLAG.exec(word)?.[1]).find(Boolean);
  if (command !== "agent" || flag === undefined) return undefined;
  return [
    `-${flag} is a flag of Consul. quord's agent is a client of the store, and takes --config FILE.`,
    "To start a server on this machine, or a cluster for development:",
    "$ quord",
    "$ quord dev",
    "To see a small file for the agent:",
    "$ quord help agent",
  ];
}
