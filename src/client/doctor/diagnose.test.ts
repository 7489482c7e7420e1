import assert from "node:assert/strict";
import { test } from "node:test";
import { api, decodeMessage, encodeMessage, type Init } from "../../wire/proto/index.ts";
import { diagnose } from "./diagnose.ts";
import type { CertificateFacts, Examination, ExaminedMember } from "./examine.ts";
import { type Metrics, parseMetrics } from "./metrics.ts";
import type { Finding } from "./rules/finding.ts";
import { parseSituation, type Situation } from "./situation.ts";
import type { EndpointError } from "../core/index.ts";

const DAY = 86_400_000;
const NOW = Date.UTC(2030, 0, 1);
const QUOTA = 1e9;
const STALLED = "etcdserver: disk is stalled";

interface Changes {
  readonly status?: Init<api.StatusResponse>;
  readonly metrics?: Partial<Metrics>;
}

const syncs = (fast: number, slow: number, stalled: number): Pick<Metrics, "logSyncs"> => ({
  logSyncs: { bounds: [0.016, 0.128], counts: [fast, fast + slow], total: fast + slow + stalled },
});

const fullOfHistory = (share: number, compactsOnLowSpace: boolean): ExaminedMember[] => [
  member(1, {
    status: { dbSize: 0.98 * QUOTA, dbSizeInUse: 0.95 * QUOTA },
    metrics: { historyBytes: share * QUOTA, compactsOnLowSpace },
  }),
];

/** A healthy member of a fresh cluster, whose leader is m1. */
function member(id: number, { status, metrics }: Changes = {}): ExaminedMember {
  const usual = { header: { revision: 1 }, leader: 1n, version: "3.7.3", dbSizeQuota: QUOTA };
  return {
    ...target(id),
    isLearner: status?.isLearner ?? false,
    status: decodeMessage(
      api.StatusResponse,
      encodeMessage(api.StatusResponse, { ...usual, ...status }),
    ),
    metrics: {
      ...parseMetrics(`etcd_server_id{server_id="${id}"} 1`),
      startedAtMs: NOW - 1000,
      ...metrics,
    },
  };
}

function target(id: number): ExaminedMember {
  const place = { endpoint: `m${id}:1`, peerUrls: [`http://m${id}:2`] };
  return { id: BigInt(id), name: `m${id}`, ...place, isLearner: false, certificates: [] };
}

const silent = (id: number, kind: EndpointError["kind"]): ExaminedMember => ({
  ...target(id),
  error: { kind, reason: "why" },
});

const of = (members: ExaminedMember[], rest: Partial<Examination> = {}) =>
  diagnose({ nowMs: NOW, members, failedEndpoints: [], ownCertificates: [], ...rest });

const brief = (members: ExaminedMember[]): string =>
  of(members)
    .findings.map(({ level, check }) => `${level} ${check}`)
    .join(", ");

const store = (revision: number, metrics: Partial<Metrics>, dbSizeInUse = 0): ExaminedMember[] => [
  member(1, { status: { header: { revision }, dbSizeInUse }, metrics }),
];

const [m1, m2, m3] = [member(1), member(2), member(3)];
const lost = (id: number): ExaminedMember => member(id, { status: { leader: 0n } });
const sees = (one: ExaminedMember, ...ids: number[]): ExaminedMember => ({
  ...one,
  peers: ids.map(BigInt),
});
const away = (...ids: number[]): ExaminedMember[] => ids.map((id) => silent(id, "down"));
const ahead = member(1, { status: { raftIndex: 5010, raftAppliedIndex: 5010 } });
const at = (id: number, index: number) => member(id, { status: { raftAppliedIndex: index } });
const weekOld = { startedAtMs: NOW - 7 * DAY };

function situation(name: string, state: Situation["state"], reason = "", text = "t"): Situation {
  return { name, state, waiting: reason ? { reason, text, advice: "Do." } : undefined };
}

/** A member with a members file, which waits if there is a `reason`. */
const listed = (one: ExaminedMember, reason?: string, text?: string): ExaminedMember => ({
  ...one,
  situation: situation(one.name, "member", reason, text),
});

