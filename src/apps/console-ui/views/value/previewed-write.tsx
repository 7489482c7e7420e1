import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { type Action, type Load, type Problem, problemOf, useAction } from "../../shell/api.ts";

/**
 * Whether a status says that the preview is outdated: keys have changed since (409), or its
 * revision was compacted (410).
 */
const isOutdated = (status = 0): boolean => status === 409 || status === 410;

/** A write that is valid only for its preview. If the preview is outdated, it is loaded again. */
export function usePreviewedWrite(
  preview: Load<unknown>,
  write: () => Promise<void>,
): Action<[]> & { notice: ComponentChildren; wasOutdated: boolean } {
  const [problems, setProblems] = useState<readonly Problem[]>([]);
  const action = useAction(() =>
    write().catch((error: unknown) => {
      const problem = problemOf(error);
      setProblems([...problems, problem]);
      if (isOutdated(problem.status)) preview.reload();
      throw error;
    }),
  );
  const notice = isOutdated(action.problem?.status) ? (
    <Notice tone="warning">
      The keys have changed since you saw them,{" "}
      {problems.some(({ isUncertain }) => isUncertain)
        ? "perhaps by your attempt that got no answer. This one has done nothing."
        : "so nothing was done."}{" "}
      Here they are as they are now.
    </Notice>
  ) : (
    <ProblemNotice problem={action.problem} />
  );
  return { ...action, notice, wasOutdated: problems.some(({ status }) => isOutdated(status)) };
}
