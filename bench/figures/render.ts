/** Turns results into Markdown: a table for each part, and the two blocks of the README. */
import { table } from "../lib/report.ts";
import {
  type Label,
  label,
  type Language,
  LOAD_LABELS,
  type LoadName,
  type Metric,
  METRIC_LABELS,
  METRICS,
  PART_LABELS,
  type PartName,
  SHORT_LOAD_LABELS,
} from "./labels.ts";
import { type Figure, isWinOfEtcd, type Result, type Results } from "./results.ts";

export const BENCHMARKS_PAGE = "docs/reference/benchmarks.md";
const COMMAND = "npm run bench -- figures";

const HEADLINES: readonly (readonly [PartName, LoadName, Metric, Label])[] = [
  [
    "production",
    "traffic",
    "cpuSeconds",
    label(
      "Kubernetes with 2,000 nodes: CPU time in ten minutes",
      "2,000 节点的 Kubernetes：十分钟的 CPU 时间",
    ),
  ],
  [
    "production",
    "traffic",
    "memoryMib",
    label("The same: memory of a member", "同上：单个节点的内存占用"),
  ],
  [
    "production",
    "traffic",
    "heldMib",
    label("The same: memory without mapped files", "同上：不含映射文件的内存占用"),
  ],
  ["production", "traffic", "p999Ms", label("The same: p99.9 latency", "同上：p99.9 延迟")],
  ["one", "put-100", "perSecond", label("Puts a second, one member", "每秒写入，单节点")],
  ["three", "put-100", "perSecond", label("Puts a second, three members", "每秒写入，三节点")],
  ["three", "linearizable", "perSecond", label("Gets a second, three members", "每秒读取，三节点")],
  [
    "million",
    "defragment",
    "longestPutMs",
    label("Slowest put while a million keys are defragmented", "百万键碎片整理期间的最大写入延迟"),
  ],
  ["empty", "rest", "memoryMib", label("Memory of an empty member", "空节点的内存占用")],
  ["million", "rest", "memoryMib", label("Memory with a million keys", "百万键的内存占用")],
];

const WORDS = {
  figure: label("figure", "指标"),
  missing: label(`\`${COMMAND}\` has not measured this yet.`, `\`${COMMAND}\` 尚未测量此项。`),
  setup: label(
    "The rates are for 100 clients and values of 256 bytes. Clients and members share one machine.",
    "吞吐量测试使用 100 个客户端和 256 字节的 value，客户端与所有节点运行在同一台机器上。",
  ),
  wins: label(
    "etcd is faster at these loads, or better in what the brackets name. Narrow wins count, too.",
    "etcd 在以下负载中更快，或在括号内的指标上更优（差距很小的也一并列出）：",
  ),
  colon: label(": ", "："),
  semicolon: label("; ", "；"),
} as const;

/** The text of a block: "headline", "etcd-wins" or the name of a part. Throws for another name. */
export function renderBlock(name: string, results: Results, language: Language): string {
  if (name === "headline") return headline(results, language);
  if (name === "etcd-wins") return winsOfEtcd(results, language);
  if (!Object.hasOwn(PART_LABELS, name)) throw new Error(`there are no figures named "${name}"`);
  const result = results[name as PartName];
  if (result === undefined) return WORDS.missing.en;
  return `${partTable(result.figures)}\n\n\`${COMMAND} ${name}\`: ${caption(result).en}`;
}

function partTable(figures: readonly Figure[]): string {
  const metrics = METRICS.filter((metric) => figures.some((one) => one.metric === metric));
  const row = (load: LoadName): string[] => [
    LOAD_LABELS[load].en,
    ...metrics.map((metric) => cell(find(figures, load, metric))),
  ];
  const heads = metrics.map((one) => `${METRIC_LABELS[one].en}, ${METRIC_LABELS[one].unit}`);
  const loads = new Set(figures.map(({ load }) => load));
  return table([hasEtcd(figures) ? "quord / etcd" : "quord", ...heads], [...loads].map(row));
}

