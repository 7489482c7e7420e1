/** What a part measures, and how its rounds become the figures of results.json. */
import { median } from "../../test/lib/figures.ts";
import { type LoadName, type Metric, METRICS } from "./labels.ts";
import type { PartName } from "./pages/sections.ts";

export type Values = Partial<Record<Metric, number>>;
/** What one program did in one round, in the order of the loads. */
export type Round = Partial<Record<LoadName, Values>>;
/** The rival is etcd. */
export type Side = "quord" | "rival";

/** The medians of one metric of one load, with three significant digits. */
export interface Figure {
  readonly load: LoadName;
  readonly metric: Metric;
  readonly quord: number;
  /** Absent if etcd did not run the load. */
  readonly rival?: number;
  /** The rounds of the two programs overlap, so the difference may be chance. */
  readonly isClose?: boolean;
}

export interface Result {
  readonly quordVersion: string;
  readonly etcdVersion: string;
  readonly processor: string;
  readonly cores: number;
  /** The day in UTC, as YYYY-MM-DD. */
  readonly date: string;
  readonly rounds: number;
  readonly figures: readonly Figure[];
}

export type Results = Partial<Record<PartName, Result>>;

/** Throws if a value is not a finite number. */
export function figuresOf(rounds: Readonly<Record<Side, readonly Round[]>>): Figure[] {
  const loads = Object.keys(rounds.quord[0]!) as LoadName[];
  return loads.flatMap((load) =>
    METRICS.flatMap((metric): Figure[] => {
      const of = (side: Side): number[] => rounds[side].flatMap((one) => one[load]?.[metric] ?? []);
      const [ours, theirs] = [of("quord"), of("rival")];
      if (![...ours, ...theirs].every(Number.isFinite)) throw new Error(`${load} has no ${metric}`);
      if (ours.length === 0) return [];
      const figure = { load, metric, quord: roundedMedian(ours) };
      if (theirs.length === 0) return [figure];
      return [{ ...figure, rival: roundedMedian(theirs), isClose: overlap(ours, theirs) }];
    }),
  );
}

export function isWinOfRival({ metric, quord, rival }: Figure): boolean {
  if (rival === undefined) return false;
  return metric === "perSecond" ? rival > quord : rival < quord;
}

export function findFigure(
  result: Pick<Result, "figures">,
  load: LoadName,
  metric: Metric,
): Figure | undefined {
  return result.figures.find((one) => one.load === load && one.metric === metric);
}

function roundedMedian(values: readonly number[]): number {
  return Number(median(values).toPrecision(3));
}

function overlap(a: readonly number[], b: readonly number[]): boolean {
  return Math.min(...a) <= Math.max(...b) && Math.min(...b) <= Math.max(...a);
}
