/** The generated Markdown of docs/reference/benchmarks.md. */
import { table } from "../../lib/report.ts";
import { LOAD_LABELS, type LoadName, type Metric, METRIC_LABELS, METRICS } from "../labels.ts";
import { type Figure, findFigure, isWinOfRival, type Result, type Results } from "../results.ts";
import { caption, COMMAND, number } from "./format.ts";
import { type PartName, SECTIONS } from "./sections.ts";

/** A program that wins one of these metrics is faster at the load. */
const SPEED: ReadonlySet<Metric> = new Set(["perSecond", "seconds"]);

/** Returns a section for each part that has a result. */
export function allTables(results: Results): string {
  const sections = measured(results).map(([part, result]) => {
    const { title, text } = SECTIONS[part];
    return `## ${title}\n\n${text}\n\n${partTable(part, result)}`;
  });
  return sections.join("\n\n");
}

export function partTable(part: PartName, result: Result): string {
  return `${figuresTable(result.figures)}\n\n\`${COMMAND} ${part}\`: ${caption(result, "en")}`;
}

export function figuresTable(figures: readonly Figure[]): string {
  const metrics = METRICS.filter((metric) => figures.some((one) => one.metric === metric));
  const heads = metrics.map((metric) => {
    const { name, unit } = METRIC_LABELS[metric];
    return unit === "" ? name : `${name}, ${unit}`;
  });
  const row = (load: LoadName): string[] => [
    LOAD_LABELS[load],
    ...metrics.map((metric) => cell(findFigure({ figures }, load, metric))),
  ];
  const rows = loadsOf(figures).map(row);
  const corner = figures.some(({ rival }) => rival !== undefined) ? "quord / etcd" : "quord";
  return table([corner, ...heads], rows);
}

function cell(figure: Figure | undefined): string {
  if (figure === undefined) return "";
  const { quord, rival, isClose } = figure;
  if (rival === undefined) return number(quord);
  const bold = isWinOfRival(figure) ? "**" : "";
  const mark = isClose && quord !== rival ? " ≈" : "";
  return `${number(quord)} / ${bold}${number(rival)}${bold}${mark}`;
}

/** Returns a table that names each load once in which etcd wins any metric. */
export function winsOfEtcd(results: Results): string {
  const rows = measured(results).flatMap(([part, { figures }]) => {
    const won = figures.filter(isWinOfRival);
    const groups = Map.groupBy(loadsOf(won), (load) => advantageAt(load, won));
    return [...groups].map(([advantage, loads], at) => {
      const names = loads.map((load) => LOAD_LABELS[load]).join("; ");
      return `| ${at === 0 ? linkTo(part) : ""} | ${advantage} | ${names} |`;
    });
  });
  return ["| table | etcd is better in | rows |", "| --- | --- | --- |", ...rows].join("\n");
}

function advantageAt(load: LoadName, won: readonly Figure[]): string {
  const metrics = won.filter((one) => one.load === load).map(({ metric }) => metric);
  if (metrics.some((metric) => SPEED.has(metric))) return "speed";
  return metrics.map((metric) => METRIC_LABELS[metric].name).join(", ");
}

function linkTo(part: PartName): string {
  const { title } = SECTIONS[part];
  return `[${title}](#${title.toLowerCase().replaceAll(" ", "-")})`;
}

/** The parts that have a result, in the order of the page. */
function measured(results: Results): [PartName, Result][] {
  const parts = (Object.keys(SECTIONS) as PartName[]).filter((part) => part in results);
  return parts.map((part) => [part, results[part]!]);
}

function loadsOf(figures: readonly Figure[]): LoadName[] {
  return [...new Set(figures.map(({ load }) => load))];
}
