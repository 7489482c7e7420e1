/** The names of parts, loads and metrics, as the English and the Chinese pages print them. */

export type Language = "en" | "zh";
export type Label = Readonly<Record<Language, string>>;

export const label = (en: string, zh: string): Label => ({ en, zh });

/** The English label is also the part's heading in docs/reference/benchmarks.md. */
export const PART_LABELS = {
  production: label("A large Kubernetes cluster", "大型 Kubernetes 集群"),
  one: label("Small values on one member", "单节点，小 value"),
  three: label("Small values on three members", "三节点，小 value"),
  startup: label("Startup", "启动"),
  empty: label("An empty member", "空节点"),
  million: label("A million keys", "一百万个键"),
  objects: label("Kubernetes objects", "Kubernetes 对象"),
  backup: label("Backup and restore", "备份与恢复"),
  "cold-one": label("One member just after its start", "刚启动的单节点"),
  "cold-three": label("Three members just after their start", "刚启动的三节点集群"),
  large: label("Large values on three members with TLS", "三节点，TLS，大 value"),
  watchers: label("Many watchers", "大量 watcher"),
  burst: label("After a burst", "突发负载之后"),
  idle: label("Idle members", "空闲节点"),
  compaction: label("A small compaction", "小规模压缩历史"),
  "20gb-compaction": label("A compaction at 20 GB", "20 GB 数据的历史压缩"),
  "8gb": label("A store of 8 GB", "8 GB 数据"),
  "20gb": label("A store of 20 GB", "20 GB 数据"),
  "20gb-wal": label("With the log on another disk", "日志位于另一块磁盘"),
} as const;
export type PartName = keyof typeof PART_LABELS;

export const LOAD_LABELS = {
  traffic: label("ten minutes of traffic", "十分钟的流量"),

  "put-100": label("put, 100 clients", "写入，100 个客户端"),
  "put-1000": label("put, 1,000 clients", "写入，1,000 个客户端"),
  "put-alone": label("put, one client", "写入，单个客户端"),
  "put-follower": label("put, one client of a follower", "写入，单个客户端连接 follower"),
  txn: label("transaction of 4 puts, 100 clients", "含 4 次写入的事务，100 个客户端"),
  linearizable: label("linearizable get, 100 clients", "线性一致读，100 个客户端"),
  serializable: label("serializable get, 100 clients", "串行读，100 个客户端"),
  keepalive: label("lease keepalive, 100 clients", "租约续期，100 个客户端"),
  peak: label("peak over all loads", "所有负载中的峰值"),

  "first-start": label("first start", "首次启动"),
  rest: label("at rest", "空闲时"),
  ctl: label("`quordctl get` or `etcdctl get`", "`quordctl get` 或 `etcdctl get`"),
  leader: label("the leader", "leader"),
  follower: label("a follower", "follower"),

  count: label("count all keys", "统计全部键"),
  page: label("a page of 1,000 keys", "读取一页（1,000 个键）"),
  range: label("list all in one Range", "用一次 Range 列出全部"),
  stream: label("list all in a RangeStream", "用 RangeStream 列出全部"),
  compaction: label("compaction", "压缩历史"),
  defragment: label("defragmentation", "碎片整理"),
  restart: label("restart", "重启"),
  events: label("deliver all events", "送达全部事件"),

  create: label("create", "创建"),
  update: label("update with 200 watchers", "更新，200 个 watcher"),
  "catch-up": label("200 watchers catch up", "200 个 watcher 追赶历史"),
  get: label("get at random", "随机读取"),
  "list-namespaces": label("list each namespace", "逐个列出命名空间"),
  "list-500": label("list in pages of 500", "分页列出，每页 500 个"),
  "list-10000": label("list in pages of 10,000", "分页列出，每页 10,000 个"),
  "list-json": label("list each namespace as JSON", "以 JSON 逐个列出命名空间"),
  snapshot: label("read a snapshot", "读取快照"),
  hash: label("HashKV", "HashKV"),
  "put-large": label("put 200 values of 1 MB", "写入 200 个 1 MB 的值"),
  "get-large": label("get 400 values of 1 MB", "读取 400 个 1 MB 的值"),
  txns: label("400 transactions of 128 puts", "400 个事务，各含 128 次写入"),
  renew: label("30,000 lease renewals", "30,000 次租约续期"),
  "connect-grpc": label("2,000 new gRPC connections", "新建 2,000 个 gRPC 连接"),
  "connect-json": label("2,000 new HTTP connections", "新建 2,000 个 HTTP 连接"),
  burst: label("list all three times, then update 20 %", "列出全部三次，再更新 20%"),
  calm: label("the 15 s after the burst", "突发之后的 15 秒"),
  clear: label("delete all, compact and defragment", "全部删除、压缩并整理碎片"),

  file: label("the filled store", "写入全部数据后"),
  start: label("start after `kill -9`", "`kill -9` 之后启动"),
  join: label("a new member catches up", "新节点追上集群"),
  pages: label("list 100,000 objects in pages of 500", "列出 100,000 个对象，每页 500 个"),
  watches: label("50,000 updates, watched live and again later", "50,000 次更新，实时监听并重放"),
  history: label("`quordctl history`, 4 times", "`quordctl history`，4 次"),
  console: label("the console, 9 requests", "控制台，9 个请求"),
  usage: label("`quordctl usage`", "`quordctl usage`"),
  backup: label("backup", "备份"),
  restore: label("restore and start", "恢复并启动"),
} as const;
export type LoadName = keyof typeof LOAD_LABELS;

