/** The arguments that the suite and the benchmark share. */
import { resolve } from "node:path";
import type { Arguments } from "../../lib/cluster/command.ts";
import type { Program } from "../../lib/cluster/node.ts";
import type { Size } from "./workload.ts";

/** At this size, a run takes about 100 s on two cores. */
export const USUAL_SIZE: Size = { nodes: 30, pods: 240 };
export const QUICK_SIZE: Size = { nodes: 3, pods: 12 };

export function sizeOf(args: Arguments): Size {
  return {
    nodes: args.number("nodes", { full: USUAL_SIZE.nodes, quick: QUICK_SIZE.nodes }),
    pods: args.number("pods", { full: USUAL_SIZE.pods, quick: QUICK_SIZE.pods }),
  };
}

/** `name` is "quord", "etcd", or the path of a server program. */
export function programOf(name: string): Program {
  return name === "quord" || name === "etcd" ? name : (resolve(name) as Program);
}
