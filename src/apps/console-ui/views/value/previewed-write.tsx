import type { ComponentChildren } from "preact";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { type Action, type Load, problemOf, useAction } from "../../shell/api.ts";

/** A conflict, or a compaction of the preview's revision. */
const isOutdated = (status = 0): boolean => status === 409 || status === 410;

/** A write that holds only for its preview. If that is outdated, the person gets a new one. */
export function usePreviewedWrite(
  preview: Load<unknown>,
  write: () => Promise<void>,
): Action<[]> & { notice: ComponentChildren } {
  const action = useAction(() =>
    write().catch((error: unknown) => {
      if (isOutdated(problemOf(error).status)) preview.reload();
      throw error;
    }),
  );
  const notice = isOutdated(action.problem?.status) ? (
    <Notice tone="warning">
      The keys have changed since you saw them, so nothing was done. Here they are as they are now.
    </Notice>
  ) : (
    <ProblemNotice problem={action.problem} />
  );
  return { ...action, notice };
}
