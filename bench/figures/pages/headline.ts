/** The table of the two READMEs. */
import { table } from "../../lib/report.ts";
import type { Results } from "../results.ts";
import { captions, type Choice, choose, COMMAND, type Language, quantity } from "./format.ts";

type Text = Readonly<Record<Language, string>>;

const FULL_LOAD: readonly Choice<Text>[] = [
  [
    "three",
    "put-100",
    "perSecond",
    { en: "Puts per second, three members", zh: "每秒写入，三节点" },
  ],
  ["three", "put-100", "p99Ms", { en: "p99 latency of these puts", zh: "上述写入的 p99 延迟" }],
  [
    "three",
    "linearizable",
    "perSecond",
    { en: "Linearizable gets per second, three members", zh: "每秒线性一致读，三节点" },
  ],
  [
    "three",
    "peak",
    "memoryMib",
    { en: "Peak memory of a member with a small store", zh: "数据量较小时单个节点的内存峰值" },
  ],
  [
    "million",
    "rest",
    "memoryMib",
    { en: "Memory of a member with a million keys", zh: "一百万个键时单个节点的内存占用" },
  ],
];

const LIGHT_LOAD: readonly Choice<Text>[] = [
  [
    "warm",
    "rate-8",
    "cpuMsPerSecond",
    { en: "Total CPU time at 8 requests/s", zh: "每秒 8 个请求时的 CPU 总时间" },
  ],
  [
    "warm",
    "rate-8",
    "writtenKib",
    {
      en: "Disk writes at that rate, per write and member",
      zh: "上述负载下单个节点每次写入的写盘量",
    },
  ],
  [
    "disks",
    "iops-100",
    "p99Ms",
    {
      en: "p99 latency at 40 requests/s and 100 IOPS",
      zh: "100 IOPS、每秒 40 个请求时的 p99 延迟",
    },
  ],
];

/** Each group of rows has its own caption. */
const GROUPS: readonly { readonly rows: readonly Choice<Text>[]; readonly setup: Text }[] = [
  {
    rows: FULL_LOAD,
    setup: {
      en: `The puts and gets come from 100 clients on the members' machine, and values have 256 bytes.\n\`${COMMAND}\`: `,
      zh: `读写请求来自 100 个客户端，与所有节点运行在同一台机器上，value 为 256 字节。\n\`${COMMAND}\`：`,
    },
  },
  {
    rows: LIGHT_LOAD,
    setup: {
      en: "The last three rows use three warm members on simulated disks: ",
      zh: "最后三行使用三个已预热的节点和模拟磁盘：",
    },
  },
];

export function headline(results: Results, language: Language): string {
  const chosen = GROUPS.flatMap(({ rows }) => choose(results, rows));
  const lines = chosen.map(({ title, figure: { quord, rival, metric } }) => [
    title[language],
    quantity(quord, metric),
    quantity(rival!, metric),
  ]);
  const sources = GROUPS.map(
    ({ rows, setup }) => setup[language] + captions(choose(results, rows), language).join("\n"),
  );
  return `${table(["", "quord", "etcd"], lines)}\n\n${sources.join("\n")}`;
}
