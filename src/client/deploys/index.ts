/**
 * Gives the new files of a key or a folder to the machines that follow them, batch by batch, and
 * changes the keys last. `rollouts/stage.ts` has the rule that the machines follow, `verdicts.ts`
 * the rule by which this module goes on, and docs/reference/deploy.md the rest.
 *
 * In reading order: `request.ts` has what a command asks for. `difference.ts` finds the changes,
 * `subject.ts` their stage, and `plan.ts` decides who gets them when, or refuses. `preview.ts` asks
 * whether the cluster would take the writes. `deployment.ts` carries a plan out, and has
 * `course.ts` move the machines forward or back. They write through `stage-keys.ts` and
 * `transactions.ts`, read the machines' reports through `fleet.ts`, and have `verdicts.ts` and
 * `wait.ts` say what those mean. `parts.ts` writes a change that one transaction cannot take.
 * `calls.ts` waits out an outage.
 */
export { batchProblem } from "./batches.ts";
export { Deployment, type DeploymentOptions } from "./deployment.ts";
export type { Difference } from "./difference.ts";
export type { Commit, DeployEvent, Outcome, Problem } from "./outcome.ts";
export type { Plan } from "./plan.ts";
export { DEFAULT_PACE, type Refusal, Refused, type Request } from "./request.ts";
export { StageEnded } from "./stage-keys.ts";
