/** Which cluster a new member belongs to: one that it founds, joins or discovers. */
export { bootstrap, type Bootstrap, foundByConfig, writeFounders } from "./bootstrap.ts";
export { checkFounding, checkJoining, readNames } from "./initial-cluster.ts";
export { askVersions, checkVersions } from "./peer-versions.ts";
export { routeTo } from "./route.ts";