const standby = (id: number, state: "empty" | "removed", reason: string): ExaminedMember => ({
  ...silent(id, "standby"),
  situation: situation(`m${id}`, state, reason),
});

// biome-ignore format: a table
const CASES: readonly (readonly [story: string, members: ExaminedMember[], findings: string])[] = [
  ["a fresh member", [m1], ""],
  ["three fresh members", [m1, m2, m3], ""],
  ["two voters", [m1, m2], "warning voters"],
  ["a learner is no voter", [m1, member(2, { status: { isLearner: true } })], "note learner"],
  ["a dead learner", [sees(m1), { ...silent(2, "down"), isLearner: true }], "warning learner"],
  ["one of three does not answer", [m1, m2, silent(3, "down")], "warning member"],
  ["one never started", [m1, m2, silent(3, "unstarted")], "warning member"],
  ["another server in the place of one", [sees(m1, 2), m2, silent(3, "stranger")], "warning member"],
  ["a load balancer, and no metrics", [{ ...target(1), status: m1.status! }, silent(2, "stranger"),
    silent(3, "stranger")], ""],
  ["a leader without a majority", [sees(m1), ...away(2, 3)], "critical member, critical member"],
  ["no majority", [sees(lost(1)), silent(2, "down"), silent(3, "down")],
    "critical leader, critical member, critical member"],
  ["a tunnel to a member that tells nothing of the others", [m2, ...away(1, 3)], ""],
  ["a tunnel to a member without a leader", [lost(2), ...away(1, 3)], "critical leader"],
  ["a tunnel to a member that lacks one peer", [sees(m2, 1), ...away(1, 3)], "warning member"],
  ["the members are known, and none answers any more", away(1, 2),
    "critical endpoint, critical endpoint, warning voters"],
  ["none answers any more, and one may not be asked", [...away(1, 2), silent(3, "plain")],
    "critical endpoint, critical endpoint"],
  ["only a learner still names a leader that does not answer",
    [...away(1), lost(2), lost(3), member(4, { status: { isLearner: true } })],
    "critical leader, warning member, note learner"],
  ["only the leader does not answer here", [m2, m3, ...away(1)], ""],
  ["a follower that sees only the leader of five", [sees(m2, 1), ...away(1, 3, 4, 5)],
    "warning member, warning member, warning member"],
  ["a balancer lets one member tell its status, and another its peers",
    [m1, sees(silent(2, "stranger"), 1), silent(3, "stranger")], "warning member"],
  ["all origins are allowed", [{ ...m1, allowsAllOrigins: true }], "note cors"],
  ["all origins are allowed, but no strangers", [{ ...m1, allowsAllOrigins: true, demandsIdentity: true }], ""],
  ["old values within a long retention", store(1e6, { compactsAutomatically: true, ...weekOld }), ""],
  ["old values that give way when space is low", store(1e6, { compactsOnLowSpace: true }, QUOTA / 2), ""],
  ["a retention that fills the store", store(1e6, { compactsAutomatically: true }, QUOTA / 4), "warning compaction"],
  ["a sign-in without a leader", [silent(1, "leaderless")], "critical leader"],
  ["a stalled disk", [m1, m2, member(3, { status: { errors: [`${STALLED}: write /wal`] } })],
    "critical disk"],
  ["a stalled disk refuses the sign-in",
    [m1, m2, { ...target(3), error: { kind: "refused", reason: STALLED } }], "critical disk"],
  ["one is cut off", [m1, m2, lost(3)], "warning leader"],
  ["one refuses TLS", [m1, m2, silent(3, "tls")], "warning endpoint"],
  ["a lag of 5,000, and of 4,999", [ahead, at(2, 10), at(3, 11)], "warning lag"],
  ["79% of the quota", [member(1, { status: { dbSize: 0.79 * QUOTA } })], ""],
  ["80% of the quota", [member(1, { status: { dbSize: 0.8 * QUOTA } })], "warning quota"],
  ["95% of the quota of etcd 3.5",
    [member(1, { status: { dbSize: 95, dbSizeQuota: 0 }, metrics: { quotaBytes: 100 } })],
    "critical quota"],
  ["a file that recent history fills", fullOfHistory(0.6, true), ""],
  ["the same beside keys that take 85%", fullOfHistory(0.1, true), "critical quota"],
  ["the same where history does not make room", fullOfHistory(0.6, false), "critical quota"],
  ["no quota", [member(1, { status: { dbSize: QUOTA, dbSizeQuota: -1 } })], ""],
  ["a million keys, written once", store(1e6, { keys: 1e6, ...weekOld }, QUOTA / 2), ""],
  ["old values in the first hour", store(1e6, { keys: 10 }), "note compaction"],
  ["old values for a week", store(1e6, { keys: 10, ...weekOld }), "warning compaction"],
  ["a few large old values", store(300, { keys: 10 }, QUOTA / 4), "warning compaction"],
  ["compacted an hour ago",
    store(1e6, { compactedRevision: 5, compactedAtMs: NOW - DAY / 24, ...weekOld }), ""],
  ["compacted before a restart", store(1e6, { compactedRevision: 5 }), ""],
  ["compaction has stopped",
    store(1e6, { compactedRevision: 5, compactedAtMs: NOW - 3 * DAY, ...weekOld }),
    "warning compaction"],
  ["slow syncs at the start", [member(1, { metrics: syncs(0, 20, 9) })], ""],
  ["rare stalls", [member(1, { metrics: syncs(10_000, 0, 50) })], ""],
  ["frequent stalls", [member(1, { metrics: syncs(1000, 0, 50) })], "warning disk"],
  ["a disk that is always slow", [member(1, { metrics: syncs(10, 60, 0) })], "warning disk"],
  ["quord beside etcd", [m1, m2, member(3, { metrics: { quordVersion: "1" } })], "note versions"],
  ["3.6 beside 3.7", [m1, m2, member(3, { status: { version: "3.6.1" } })], "warning versions"],
  ["the members are what their file says", [m1, m2, m3].map((one) => listed(one)), ""],
  ["the file's learner catches up",
    [listed(m1, "catching-up"), listed(m2, "leader"), member(3, { status: { isLearner: true } })],
    "warning members-file, note learner"],
  ["a member serves, but is not ready", [m1, m2, listed(m3, "not-ready")], "warning members-file"],
  ["one of three has lost its disk", [sees(m1, 2), m2, standby(3, "empty", "leader")],
    "warning member, note members-file"],
  ["two of three have lost their disks",
    [listed(sees(lost(1)), "no-quorum"), ...[2, 3].map((id) => standby(id, "empty", "no-quorum"))],
    "critical members-file, critical leader, critical member, critical member"],
  ["only one is without a quorum", [m1, m2, listed(lost(3), "no-quorum")],
    "warning members-file, warning leader"],
  ["the leader has no members file", [m1, listed(m2, "silent-leader"), m3], "warning members-file"],
  ["two clusters", [listed(m1, "two-clusters")], "critical members-file"],
  ["a reason of a newer server", [listed(m1, "constructor")], "warning members-file"],
];

