/** The loads of etcd's load generator, and the types of their figures. */

/** The arguments of the generator. */
export interface Load {
  readonly name: string;
  readonly conns: number;
  readonly clients: number;
  readonly args: readonly string[];
}

/** The figures of one run of a load. */
export interface Sample {
  readonly perSecond: number;
  readonly p99Ms: number;
  /** CPU time of the server process for one request, in microseconds. */
  readonly cpuMicros: number;
}

/** The key that gets read. */
export const READ_KEY = "bench/key";

const PUT = ["put", "--val-size=256", "--key-space-size=100000"];

export const LOADS = {
  "put-100": { name: "put, 100 clients", conns: 10, clients: 100, args: PUT },
  "put-1000": { name: "put, 1000 clients", conns: 100, clients: 1_000, args: PUT },
  "put-alone": { name: "put, 1 client", conns: 1, clients: 1, args: PUT },
  linearizable: {
    name: "linearizable get, 100 clients",
    conns: 10,
    clients: 100,
    args: ["range", READ_KEY],
  },
} as const satisfies Record<string, Load>;

/** Arguments of the generator for a load, without the endpoint. */
export function generatorArgs({ conns, clients, args }: Load, total: number): string[] {
  return [`--conns=${conns}`, `--clients=${clients}`, "--precise", ...args, `--total=${total}`];
}
