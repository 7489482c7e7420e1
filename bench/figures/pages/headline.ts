/** The table of the two READMEs. */
import { table } from "../../lib/report.ts";
import type { Results } from "../results.ts";
import { captions, type Choice, choose, COMMAND, type Language, quantity } from "./format.ts";

type Text = Readonly<Record<Language, string>>;

/** The programs take turns in all these parts. A test refuses a result of too few rounds. */
export const ROWS: readonly Choice<Text>[] = [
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
    "control-plane",
    "whole-run",
    "cpuSeconds",
    {
      en: "CPU time of three members under a Kubernetes control plane",
      zh: "承载 Kubernetes 控制平面时三个节点的 CPU 时间",
    },
  ],
  [
    "large",
    "create",
    "seconds",
    {
      en: "100 puts of 1 MB over TLS, three members that have just started",
      zh: "通过 TLS 写入 100 个 1 MB 的值，三节点，刚启动时",
    },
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
  [
    "reboot-2gib",
    "cold-directory",
    "seconds",
    {
      en: "Start with 2 GiB after a reboot, on a slow disk",
      zh: "机器重启后的启动时间，2 GiB 数据，慢速磁盘",
    },
  ],
];

const SETUP: Text = {
  en: `The first three rows are for 100 clients and values of 256 bytes. \`${COMMAND}\` runs the two programs in alternating rounds:`,
  zh: `前三行使用 100 个客户端，值为 256 字节。\`${COMMAND}\` 让两个程序逐轮交替运行：`,
};

export function headline(results: Results, language: Language): string {
  const chosen = choose(results, ROWS);
  const lines = chosen.map(({ title, figure: { quord, rival, metric } }) => [
    title[language],
    quantity(quord, metric),
    quantity(rival!, metric),
  ]);
  const sources = [SETUP[language], ...captions(chosen, language)];
  return `${table(["", "quord", "etcd"], lines)}\n\n${sources.join("\n")}`;
}