/** The README's list has these in place of the longer labels. */
export const SHORT_LOAD_LABELS: Readonly<Partial<Record<LoadName, Label>>> = {
  peak: label("peak", "峰值"),
  ctl: label("command line", "命令行"),
  range: label("Range", "Range"),
  stream: label("RangeStream", "RangeStream"),
  update: label("update", "更新"),
  "catch-up": label("watch catch-up", "watch 追赶历史"),
  "list-namespaces": label("lists", "列表查询"),
  "list-500": label("small pages", "小分页查询"),
  "list-10000": label("large pages", "大分页查询"),
  "list-json": label("JSON lists", "JSON 列表查询"),
  "put-large": label("1 MB puts", "1 MB 写入"),
  "get-large": label("1 MB gets", "1 MB 读取"),
  txns: label("transactions", "事务"),
  renew: label("lease renewals", "租约续期"),
  "connect-grpc": label("new gRPC connections", "新建 gRPC 连接"),
  "connect-json": label("new HTTP connections", "新建 HTTP 连接"),
  clear: label("delete all", "全部删除"),
  restore: label("restore", "恢复"),
};

/** The columns of a table have this order. Less is better for all but `perSecond`. */
export const METRIC_LABELS = {
  perSecond: { ...label("rate", "吞吐量"), unit: "1/s" },
  seconds: { ...label("time", "耗时"), unit: "s" },
  medianMs: { ...label("median latency", "延迟中位数"), unit: "ms" },
  p99Ms: { ...label("p99 latency", "p99 延迟"), unit: "ms" },
  p999Ms: { ...label("p99.9 latency", "p99.9 延迟"), unit: "ms" },
  failedCalls: { ...label("failed", "失败的调用"), unit: "calls" },
  longestPutMs: { ...label("slowest put", "最慢写入"), unit: "ms" },
  cpuSeconds: { ...label("CPU time", "CPU 时间"), unit: "s" },
  cpuMicros: { ...label("CPU time per request", "每个请求的 CPU 时间"), unit: "µs" },
  cpuMsPerSecond: { ...label("CPU time", "CPU 时间"), unit: "ms/s" },
  memoryMib: { ...label("memory", "内存"), unit: "MiB" },
  heldMib: { ...label("held memory", "不可回收内存"), unit: "MiB" },
  writtenMb: { ...label("written", "写入量"), unit: "MB" },
  readMb: { ...label("read", "读取量"), unit: "MB" },
  fileGb: { ...label("database file", "数据库文件"), unit: "GB" },
} as const;
export type Metric = keyof typeof METRIC_LABELS;
export const METRICS = Object.keys(METRIC_LABELS) as readonly Metric[];