test("each state of a cluster gives its findings, and no others", () => {
  for (const [story, members, findings] of CASES) assert.equal(brief(members), findings, story);
});

test("a member that the others reach is not down, but unchecked", () => {
  const diagnosis = of([sees(m1, 3), m2, silent(3, "down")]);
  assert.deepEqual([diagnosis.verdict, diagnosis.findings], ["healthy", []]);
  assert.match(diagnosis.unchecked[0]!.cause, /says that it runs, but this machine does not reach/);
});

test("a member is called down, and its replacement is mentioned, only on the leader's word", () => {
  const said = (...others: ExaminedMember[]) => {
    const { title, next } = of([...others, ...away(3)]).findings.at(-1)!;
    return [title, next.includes("member replace")];
  };
  assert.deepEqual(said(sees(m1, 2), ...away(2)), ["m3 is down", true]);
  assert.deepEqual(said(sees(m2, 1), ...away(1)), ["m3 is down, or cut off from m2", false]);
  assert.deepEqual(said(sees(m1), ...away(2)), ["m3 is down, or cut off from m1", false]);
  assert.deepEqual(said(m1, m2), ["m3 cannot be reached from here", false]);
});

test("a person is not told to change the members where the leader follows a file", () => {
  const stalled = member(2, { status: { errors: [STALLED] } });
  const learners = [
    member(5, { status: { isLearner: true } }),
    { ...silent(6, "down"), isLearner: true },
  ];
  const others = [
    stalled,
    ...away(3),
    silent(4, "unstarted"),
    ...[7, 8, 9, 10].map((id) => member(id)),
    ...learners,
  ];
  const commands = (...members: ExaminedMember[]): number =>
    of(members).findings.filter(({ next }) => next.includes("quordctl member")).length;
  const leader = sees(m1, 2, 7, 8, 9, 10);
  assert.equal(commands(leader, ...others), 6);
  assert.equal(commands(listed(leader), ...others), 0);
  assert.equal(commands(leader, listed(stalled), ...others.slice(1)), 6);
});

