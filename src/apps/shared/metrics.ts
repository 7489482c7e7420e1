import type { Family, Labels } from "../../common/observe/index.ts";

/** A truth value counts as 1 or 0. Undefined leaves the series out. */
type Value = number | boolean | undefined;

const family =
  (type: Family["type"]) =>
  (name: string, help: string, value: Value, labels: Labels = {}): Family => ({
    name,
    type,
    help,
    samples: () => (value === undefined ? [] : [[labels, Number(value)]]),
  });

/** Each makes a family of one series, with its present value. */
export const [gauge, counter] = [family("gauge"), family("counter")];
