import { changeAuth } from "./auth-change.ts";
import { postSnapshot } from "./cluster-snapshot.ts";
import { getSpace } from "./cluster-space.ts";
import { getActivity, getCluster, probeCluster } from "./cluster.ts";
import { listLeases, revokeLease, showLease } from "./coordination/leases.ts";
import { listLocks, showLock } from "./coordination/locks.ts";
import {
  drainInstance,
  listServices,
  showService,
  undrainInstance,
} from "./coordination/services.ts";
import { saveEdits } from "./folder/edits.ts";
import { getComparison, listFolder } from "./folder/rows.ts";
import { readPoint } from "./point.ts";
import { getPolicies, getUsage, postCheck, postTrial } from "./policies.ts";
import { countPrefix, deletePrefix } from "./prefix.ts";
import { previewOf } from "./preview.ts";
import { renameKey } from "./rename.ts";
import type { Route } from "./request.ts";
import { getNotes } from "./rollouts/notes.ts";
import { getRollout } from "./rollouts/rollout.ts";
import { abortStage, getStageFiles, getStages } from "./rollouts/stages.ts";
import { searchKeys } from "./search.ts";
import { previewUndo, undo } from "./undo/undo.ts";
import {
  checkKeys,
  listHolders,
  listRoles,
  listUsers,
  readableKeys,
  showAuth,
  showRole,
  showUser,
} from "./users.ts";
import { FILE_PARAMETERS } from "./import-file.ts";
import { getValue } from "./value.ts";

const IMPORT = ["prefix", "prune", ...FILE_PARAMETERS];
const UNDO = ["key", "prefix", "revision"];
const UPLOAD = { lane: "large", takesBytes: true, readsFolder: true } as const;

/**
 * The routes that only the console needs, by method and path. `/v1/` has the rest, and `site.ts`
 * serves `/api/session` through the authenticator. `--read-only` serves only GET, so a GET must
 * change nothing.
 */
export const ROUTES: Readonly<
  Record<`${"GET" | "POST" | "PUT" | "DELETE"} /api/${string}`, Route>
> = {
  "GET /api/cluster": { handler: getCluster, lane: "status", parameters: [] },
  "GET /api/cluster/probe": { handler: probeCluster, lane: "status", parameters: [] },
  "GET /api/cluster/activity": { handler: getActivity, lane: "status", parameters: ["depth"] },
  "GET /api/cluster/space": { handler: getSpace, parameters: ["prefix", "from", "limit"] },
  "POST /api/cluster/snapshot": { handler: postSnapshot, parameters: [] },
  "GET /api/policies": { handler: getPolicies, lane: "status", parameters: [] },
  "POST /api/policies/try": { handler: postTrial, parameters: ["name"] },
  "POST /api/policies/check": { handler: postCheck, parameters: ["key"], takesBytes: true },
  "GET /api/usage": { handler: getUsage, parameters: ["prefix"] },
  "GET /api/value": { handler: getValue, parameters: ["key", "rev"] },
  "GET /api/rollout": { handler: getRollout, parameters: ["name"] },
  "GET /api/stages": { handler: getStages, parameters: ["name"] },
  "GET /api/stage/files": { handler: getStageFiles, lane: "large", parameters: ["key", "id"] },
  "POST /api/stage/abort": { handler: abortStage, parameters: ["key", "id"] },
  "GET /api/notes": { handler: getNotes, parameters: ["key", "prefix", "from", "to"] },
  "GET /api/folder": { handler: listFolder, parameters: ["prefix", "after", "rev"] },
  "GET /api/compare": {
    handler: getComparison,
    lane: "large",
    parameters: ["from", "to", "offset"],
  },
  "POST /api/edits": { handler: saveEdits, parameters: [] },
  "POST /api/rename": { handler: renameKey, parameters: ["key", "to", "seen"] },
  "GET /api/prefix": { handler: countPrefix, parameters: ["prefix"] },
  "DELETE /api/prefix": { handler: deletePrefix, parameters: ["prefix", "seen", "guard"] },
  "POST /api/prefix/rename": {
    handler: "rename",
    lane: "large",
    parameters: ["prefix", "to", "seen", "undo"],
  },
  "POST /api/preview/edits": { handler: previewOf(saveEdits), parameters: [] },
  "POST /api/preview/rename": { handler: previewOf(renameKey), parameters: ["key", "to", "seen"] },
  "POST /api/preview/prefix/delete": {
    handler: previewOf(deletePrefix),
    parameters: ["prefix", "seen"],
  },
  "POST /api/preview/prefix/rename": {
    handler: "previewRename",
    lane: "large",
    parameters: ["prefix", "to", "seen"],
  },
  "GET /api/export": { handler: "export", lane: "large", parameters: ["prefix", "format", "rev"] },
  "POST /api/import/preview": { ...UPLOAD, handler: "previewImport", parameters: IMPORT },
  "POST /api/import": { ...UPLOAD, handler: "import", parameters: [...IMPORT, "seen"] },
  "GET /api/undo": { handler: previewUndo, lane: "large", parameters: UNDO },
  "POST /api/undo": { handler: undo, lane: "large", parameters: [...UNDO, "seen"] },
  "GET /api/search": {
    handler: searchKeys,
    parameters: ["prefix", "q", "in", "except", "after", "limit", "rev"],
  },
  "GET /api/readable": { handler: readableKeys, parameters: [] },
  "GET /api/point": { handler: readPoint, parameters: ["text", "zone"] },
  "GET /api/auth": { handler: showAuth, parameters: [] },
  "POST /api/auth": { handler: changeAuth, parameters: [] },
  "GET /api/users": { handler: listUsers, parameters: ["q", "skip"] },
  "GET /api/user": { handler: showUser, parameters: ["name", "skip"] },
  "GET /api/check": { handler: checkKeys, parameters: ["user", "key", "prefix"] },
  "GET /api/roles": { handler: listRoles, parameters: ["q", "skip"] },
  "GET /api/role": { handler: showRole, parameters: ["name", "skip"] },
  "GET /api/holders": { handler: listHolders, parameters: ["role", "skip"] },
  "GET /api/services": { handler: listServices, parameters: ["q", "offset"] },
  "GET /api/service": { handler: showService, parameters: ["name", "q", "health", "offset"] },
  "POST /api/service/drain": { handler: drainInstance, parameters: [] },
  "POST /api/service/undrain": { handler: undrainInstance, parameters: [] },
  "GET /api/leases": { handler: listLeases, parameters: ["offset"] },
  "GET /api/lease": { handler: showLease, parameters: ["id", "offset"] },
  "POST /api/lease/revoke": { handler: revokeLease, parameters: [] },
  "GET /api/locks": { handler: listLocks, parameters: ["prefix", "from"] },
  "GET /api/lock": { handler: showLock, parameters: ["name", "layout"] },
};