test("a wait is said once, with each different view of it", () => {
  const { findings } = of(
    [m1, m2, m3].map((one) => listed(one, "bad-file", one === m2 ? "y" : "x")),
  );
  assert.deepEqual(
    findings.map(({ title, detail, next }) => [title, detail, next]),
    [["m1, m2 and m3 wait for a valid members file", "m1 and m3 say: x. m2 says: y.", "Do."]],
  );
});

test("a removed member is a note, but says nothing of the cluster's health", () => {
  const failedEndpoints = [standby(4, "removed", "not-listed")] as Examination["failedEndpoints"];
  const [beside, alone] = [of([m1], { failedEndpoints }), of([], { failedEndpoints })];
  assert.deepEqual(
    [beside.verdict, beside.findings.map(({ title }) => title), alone.verdict],
    ["healthy", ["m4 is removed and idle"], "unknown"],
  );
});

test("a page of another shape is no situation, and long texts are cut", () => {
  const page = (text: unknown): string =>
    JSON.stringify({ name: "m", state: "empty", waiting: { reason: "r", text, advice: "a" } });
  for (const bad of ["<html>", "null", '{"name":"m","state":"x"}', page(1), page("x".repeat(1e5))])
    assert.throws(() => parseSituation(bad));
  assert.equal(parseSituation(page("x".repeat(5000))).waiting!.text.length, 1501);
});

test("the cluster is said to have no leader only if the silent members are no majority", () => {
  const title = (...members: ExaminedMember[]) => of(members).findings[0]!.title;
  assert.equal(title(lost(1), lost(2), ...away(3)), "The cluster has no leader");
  assert.equal(title(lost(1), ...away(2, 3)), "No leader is known to m1");
});

test("a learner that still names its last leader does not hide the loss of the majority", () => {
  const learner = member(4, { status: { isLearner: true } });
  assert.equal(
    brief([sees(lost(2), 4), ...away(1, 3), sees(learner, 2)]),
    "critical leader, critical member, critical member, note learner",
  );
  assert.equal(of([...away(1, 2, 3), sees(learner)]).verdict, "critical");
});

test("an alarm that all members tell is one finding, with the member that has raised it", () => {
  const status = { errors: ["memberID:2 alarm:NOSPACE "] };
  const { findings } = of([1, 2, 3].map((id) => member(id, { status })));
  assert.equal(findings.length, 1);
  assert.match(findings[0]!.detail, /NOSPACE is raised for m2\./);
});

