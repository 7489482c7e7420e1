/** Lets a refusal for another cause name `--in-parts`, which saves a run of the pipeline. */
import type { StagedFile } from "../../../client/rollouts/index.ts";
import type { Task } from "./task.ts";

/** The default of the servers' `--max-request-bytes`. No call reports the real limit. */
const USUAL_REQUEST_BYTES = 1.5 * 2 ** 20;

/** One line of advice if the changes are likely to need the flag, or else none. */
export function partsHint(
  { request }: Pick<Task, "request">,
  changes: readonly Pick<StagedFile, "key" | "staged">[],
): string[] {
  const bytes = changes.reduce((sum, it) => sum + it.key.length + (it.staged?.length ?? 0), 0);
  if (request.inParts || changes.length < 2 || bytes <= USUAL_REQUEST_BYTES) return [];
  return ["These files may be too large for one transaction, so also add --in-parts"];
}
