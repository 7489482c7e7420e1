/** Safeguards of deployments, taken out of the sources. See `../sim/planted/`. */
import { type Plant, plant } from "../sim/planted/plant.ts";

const OVERLAY = "client/rollouts/overlay.ts";
const VERDICTS = "client/deploys/verdicts.ts";

export const DEPLOY_PLANTS: readonly Plant[] = [
  plant(
    "deploy-names-ignored",
    "the first batch gives the staged file to all machines",
    OVERLAY,
    "(batch) => batch.includes(machine)",
    "() => true",
  ),
  plant(
    "deploy-without-evidence",
    "a machine that reports no failure counts as healthy",
    VERDICTS,
    "else if (lack)",
    "else if (false)",
  ),
  plant(
    "deploy-old-report-is-back",
    "an abort believes a machine that has not answered it",
    VERDICTS,
    "else if (late)",
    'else if (late && kind === "staged")',
  ),
  plant(
    "deploy-outlives-put",
    "a stage stays in force after a put of its keys",
    OVERLAY,
    " && changes.every(hasBase)",
    "",
  ),
  plant(
    "deploy-ignores-progress",
    "a machine takes the keys between two parts",
    "client/rollouts/progress.ts",
    "[...seen, ...confirmed]",
    "[]",
  ),
  plant(
    "deploy-keeps-deleted-file",
    "a machine has the new files of a folder together with a deleted one",
    OVERLAY,
    "({ name }) => !laid.has(name)",
    "({ name }) => laid.get(name) === undefined",
  ),
];
