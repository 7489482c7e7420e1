import type { Family, Labels } from "../../common/observe/index.ts";

/** A boolean counts as 1 or 0. Undefined leaves the series out. */
type Value = number | boolean | undefined;

const family =
  (type: Family["type"]) =>
  (name: string, help: string, value: Value, labels: Labels = {}): Family => ({
    name,
    type,
    help,
    samples: () => (value === undefined ? [] : [[labels, Number(value)]]),
  });

/** Each of these makes a metric family with one series, which has the given value. */
export const [gauge, counter] = [family("gauge"), family("counter")];