function cell(figure: Figure | undefined): string {
  if (figure === undefined) return "";
  if (figure.etcd === undefined) return number(figure.quord);
  const bold = isWinOfEtcd(figure) ? "**" : "";
  return `${number(figure.quord)} / ${bold}${number(figure.etcd)}${bold}${closeMark(figure)}`;
}

function headline(results: Results, language: Language): string {
  const partsByCaption = new Map<string, Set<PartName>>();
  const rows: string[][] = [];
  for (const [part, load, metric, title] of HEADLINES) {
    const result = results[part];
    if (result === undefined) continue;
    const { quord, etcd } = find(result.figures, load, metric)!;
    const unit = metric === "perSecond" ? "" : ` ${METRIC_LABELS[metric].unit}`;
    rows.push([link(title[language], part), number(etcd!) + unit, number(quord) + unit]);
    const text = caption(result)[language];
    partsByCaption.set(text, (partsByCaption.get(text) ?? new Set<PartName>()).add(part));
  }
  if (rows.length === 0) return WORDS.missing[language];
  const source = [...partsByCaption]
    .map(([text, parts]) => `\`${COMMAND} ${[...parts].join(" ")}\`${WORDS.colon[language]}${text}`)
    .join("\n");
  return `${table([WORDS.figure[language], "etcd", "quord"], rows)}\n\n${WORDS.setup[language]}\n${source}`;
}

/** A load is named once. Unless etcd is faster, the first metric in which it is better follows. */
function winsOfEtcd(results: Results, language: Language): string {
  const describe = ({ load, metric }: Figure): string => {
    const name = SHORT_LOAD_LABELS[load] ?? LOAD_LABELS[load];
    if (metric === "perSecond" || metric === "seconds") return name[language];
    const { en, zh } = METRIC_LABELS[metric];
    return label(`${name.en} (${en})`, `${name.zh}（${zh}）`)[language];
  };
  const lines = (Object.keys(PART_LABELS) as PartName[]).flatMap((part) => {
    const won = results[part]?.figures.filter(isWinOfEtcd) ?? [];
    const loads = won.filter((one, at) => one.load !== won[at - 1]?.load).map(describe);
    if (loads.length === 0) return [];
    const title = link(PART_LABELS[part][language], part);
    return `- ${title}${WORDS.colon[language]}${loads.join(WORDS.semicolon[language])}`;
  });
  return [WORDS.wins[language], "", ...lines].join("\n");
}

function caption(result: Result): Label {
  const { quordVersion, etcdVersion, cores, processor, date, rounds, figures } = result;
  const programs = [`quord ${quordVersion}`, ...(hasEtcd(figures) ? [`etcd ${etcdVersion}`] : [])];
  const basis =
    rounds === 1
      ? label("a single run", "单次运行")
      : label(`medians of ${rounds} rounds`, `${rounds} 轮的中位数`);
  return label(
    `${programs.join(" and ")} on ${cores} cores (${processor}), ${date}, ${basis.en}.`,
    `${programs.join(" 与 ")}，${cores} 核（${processor}），${date}，${basis.zh}。`,
  );
}

function link(text: string, part: PartName): string {
  const anchor = PART_LABELS[part].en.toLowerCase().replaceAll(" ", "-");
  return `[${text}](${BENCHMARKS_PAGE}#${anchor})`;
}

function find(figures: readonly Figure[], load: LoadName, metric: Metric): Figure | undefined {
  return figures.find((one) => one.load === load && one.metric === metric);
}

const hasEtcd = (figures: readonly Figure[]): boolean => figures.some((one) => "etcd" in one);
const closeMark = ({ isClose }: Figure): string => (isClose ? " ≈" : "");
const number = (value: number): string =>
  value.toLocaleString("en", { maximumSignificantDigits: 3 });
