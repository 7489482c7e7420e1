/** The names of loads and metrics, as the tables print them. */

export const LOAD_LABELS = {
  "rate-8": "8 requests/s",
  "put-100": "put, 100 clients",
  "put-1000": "put, 1,000 clients",
  "put-follower": "put, one client of a follower",
  linearizable: "linearizable get, 100 clients",
  peak: "peak over all loads",

  "first-start": "first start",
  "cold-database": "database file not cached",
  "cold-directory": "no file cached",
  evicted: "cache dropped every 5 s (etcd is stopped after 60 s)",
  rest: "at rest",
  ctl: "`quordctl get` or `etcdctl get`",

  count: "count all keys",
  page: "a page of 1,000 keys",
  range: "list all in one Range",
  stream: "list all in a RangeStream",
  compaction: "compaction",
  defragment: "defragmentation",
  restart: "restart",

  "change-at-voter": "a change, at a voter",
  "lost-voter": "that voter is killed",
  "change-at-replica": "a change, at a replica",
  "lost-replica": "that replica is killed",
  "change-at-proxy": "a change, at a grpc-proxy",
  "lost-proxy": "that proxy is killed",
  "lost-upstream": "the voter behind a proxy is killed",
  "one-change": "one change",
  "many-changes": "a burst of 100 changes",
  "no-change": "`rollout` without a change",
  renewals: "only renewals",

  create: "create",
  update: "update with 200 watchers",
  "catch-up": "200 watchers catch up",
  "connect-grpc": "2,000 new gRPC connections",

  file: "the filled store",
  start: "start after `kill -9`",
  join: "a new member catches up",
  pages: "list 100,000 objects in pages of 500",
  watches: "50,000 updates, watched live and again later",
  history: "`quordctl history`, 4 times",
  console: "the console, 9 requests",
  usage: "`quordctl usage`",
  snapshot: "read a snapshot",
  backup: "backup",
  restore: "restore and start",
} as const;
export type LoadName = keyof typeof LOAD_LABELS;

/** The columns of a table have this order. Less is better for all but `perSecond`. */
export const METRIC_LABELS = {
  perSecond: { name: "throughput", unit: "1/s" },
  seconds: { name: "time", unit: "s" },
  afterReportsSeconds: { name: "time after the last report", unit: "s" },
  writesEach: { name: "most writes of one machine", unit: "" },
  medianMs: { name: "median latency", unit: "ms" },
  p99Ms: { name: "p99 latency", unit: "ms" },
  failedCalls: { name: "failed requests", unit: "" },
  longestPutMs: { name: "slowest put", unit: "ms" },
  cpuSeconds: { name: "CPU time", unit: "s" },
  cpuMicros: { name: "CPU time per request", unit: "µs" },
  cpuMsPerSecond: { name: "CPU time", unit: "ms/s" },
  voterLoopMs: { name: "event loop of the busiest voter", unit: "ms" },
  voterMs: { name: "CPU time of the busiest voter", unit: "ms" },
  frontMs: { name: "CPU time of the replica or proxy", unit: "ms" },
  memoryMib: { name: "memory", unit: "MiB" },
  heldMib: { name: "anonymous memory", unit: "MiB" },
  diskReads: { name: "disk reads", unit: "" },
  writtenKib: { name: "disk writes", unit: "KiB" },
  fileGb: { name: "database file", unit: "GB" },
} as const;
export type Metric = keyof typeof METRIC_LABELS;
export const METRICS = Object.keys(METRIC_LABELS) as readonly Metric[];
