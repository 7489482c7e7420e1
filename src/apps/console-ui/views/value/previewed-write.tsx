import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { type Action, type Load, problemOf, useAction } from "../../shell/api.ts";

/** A conflict, or a compaction of the preview's revision. */
const isOutdated = (status = 0): boolean => status === 409 || status === 410;
/** The write may have happened, and only its answer was lost. */
const isUncertain = (status: number): boolean => status === 0 || status === 504;

/** A write that holds only for its preview. If that is outdated, the person gets a new one. */
export function usePreviewedWrite(
  preview: Load<unknown>,
  write: () => Promise<void>,
): Action<[]> & { notice: ComponentChildren; wasOutdated: boolean } {
  const [statuses, setStatuses] = useState<readonly number[]>([]);
  const action = useAction(() =>
    write().catch((error: unknown) => {
      const { status } = problemOf(error);
      setStatuses([...statuses, status]);
      if (isOutdated(status)) preview.reload();
      throw error;
    }),
  );
  const notice = isOutdated(action.problem?.status) ? (
    <Notice tone="warning">
      The keys have changed since you saw them,{" "}
      {statuses.some(isUncertain)
        ? "perhaps by your attempt that got no answer. This one has done nothing."
        : "so nothing was done."}{" "}
      Here they are as they are now.
    </Notice>
  ) : (
    <ProblemNotice problem={action.problem} />
  );
  return { ...action, notice, wasOutdated: statuses.some((status) => isOutdated(status)) };
}
