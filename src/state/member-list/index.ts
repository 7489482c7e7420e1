/**
 * The decisions by which a cluster follows its members file (docs/guides/members-file.md).
 *
 * Members only ask each other who they are (`report.ts`), and no call between them changes
 * anything. From the answers, a member without a cluster decides whether to found or join one
 * (`standby.ts`), and the leader decides the next change of the members (`reconcile.ts`). Whenever
 * a step would need a guess, they wait, and `waits.ts` has the words for that.
 */
export { type Line, lineOf, listText, type MemberList, parseList } from "./list.ts";
export { isMajority } from "./quorum.ts";
export {
  type ClusterState,
  isSettled,
  type MemberStep,
  reconcile,
  staleAlarm,
  urlsToAsk,
} from "./reconcile.ts";
export { decideDamaged, type RepairFacts, repairObstacle } from "./repair.ts";
export {
  type Answer,
  type Answers,
  type Presence,
  type Report,
  reportFromJson,
  reportToJson,
} from "./report.ts";
export {
  type Claim,
  decideEmpty,
  decideRemoved,
  type EmptyStep,
  type Survey,
  type Witness,
} from "./standby.ts";
export { type Wait, waits } from "./waits.ts";
