const ORDINARY = "sim --seeds 10";
const CHURN = "sim --churn --features= --seconds 10 --seeds 18";
const LEASES = "sim --kinds refuse --seconds 20 --seeds 6";
const SUSPENSIONS = "sim --kinds suspend,wallJump --seconds 20 --seeds 4";
const COPIES = "sim --copies --seeds 30";

/**
 * Released faults of consensus and leases, by the names of their planted bugs. Each has the
 * part of CI that must find it: a line of `tools/suites/samples.ts`, or a file of `npm test`.
 */
export const FOUND_IN_CI: Readonly<Record<string, string>> = {
  "suspension-unnoticed": SUSPENSIONS,
  "suspension-hidden-by-jump": SUSPENSIONS,
  "late-answer-trusted": LEASES,
  "ids-from-wall-clock": "src/consensus/member/reads/restart.test.ts",
  "past-vote-ignored": "src/consensus/member/leader/mixed-pre-vote.test.ts",
  "backoff-beside-plain-votes": "src/consensus/member/leader/mixed-pre-vote.test.ts",
  "commit-index-two-changes-behind": CHURN,
  "change-over-snapshot": CHURN,
  "proposal-posted-twice": "src/consensus/peer/transport.test.ts",
  "renewal-before-checkpoint": "src/consensus/member/leases/schedule.test.ts",
  "checkpoint-not-cleared": "src/consensus/member/leases/schedule.test.ts",
  "renewal-by-unheard": LEASES,
  "campaign-before-sync": ORDINARY,
  "lone-voter-answers-early": CHURN,
  "early-read-index-trusted": "src/consensus/member/replicas/serving.test.ts",
  "expired-reported-gone": "src/consensus/member/leases/uncommitted.test.ts",
  "distant-votes-split": "src/consensus/member/leader/pre-vote-order.test.ts",
  "snapshot-commits-ahead": "src/storage/disk/wal-install.test.ts",
  "snapshot-of-later-term": "src/consensus/member/storage/sent-snapshots.test.ts",
  "removal-commit-unwritten": "src/storage/disk/wal-changes.test.ts",
  "silent-voter-trusted": "src/consensus/member/membership/learner-limit.test.ts",
  "close-change-ignored": "src/consensus/member/writes/long-entries.test.ts",
  "copied-id-kept": "src/server/members-file/standby.test.ts",
  "forced-own-removal": "src/server/data-dir/force-new-cluster.test.ts",
  "foreign-removal-believed": "src/consensus/peer/transport.test.ts",
  "refused-host-removed": "src/consensus/peer/server.test.ts",
  "voter-deposes-winner": "src/consensus/member/leader/elections.test.ts",
  "leader-removes-itself": "src/consensus/member/membership/last-voter.test.ts",
  "history-unchecked": COPIES,
  "ticks-skipped-under-leader": "src/consensus/member/leader/elections.test.ts",
  "campaign-overtakes-vote": "src/consensus/member/leader/elections.test.ts",
  "unfinished-snapshot-kept": "src/storage/disk/wal-install.test.ts",
};
