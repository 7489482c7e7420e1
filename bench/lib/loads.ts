/** The loads of `npm run bench -- load`, and the types of their figures. */

/** A load: the arguments of the generator, and how many requests warm the server up. */
export interface Load {
  readonly name: string;
  readonly conns: number;
  readonly clients: number;
  readonly args: readonly string[];
  readonly warmup: number;
}

/** The figures of one run of a load. */
export interface Sample {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU time of the server process for one request, in microseconds. */
  readonly cpuMicros: number;
  /** CPU time of server and generator, as a share of all cores: near 1, no core was idle. */
  readonly busy: number;
}

/** Time of a start, from the execution of the program to the first answer. */
export interface Start {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/** All figures of one server in one round. */
export interface Round {
  readonly samples: ReadonlyMap<string, Sample>;
  /** Starts on empty directories. etcd waits for a random time, so there are several. */
  readonly firstStarts: readonly Start[];
  /** Start on the directory that the loads have filled. */
  readonly restart: Start;
  readonly peakMib: number;
}

/** etcd runs twice: the difference between both runs shows how much is chance. */
export type Contender = "quord" | "etcd" | "etcd again";

const VALUE_AND_KEYS = ["--val-size=256", "--key-space-size=100000"];
/** The key that gets read. */
export const READ_KEY = "bench/key";

/**
 * The loads in their order. Puts come first, so that reads find a filled store. The first load has
 * the longest warm-up, until every key exists and the code is compiled.
 */
export const LOADS: readonly Load[] = [
  { name: "put, 100 clients", conns: 10, clients: 100, args: ["put"], warmup: 100_000 },
  { name: "put, 1000 clients", conns: 100, clients: 1_000, args: ["put"], warmup: 8_000 },
  // Single requests use other code than many at a time, and V8 compiles that code late.
  { name: "put, 1 client", conns: 1, clients: 1, args: ["put"], warmup: 20_000 },
  {
    name: "txn of 4 puts, 100 clients",
    conns: 10,
    clients: 100,
    args: ["txn-put", "--txn-ops=4"],
    warmup: 3_000,
  },
  {
    name: "linearizable get, 100 clients",
    conns: 10,
    clients: 100,
    args: ["range", READ_KEY],
    warmup: 10_000,
  },
  {
    name: "serializable get, 100 clients",
    conns: 10,
    clients: 100,
    args: ["range", READ_KEY, "--consistency=s"],
    warmup: 10_000,
  },
  {
    name: "lease keepalive, 100 clients",
    conns: 10,
    clients: 100,
    args: ["lease-keepalive"],
    warmup: 10_000,
  },
];

/** Arguments of the generator for a load, without the endpoint. */
export function generatorArgs(load: Load, total: number): string[] {
  const writes = load.args[0] === "put" || load.args[0] === "txn-put";
  return [
    [`--conns=${load.conns}`, `--clients=${load.clients}`, "--precise"],
    [...load.args, `--total=${total}`],
    writes ? VALUE_AND_KEYS : [],
  ].flat();
}
