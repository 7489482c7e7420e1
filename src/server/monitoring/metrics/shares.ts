import type { Family, Sample } from "../../../common/observe/index.ts";

/** The refusals of shares by resource. No label names a user, since anybody may read `/metrics`. */
export function shareFamily(refusals: Readonly<Record<string, number>>): Family {
  return {
    name: "quord_share_refusals_total",
    type: "counter",
    help: "Requests refused and connections closed because a user has used up its share.",
    samples: () =>
      Object.entries(refusals).map(([resource, count]): Sample => [{ resource }, count]),
  };
}
