/** What the tables, the READMEs and the chart have in common. */
import { type LoadName, type Metric, METRIC_LABELS } from "../labels.ts";
import { type Figure, findFigure, type Result, type Results } from "../results.ts";
import type { PartName } from "./sections.ts";

export type Language = "en" | "zh";

export const COMMAND = "npm run bench -- figures";

/** A figure that a summary shows, with its title there. */
export type Choice<Title> = readonly [PartName, LoadName, Metric, Title];

export interface Chosen<Title> {
  readonly title: Title;
  readonly figure: Figure;
  readonly result: Result;
}

/** Looks the figures up, and leaves out those that have not been measured. */
export function choose<Title>(
  results: Results,
  choices: readonly Choice<Title>[],
): Chosen<Title>[] {
  return choices.flatMap(([part, load, metric, title]) => {
    const result = results[part];
    const figure = result && findFigure(result, load, metric);
    return result && figure ? [{ title, figure, result }] : [];
  });
}

/** Names the versions, the machine and the day of a result. */
export function caption(result: Result, language: Language): string {
  const { quordVersion, etcdVersion, cores, processor, date, rounds } = result;
  const programs = [`quord ${quordVersion}`, `etcd ${etcdVersion}`];
  if (language === "zh") {
    const basis = rounds === 1 ? "单次运行" : `${rounds} 轮的中位数`;
    return `${programs.join(" 与 ")}，${cores} 核（${processor}），${date}，${basis}。`;
  }
  const basis = rounds === 1 ? "a single run" : `medians of ${rounds} rounds`;
  return `${programs.join(" and ")} on ${cores} cores (${processor}), ${date}, ${basis}.`;
}

/** Returns one caption for each run that the figures come from. */
export function captions(chosen: readonly Chosen<unknown>[], language: Language): string[] {
  return [...new Set(chosen.map(({ result }) => caption(result, language)))];
}

export function number(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}

/** A rate gets no unit, because its title says "per second". */
export function quantity(value: number, metric: Metric): string {
  return metric === "perSecond" ? number(value) : `${number(value)} ${METRIC_LABELS[metric].unit}`;
}
