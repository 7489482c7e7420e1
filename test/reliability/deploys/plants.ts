/** Safeguards of deployments, taken out of the sources. See `../sim/planted/`. */
import { type Plant, plant } from "../sim/planted/plant.ts";

const STAGE = "client/rollouts/stage.ts";

export const DEPLOY_PLANTS: readonly Plant[] = [
  plant(
    "deploy-names-ignored",
    "the first batch gives the staged file to all machines",
    STAGE,
    "(batch) => batch.includes(machine)",
    "() => true",
  ),
  plant(
    "deploy-last-batch-not-held",
    "the key gets the file without a wait for the last batch",
    "client/deploys/deployment.ts",
    "await this.#hold(held, others)",
    "await this.#hold(isTrial ? held : [], others)",
  ),
  plant(
    "deploy-old-report-is-back",
    "an abort believes a machine that has not answered it",
    "client/deploys/verdicts.ts",
    "else if (late !== undefined)",
    'else if (late !== undefined && kind === "staged")',
  ),
  plant(
    "deploy-outlives-put",
    "a stage stays in force after a put of its key",
    STAGE,
    "stage?.base !== keyRevision",
    "stage === undefined",
  ),
];
