/**
 * Gives a new file to the machines that follow a key, batch by batch, and changes the key last.
 * `rollouts/stage.ts` has the rule that the machines follow, and docs/reference/deploy.md the rest.
 *
 * In reading order: `plan.ts` decides who gets the file when, or refuses. `deployment.ts` carries
 * a plan out, or undoes it. It writes through `stage-keys.ts`, reads the machines' reports through
 * `fleet.ts`, and has `verdicts.ts` and `hold.ts` say what they mean. `calls.ts` waits out an
 * outage.
 */
export { batchProblem } from "./batches.ts";
export { Deployment, type DeploymentOptions } from "./deployment.ts";
export type { DeployEvent, Outcome, Problem } from "./outcome.ts";
export { DEFAULT_PACE, type Plan, type Refusal, Refused, type Request } from "./plan.ts";
export { StageEnded } from "./stage-keys.ts";
