/**
 * Follows the members file: reads it, asks the peers, and carries out the steps that
 * `state/member-list` decides. `standby.ts` runs while the process is not a member, and
 * `reconciler.ts` while it is one. `serve/listed.ts` joins both to the ports and the server.
 */
export { ClaimFile } from "./claim-file.ts";
export { ListFile, readList } from "./list-file.ts";
export { askPeer, Observer, type Situation } from "./observer.ts";
export { withLine } from "./own-urls.ts";
export { Reconciler } from "./reconciler.ts";
export { awaitCluster, awaitRelisting } from "./standby.ts";
