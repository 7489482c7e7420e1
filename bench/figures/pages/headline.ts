/** The table of the two READMEs. */
import { table } from "../../lib/report.ts";
import type { Results } from "../results.ts";
import { captions, type Choice, choose, COMMAND, type Language, quantity } from "./format.ts";

type Text = Readonly<Record<Language, string>>;

const ROWS: readonly Choice<Text>[] = [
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

const SETUP: Text = {
  en: `The puts and gets come from 100 clients on the members' machine, and values have 256 bytes.\n\`${COMMAND}\`: `,
  zh: `读写请求来自 100 个客户端，与所有节点运行在同一台机器上，value 为 256 字节。\n\`${COMMAND}\`：`,
};

export function headline(results: Results, language: Language): string {
  const chosen = choose(results, ROWS);
  const rows = chosen.map(({ title, figure: { quord, rival, metric } }) => [
    title[language],
    quantity(quord, metric),
    quantity(rival!, metric),
  ]);
  const source = SETUP[language] + captions(chosen, language).join("\n");
  return `${table(["", "quord", "etcd"], rows)}\n\n${source}`;
}
