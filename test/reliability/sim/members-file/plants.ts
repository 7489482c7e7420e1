/** Safeguards of the members file, taken out of the sources as they are loaded. See `../planted/`. */
import { type Plant, plant } from "../planted/plant.ts";
import type { Fault } from "./faults.ts";

export interface MembersFilePlant extends Plant {
  /** The faults that expose the bug; undefined if each seed draws its own. */
  readonly faults: readonly Fault[] | undefined;
}

const REPORT = "state/member-list/report.ts";
const STANDBY = "state/member-list/standby.ts";
const RECONCILE = "state/member-list/reconcile.ts";
const QUORUM = "state/member-list/quorum.ts";
const CONFLICTS = "state/member-list/conflicts.ts";
const REMOVAL = "state/member-list/removal.ts";
const REPAIR = "state/member-list/repair.ts";
const READY = "state/member-list/ready.ts";
const RECONCILER = "server/members-file/reconciler.ts";

const under = (faults: MembersFilePlant["faults"], ...plants: Plant[]): MembersFilePlant[] =>
  plants.map(({ name, what, edits }) => ({ name, what, edits, faults }));

export const COMMIT_INDEX_PLANT: Plant = {
  name: "commit-index-two-changes-behind",
  what: "a member starts two changes of the members behind its log, and counts an outdated quorum",
  edits: [
    { file: "storage/wal/changes.ts", find: "entry.term > FOUNDING_TERM", replace: "false" },
    { file: "storage/disk/wal-files.ts", find: "this.#changeIndex <= commit", replace: "false" },
  ],
};