test("a full store gets the steps that it still needs, and what a defragmentation would free", () => {
  const steps = (file: number, inUse: number, ...errors: string[]): string[] => {
    const status = { dbSize: file * QUOTA, dbSizeInUse: inUse * QUOTA, errors };
    const [{ detail, next }] = of([member(1, { status })]).findings as [Finding];
    const commands = next.match(/(?<=`quordctl )(compaction|defrag|alarm)/g)!;
    assert.doesNotMatch(next, /by itself/);
    return [/free about (.*?) of/.exec(detail)![1]!, ...commands];
  };
  assert.deepEqual(steps(0.9, 0.1), ["800 MB", "defrag"]);
  assert.deepEqual(steps(0.9, 0.85), ["50 MB", "compaction", "defrag"]);
  assert.deepEqual(steps(1, 1, "alarm:NOSPACE"), ["0 B", "compaction", "defrag", "alarm"]);
  assert.deepEqual(steps(1, 0.6, "alarm:NOSPACE"), ["400 MB", "defrag", "alarm"]);
  assert.deepEqual(steps(2, 1, "alarm:NOSPACE"), ["1.0 GB", "compaction", "defrag", "alarm"]);
  assert.deepEqual(steps(0.6, 0.6, "alarm:NOSPACE").slice(0, 2), ["0 B", "alarm"]);
});

test("only a member of etcd is said to block while it defragments", () => {
  const next = (quordVersion?: string): string =>
    of([member(1, { status: { dbSize: QUOTA }, metrics: { quordVersion } })]).findings[0]!.next;
  assert.match(next(), /etcd answers nobody/);
  assert.doesNotMatch(next("1.0.0"), /etcd/);
});

function certificate(name: string, daysLeft: number, daysOfLife = 365): CertificateFacts {
  const notAfterMs = NOW + daysLeft * DAY;
  return { id: name, name, notAfterMs, notBeforeMs: notAfterMs - daysOfLife * DAY };
}

test("a certificate is due 30 days before its end, and a short-lived one in its last quarter", () => {
  const verdict = (left: number, life?: number) =>
    of([m1], { ownCertificates: [certificate("c", left, life)] }).verdict;
  assert.deepEqual(
    [verdict(31), verdict(29), verdict(6), verdict(-1), verdict(0.3, 1), verdict(0.2, 1)],
    ["healthy", "warning", "critical", "critical", "healthy", "warning"],
  );
});

test("a certificate that members share is named once, and so is its authority", () => {
  const certificates = [certificate("leaf", 20), certificate("ca", 3)];
  const { findings } = of([1, 2, 3].map((id) => Object.assign(member(id), { certificates })));
  assert.deepEqual(
    findings.map(({ title }) => title),
    [
      "The certificate of the authority ca expires in 3 days",
      "The certificate of m1, m2 and m3 expires in 20 days",
    ],
  );
});

test("the series of a histogram add up, and a longer name is another metric", () => {
  const name = "etcd_server_request_duration_seconds_bucket";
  const { requests, reads } = parseMetrics(
    [
      'etcd_server_id{server_id="a"} 1',
      "etcd_mvcc_range_total 1.5e+06",
      "etcd_mvcc_range_total_other 7",
      ...["Put", "Range"].flatMap((type) => [
        `${name}{type="${type}",le="0.001"} 2`,
        `${name}{type="${type}",le="+Inf"} 3`,
      ]),
    ].join("\n"),
  );
  assert.deepEqual([reads, requests], [1_500_000, { bounds: [0.001], counts: [4], total: 6 }]);
  assert.throws(() => parseMetrics("<html>"), /not the page of a member/);
});

/** A member that enforces these policies, whose names are p0, p1 and so on. */
function enforcing(
  ...rows: [fields: object, status?: Partial<api.PolicyStatus>][]
): ExaminedMember {
  const unused = { modRevision: 2, problems: [], isCounted: true, keys: 0, storedBytes: 0 };
  const policies = rows.map(([fields, status], index) => {
    const policy = JSON.stringify({ version: 1, prefix: "a/", ...fields });
    return Object.assign({ name: `p${index}`, policy, violations: 0 }, unused, status);
  });
  return { ...m1, enforcement: { kind: "enforces", policies } };
}

const ignoring = (one: ExaminedMember, stored = 0): ExaminedMember => ({
  ...one,
  enforcement: { kind: "ignores", stored },
});

// biome-ignore format: a table
const POLICY_CASES: typeof CASES = [
  ["a mixed cluster without policies", [enforcing(), ignoring(m2), m3], ""],
  ["a mixed cluster with a policy", [enforcing([{}]), ignoring(m2), m3], "warning policy-member"],
  ["only etcd, with a policy", [ignoring(m1, 1)], "warning policy-member"],
  ["audit lines dropped just now", [m1, member(2, { metrics: { droppedAuditLines: 1, auditDroppedAtMs: NOW } }), m3], "warning audit"],
  ["requests refused for lack of memory", [m1, member(2, { metrics: { shedRequests: 3 } }), m3], "note memory"],
  ["audit lines dropped yesterday", store(1, { droppedAuditLines: 9, auditDroppedAtMs: NOW - DAY }), "note audit"],
  ["audit lines dropped at an unknown time", store(1, { droppedAuditLines: 9 }), "warning audit"],
  ["an unreadable policy", [enforcing([{}, { policy: "", problems: ["why"] }])], "warning policy-problem"],
  ["room below a limit", [enforcing([{ maxKeys: 10 }, { keys: 7 }])], ""],
  ["a near limit", [enforcing([{ maxBytes: 10 }, { storedBytes: 8 }])], "warning policy-limit"],
  ["a limit that only warns", [enforcing([{ maxKeys: 1, mode: "warn" }, { keys: 7 }])], "note policy-limit"],
  ["a closed prefix", [enforcing([{ maxKeys: 0 }, { keys: 3 }])], ""],
  ["a limit too near the quota", [enforcing([{ maxBytes: 7e8 }])], "warning policy-quota"],
  ["a sum too near the quota", [enforcing([{ maxBytes: 4e8 }], [{ prefix: "b/", maxBytes: 4e8 }])], "note policy-quota"],
  ["a limit within another", [enforcing([{ maxBytes: 7e8 }], [{ prefix: "", maxBytes: 5e8 }])], ""],
];

test("policies have findings only where they fail or are about to", () => {
  for (const [story, members, findings] of POLICY_CASES)
    assert.equal(brief(members), findings, story);
});

test("a filling store names its largest prefix once, or says why it cannot", () => {
  const full = [member(1, { status: { dbSize: QUOTA, errors: ["memberID:1 alarm:NOSPACE"] } })];
  const row = { prefix: Buffer.from("a\n/"), keys: 1, currentBytes: 1024, storedBytes: 3072 };
  const [alarm, quota] = of(full, { largest: { row, totalBytes: 4096 } }).findings;
  assert.match(alarm!.detail, /prefix is "a\\n\/", with 75% of the stored bytes: 3 KiB in 1 key/);
  assert.doesNotMatch(quota!.detail, /prefix/);
  assert.deepEqual(of(full, { largest: { reason: "why" } }).unchecked, [
    { what: "The largest prefix", cause: "why" },
  ]);
});

test("members that differ without a majority are critical, and too few answers are only listed", () => {
  const after = (result: string): ExaminedMember[] => {
    const page = `etcd_server_id{server_id="1"} 1\nquord_state_comparison{result="${result}"} 1`;
    return [member(1, { metrics: { comparison: parseMetrics(page).comparison } }), m2, m3];
  };
  const { backup: _backup, ...agreed } = of(after("agreed"));
  assert.deepEqual(agreed, { verdict: "healthy", findings: [], unchecked: [] });
  assert.equal(brief(after("disputed")), "critical comparison");
  const { verdict, unchecked } = of(after("unanswered"));
  assert.deepEqual([verdict, unchecked.map(({ what }) => what)], ["healthy", ["The data of m1"]]);
});

const readBy = (id: number, continuous: number, snapshot: number, startedAtMs = NOW - 7 * DAY) =>
  member(id, {
    metrics: {
      quordVersion: "0.5.0",
      startedAtMs,
      backupReads: [
        { kind: "continuous", atMs: continuous },
        { kind: "snapshot", atMs: snapshot },
      ],
    },
  });

test("the latest read of any member is the last backup", () => {
  assert.deepEqual(of([readBy(1, 0, NOW - DAY), readBy(2, NOW, NOW - 2 * DAY)]).backup, {
    state: "read",
    last: { time: "2030-01-01T00:00:00.000Z", kind: "continuous", member: "m2" },
    text: "A continuous backup last read from m2 less than a minute ago (2030-01-01 00:00 UTC).",
  });
});

test("the report on backups says what the members may have missed", () => {
  // biome-ignore format: a table
  const cases: [members: ExaminedMember[], state: string, text: RegExp][] = [
    [[readBy(1, 0, 0)], "none", /^No backup .* since its start, and m1 started 7 days ago\.$/],
    [[readBy(1, 0, NOW - 3 * DAY), readBy(2, 0, 0, NOW - DAY)], "read",
      /3 days ago.* m2 started 24 hours/],
    [[readBy(1, 0, 0), ...away(2)], "none", /Reads from m2 could not be checked/],
    [[member(1, { metrics: { snapshotsSent: 2 } })], "read",
      /^m1 has sent 2 snapshots .* not record when/],
    [away(1), "unknown", /^No member has said/],
  ];
  for (const [members, state, text] of cases) {
    assert.equal(of(members).backup.state, state);
    assert.match(of(members).backup.text, text);
  }
});

test("the certificates between members are unchecked only if a member does not report them", () => {
  const withDaysLeft = (...days: number[]): string[] => {
    const certificateFiles = days.map((left) =>
      Object.assign(certificate("", left), { path: "p.crt" }),
    );
    const one = { ...member(1, { metrics: { certificateFiles } }), peerUrls: ["https://m1:2"] };
    const { verdict, findings, unchecked } = of([one]);
    assert.equal(verdict, "healthy");
    return [...findings.map(({ title }) => title), ...unchecked.map(({ what }) => what)];
  };
  assert.deepEqual(withDaysLeft(), ["The certificates between members"]);
  assert.deepEqual(withDaysLeft(300), []);
  assert.deepEqual(withDaysLeft(3), ["The certificate in p.crt of m1 expires in 3 days"]);
});

test("a replica is shown with its lag, and nobody is told to promote it", () => {
  const replica = (one: ExaminedMember, lagMs?: number, lagEntries?: number): ExaminedMember => ({
    ...one,
    isLearner: true,
    replica: { lagMs, lagEntries },
  });
  const [down, leader] = [silent(2, "down"), sees(listed(m1))];
  const cases: [ExaminedMember[], RegExp][] = [
    [[m1, replica(m2, 100, 0)], /^note m2 is a replica .* 0 writes and 0\.1 s/],
    [[m1, replica(m2, 31_000, 0)], /^warning The replica m2 is behind/],
    [[ahead, replica(at(2, 10), 100, 0)], /^warning .* 5,000 writes/],
    [[leader, replica(down, 600_000, 7)], /^warning .* is down .* 7 writes and 10 minutes/],
    [[leader, replica(down, 5000)], /for at least 5\.0 s/],
    [[silent(1, "down"), replica(sees(lost(2)))], /^warning .* `quordutl takeover`/],
    [[m1, replica(lost(2), 2000, 0)], /^warning The replica m2 is behind/],
  ];
  for (const [members, expected] of cases) {
    const { findings } = of(members);
    const { level, title, detail, next } = findings.find(({ check }) => check === "replica")!;
    assert.match(`${level} ${title} ${detail} ${next}`, expected);
    assert.doesNotMatch(JSON.stringify(findings), /promot|learner/);
  }
});

test("a backup has stopped if it has left a member, and can be at no other", () => {
  const backed = (id: number, continuousBackups: number): ExaminedMember =>
    member(id, { metrics: { continuousBackups } });
  assert.equal(brief([backed(1, 0), m2, m3]), "warning backup");
  assert.equal(brief([backed(1, 0), m2, silent(3, "down")]), "warning member, warning backup");
  assert.equal(brief([backed(1, 0), backed(2, 1), m3]), "");
  assert.equal(brief([backed(1, 0), readBy(2, NOW, 0), m3]), "note versions");
  assert.equal(brief([sees(backed(1, 0), 2, 3), m2, silent(3, "down")]), "");
});

test("a cluster with bumped revisions gets a note until a backup reads", () => {
  assert.equal(brief(store(2e9, { compactedRevision: 2e9 })), "note backup");
  assert.equal(brief(store(2e9, { compactedRevision: 2e9, snapshotsSent: 1 })), "");
});

test("without a quorum, the only way out that doctor names is a takeover", () => {
  const advice = of([sees(lost(1)), ...away(2, 3)])
    .findings.map(({ next }) => next)
    .join();
  assert.match(advice, /quordutl takeover/);
  assert.doesNotMatch(advice, /restore/);
});

test("a certificate that has expired, or is not valid yet, is critical wherever it is", () => {
  const valid = certificate("valid", 100);
  for (const [invalid, title] of [
    [certificate("old", -0.001), /has expired$/],
    [certificate("new", 100, 99), /is not valid yet$/],
  ] as const) {
    const withFile = member(1, { metrics: { certificateFiles: [{ ...invalid, path: "p.crt" }] } });
    for (const { verdict, findings } of [
      of([withFile]),
      of([{ ...withFile, certificates: [valid] }]),
      of([{ ...withFile, certificates: [invalid] }]),
      of([{ ...m1, certificates: [valid, invalid] }]),
      of([m1], { ownCertificates: [invalid] }),
    ]) {
      assert.deepEqual([verdict, findings.length], ["critical", 1]);
      assert.match(findings[0]!.title, title);
    }
  }
});

test("an endpoint of another cluster is not called silent, nor a reason for a takeover", () => {
  const given = (id: number) => ({ endpoint: `m${id}:1`, clusterId: BigInt(id), revision: 1 });
  const failedEndpoints = [{ endpoint: "m9:1", error: { kind: "stranger", reason: "" } as const }];
  const rest = { failedEndpoints, givenEndpoints: [given(1), given(9)] };
  assert.deepEqual(
    of([m1], rest).findings.map(({ check }) => check),
    ["clusters"],
  );
  assert.doesNotMatch(JSON.stringify(of([sees(m1, 2), m2, silent(3, "stranger")])), /not answer/);
  assert.doesNotMatch(JSON.stringify(of([lost(1), ...away(2, 3)], rest)), /quordutl takeover/);
});

/** A member with as many findings of its own as can come together. */
function troubled(id: number, leader: bigint, ...errors: string[]): ExaminedMember {
  const sizes = { dbSize: QUOTA, dbSizeInUse: QUOTA, header: { revision: 1e6 } };
  const alarms = ["memberID:1 alarm:NOSPACE", "memberID:1 alarm:CORRUPT"];
  const one = member(id, {
    status: { ...sizes, leader, errors: [...alarms, ...errors], version: `3.${id}.0` },
    metrics: { ...weekOld, shedRequests: 1, comparison: "disputed", continuousBackups: 0 },
  });
  return { ...one, enforcement: enforcing([{ maxBytes: 9e8 }, { storedBytes: 9e8 }]).enforcement };
}

const VOTER_STATES: Record<string, (id: number) => ExaminedMember> = {
  well: (id) => troubled(id, 1n),
  leaderless: (id) => troubled(id, 0n),
  stalled: (id) => troubled(id, 1n, STALLED),
  down: (id) => silent(id, "down"),
  unstarted: (id) => silent(id, "unstarted"),
};

function* combinations(count: number): Generator<string[]> {
  if (count === 0) return yield [];
  for (const rest of combinations(count - 1))
    for (const state of Object.keys(VOTER_STATES)) yield [...rest, state];
}

test("in all states of four voters, the findings agree on whether there is a quorum", () => {
  const needsQuorum =
    /quordctl (member|compaction|alarm|move-leader|policy|del)|delete (the )?keys/i;
  const learner = member(5, { status: { isLearner: true } });
  const replica = { ...member(6), isLearner: true, replica: { lagMs: 0, lagEntries: 0 } };
  for (const states of combinations(4)) {
    // The leader is the first voter, and only if it answers can the others follow it.
    const isLed = states[0] === "well" || states[0] === "stalled";
    if (!isLed && states.some((state) => state === "well" || state === "stalled")) continue;
    const voters = states.map((state, at) => VOTER_STATES[state]!(at + 1));
    const running = voters.filter(({ status }) => status).map(({ id }) => Number(id));
    const members = [...voters, learner, replica].map((one) =>
      one.status ? sees(one, ...running, 5, 6) : one,
    );
    const { findings } = of(members);
    const all = findings.map(({ title, detail, next }) => `${title}. ${detail} ${next}`).join("\n");
    const story = `${states}:\n${all}`;
    if (states.filter((state) => state === "well").length >= 3) {
      assert.match(all, needsQuorum, story);
      assert.doesNotMatch(all, /not a majority|has no leader|Bring the quorum/, story);
    } else {
      assert.doesNotMatch(all, needsQuorum, story);
      assert.doesNotMatch(all, /more failure|Nothing needs to be done|Other members have a/, story);
    }
  }
});