export const MEMBERS_FILE_PLANTS: readonly MembersFilePlant[] = [
  ...under(["resize", "crash", "crash-at-writes"], COMMIT_INDEX_PLANT),
  ...under(
    ["wipe", "partition", "crash-at-writes"],
    plant(
      "members-majority-founds",
      "a majority of empty processes founds a cluster",
      STANDBY,
      "  if (reports.length < voters.length) return",
      `  if (2 * reports.length > voters.length) {
        const empty = voters.filter((line) => answerOf(line, answers).state === "empty");
        voters.splice(0, Infinity, ...empty);
      } else return`,
    ),
    plant(
      "members-witness-ignored",
      "empty processes found a cluster although another one is expected",
      STANDBY,
      "if (expectedClusterId !== undefined)\n",
      "if (false)\n",
    ),
    plant(
      "members-existing-ignored",
      "empty processes found a cluster although their flag says that one exists",
      STANDBY,
      "return isExisting ?",
      "return false ?",
    ),
    plant(
      "members-promise-kept",
      "a process keeps a promise to a founder that is gone",
      STANDBY,
      'if (isOutdated(claim)) return { kind: "redraw" };',
      "if (isOutdated(claim)) return waitFor(waits.promises([]));",
    ),
    plant(
      "members-silence-is-loss",
      "a member that does not answer is removed",
      RECONCILE,
      'answer.state === "empty" && answer.id !== id &&',
      'answer.state !== "member" && answer.id !== id &&',
    ),
  ),
  ...under(
    ["twin", "stale-name", "slow"],
    plant(
      "members-promises-twice",
      "an id that has promised one set of founders promises another",
      STANDBY,
      'if (isOutdated(claim)) return { kind: "redraw" };',
      'if (isOutdated(claim)) return { kind: "promise", founders };',
    ),
    plant(
      "members-founds-alone",
      "a process founds without the promises of the others",
      STANDBY,
      "if (reports.every(hasPromised))",
      "if (hasPromised(claim))",
    ),
  ),
  ...under(
    ["twin", "crash", "stale-name"],
    plant(
      "members-twin-evicts",
      "an empty process removes a member of its name that is still connected",
      RECONCILE,
      "answer.id !== id && !cluster.isActive(id))",
      "answer.id !== id)",
    ),
  ),
  ...under(
    ["stale-name", "crash", "twin"],
    plant(
      "members-any-name-answers",
      "a process answers for the line whose stale name leads to it",
      REPORT,
      "if (answer.name !== name) return",
      "if (false) return",
    ),
  ),
  ...under(
    ["half-written"],
    plant(
      "members-one-file-removes",
      "the leader removes a member by a list that nobody else has",
      RECONCILE,
      "if (!staying.every(confirms) || !isMajority(voters, confirms))",
      "if (false)",
    ),
    plant(
      "members-half-is-majority",
      "one of two voters, or two of four, count as a majority",
      QUORUM,
      ".length > all.length",
      ".length >= all.length",
    ),
  ),
  ...under(
    ["resize", "partition", "crash"],
    plant(
      "members-lead-unconfirmed",
      "a leader changes the members without a read that proves its quorum",
      RECONCILER,
      "(await member.caughtUp())",
      "undefined",
    ),
  ),
  ...under(
    ["lose-log", "crash-at-writes"],
    plant(
      "members-used-id-kept",
      "a process that has lost its log keeps the id with which it has voted",
      "server/members-file/standby.ts",
      " || stored.isUsed",
      "",
    ),
    plant(
      "members-use-not-stored",
      "a member runs without noting in its claim that the id is used",
      "server/members-file/lifecycle.ts",
      "isUsed: true",
      "isUsed: false",
    ),
  ),
  ...under(
    ["resize", "crash"],
    plant(
      "members-running-leave-first",
      "a running voter is removed before a stopped one",
      RECONCILE,
      "leaving.find((one) => !confirms(one)) ?? leaving[0]!",
      "leaving[0]!",
    ),
    plant(
      "members-added-as-voter",
      "an empty process is added as a voter",
      RECONCILE,
      'isLearner: true, name: ""',
      'isLearner: false, name: ""',
    ),
    plant(
      "members-silent-promoted",
      "a learner is promoted that has failed, but still seems active",
      RECONCILE,
      " || !hasAnswered(slot)) return undefined;\n  //",
      ") return undefined;\n  //",
    ),
    plant(
      "members-unknown-is-removed",
      "a member leaves because a peer that lags does not know it yet",
      REMOVAL,
      "  if (!wasRefused &&",
      `  if (running.some(({ members }) => members.every(({ id }) => id !== own.id))) return "certain";
      if (!wasRefused &&`,
    ),
  ),
  ...under(
    ["replace-line"],
    plant(
      "members-removed-id-kept",
      "a process keeps an id that was removed before it could start",
      STANDBY,
      "removedIds.includes(id) || members.some(usesId)",
      "members.some(usesId)",
    ),
    plant(
      "members-hands-over-last",
      "an unlisted leader waits for a removed member, which waits for a listed leader",
      RECONCILE,
      "handOver(round) ??\n    firstOf(voting, (slot) => waitAt(slot, cluster)) ??",
      "firstOf(voting, (slot) => waitAt(slot, cluster)) ?? handOver(round) ??",
    ),
  ),
  ...under(["resize", "clone"], {
    name: "members-copy-joins",
    what: "two processes whose volumes are copies of one image join with one id",
    edits: [
      { file: "server/members-file/standby.ts", find: "owner === observer.name", replace: "true" },
      { file: STANDBY, find: " || !isOwn(member)", replace: "" },
    ],
  }),
  ...under(
    ["damage", "crash-at-writes"],
    plant(
      "members-no-repair",
      "a damaged member stays down",
      "server/members-file/repair.ts",
      "onDecision(obstacle === undefined);",
      "",
    ),
    plant(
      "members-aside-before-removal",
      "damaged data is put aside on a leader's word, before a quorum has removed its id",
      REPAIR,
      "isRemoved ? undefined",
      "true ? undefined",
    ),
    plant(
      "members-repair-loop",
      "a member repairs itself again and again",
      REPAIR,
      "if (recent !== undefined)",
      "if (false)",
    ),
    plant(
      "members-clock-allows-repair",
      "a clock that is set back allows a second repair",
      REPAIR,
      "Math.abs(foundAtMs - atMs)",
      "atMs <= foundAtMs && foundAtMs - atMs",
    ),
    plant(
      "members-repair-without-room",
      "a member repairs itself on a full disk",
      REPAIR,
      "freeBytes < neededBytes",
      "false",
    ),
    plant(
      "members-blocked-is-removed",
      "a damaged member is removed although it cannot join anew",
      RECONCILE,
      " && answer.wantsReplacement",
      "",
    ),
    plant(
      "members-alarm-stays",
      "the alarm of a replaced member stays",
      RECONCILER,
      "await this.#clearStaleAlarm();",
      "",
    ),
  ),
  ...under(
    ["damage-majority"],
    plant(
      "members-last-copy-aside",
      "damaged data is put aside although the others have no quorum",
      REPAIR,
      "return waits.lastCopy(list, answers)",
      "return undefined",
    ),
  ),
  ...under(
    ["force-flag"],
    plant(
      "members-forces-beside-quorum",
      "a forgotten flag forces a new cluster beside a quorum",
      CONFLICTS,
      "return isForced ?",
      "return false ?",
    ),
    plant(
      "members-forces-needlessly",
      "a member that completes a quorum forces a new cluster",
      CONFLICTS,
      "completesQuorum ?",
      "false ?",
    ),
    plant(
      "members-forced-is-believed",
      "a majority puts its data aside on the word of a forced member",
      REMOVAL,
      "if (own.removedIds.includes(own.id))",
      "if (true)",
    ),
    plant(
      "members-doubt-ends-at-once",
      "a member follows a forced one without waiting for those that boot later",
      RECONCILER,
      "since < DOUBT_MS",
      "since < 0",
    ),
    plant(
      "members-forced-serves-on",
      "a member that was forced among silent peers serves beside their quorum",
      CONFLICTS,
      "return isOldCluster &&",
      "return false &&",
    ),
    plant(
      "members-silence-ends-standby",
      "a member that stands by starts when its peers reboot",
      CONFLICTS,
      "choose(earlier.get(url), now)",
      "now",
    ),
  ),
  ...under(
    ["clone-machine"],
    plant(
      "members-live-id-starts",
      "a clone starts while its id is alive elsewhere",
      CONFLICTS,
      "if (twin !== undefined)",
      "if (false)",
    ),
    plant(
      "members-clone-takes-id",
      "a clone under another name takes the id of a stopped member",
      CONFLICTS,
      "return isOwnerListed &&",
      "return false &&",
    ),
    plant(
      "members-clone-stops-owner",
      "a clone that stands by keeps the original from starting",
      CONFLICTS,
      "fitOf(one) >= fitOf(own)",
      "true",
    ),
    plant(
      "members-own-answer-is-clone",
      "a member takes its own answer for that of a clone",
      CONFLICTS,
      " && other.processId !== own.processId",
      "",
    ),
  ),
  ...under(
    ["restore-one", "restore-each"],
    plant(
      "members-minority-starts",
      "a member starts although most listed ones are of another cluster",
      CONFLICTS,
      "answers, canServe)",
      "answers, () => false)",
    ),
    plant(
      "members-minority-serves-on",
      "a member that has started among silent peers serves beside their cluster",
      CONFLICTS,
      "answers, isRival)",
      "answers, () => false)",
    ),
    plant(
      "members-restores-serve-on",
      "equal restores that have started among silent peers all serve",
      CONFLICTS,
      "copyWhileRunning(own, answers) ??",
      "",
    ),
  ),
  ...under(
    undefined,
    plant(
      "members-old-overrules-new",
      "the members of a replaced cluster stop the one that has taken over",
      CONFLICTS,
      "!isReplaced(answerOf(line, answers))",
      "true",
    ),
    plant(
      "members-replaced-serves-on",
      "a cluster serves beside the voter that has replaced it",
      CONFLICTS,
      "return successor &&",
      "return undefined &&",
    ),
  ),
  ...under(
    ["roles", "drill"],
    plant(
      "members-drill-blocks-repair",
      "a replica that has taken over keeps the voters from a repair",
      REPORT,
      "ofVoters.length > 0 ?",
      "false ?",
    ),
  ),
  ...under(
    ["roll-tls", "change-all-urls"],
    plant(
      "members-no-routes",
      "a member dials only stored URLs",
      "state/member-list/routes.ts",
      "if (mayLeaveTls || !leavesTls)",
      "if (false)",
    ),
  ),
  ...under(
    ["swap-urls"],
    plant(
      "members-swap-blocks",
      "members that have swapped their URLs keep the old ones",
      RECONCILE,
      "!slots.some(needsItsUrl)",
      "true",
    ),
  ),
  ...under(
    ["roll-disks"],
    plant(
      "members-learner-is-ready",
      "a learner says that it is ready",
      READY,
      "id === own.id && !isLearner",
      "id === own.id",
    ),
  ),
  ...under(
    ["roll-tls"],
    plant(
      "members-ready-without-links",
      "a member is ready that has a link only with the leader",
      READY,
      "!own.linkedIds.includes(id)",
      "false",
    ),
  ),
  ...under(
    ["roles", "half-written", "crash", "roll-disks"],
    plant(
      "members-replica-promoted",
      "a replica is promoted by a file that ends before its role",
      RECONCILE,
      " || claimsReplica(slot))",
      ")",
    ),
    plant(
      "members-one-file-drops-replica",
      "a replica is removed by a list that only the leader has",
      RECONCILE,
      " && isConfirmed",
      "",
    ),
    plant(
      "members-replica-in-the-way",
      "a silent replica gives way to the repair of a voter",
      RECONCILE,
      "learners = voting.",
      "learners = [...voting, ...round.replicas].",
    ),
    plant(
      "members-replica-fills-limit",
      "a replica leaves no room for another learner",
      RECONCILE,
      "learner, learnersMax }",
      "learner }",
    ),
    plant(
      "members-follower-leads-on",
      "a follower keeps the lead",
      "consensus/member/health/verdict.ts",
      "!facts.wantsToFollow",
      "true",
    ),
  ),
  ...under(
    ["change-url"],
    plant(
      "members-url-kept",
      "the cluster keeps the old URL of a member",
      RECONCILE,
      "correctUrl(slot, cluster) ?? ",
      "",
    ),
  ),
];
