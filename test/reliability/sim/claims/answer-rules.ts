/**
 * Rules for answers to clients. An applied entry is committed, and a committed one is on the disks
 * of a quorum: the rows `apply` and `commit` check that. So these rules only tie an answer to an
 * entry or to a read.
 */
import { equalBytes } from "../../../../src/common/base/index.ts";
import { toEnd } from "../../../../src/common/base/testkit.ts";
import { type Change, readChange } from "../../../../src/state/cluster/index.ts";
import {
  api,
  decodeConfChange,
  decodeMessage,
  decodeTxnRequest,
  ENTRY_TYPE,
  type Entry,
  Reader,
  REQUEST,
  requestIn,
} from "../../../../src/wire/proto/index.ts";
import type { Leases } from "./leases.ts";
import { type Rule, rule } from "./rule.ts";

/** A message to a client. An error is none: `test/lib/history` judges what it may mean. */
export interface Answer {
  readonly request: Uint8Array;
  readonly response: Uint8Array;
  /** The simulated time at which the request arrived. */
  readonly askedAt: number;
  /** The entries that were first applied, by any member, after the request had arrived. */
  readonly entries: () => readonly Entry[];
  /** Whether a linearizable read has begun and ended at this member since then. */
  readonly hasRead: boolean;
  /** The revision that the applied entries give. */
  readonly revision: number;
  readonly leases: Leases;
}

export const revisionIsCommitted = rule<Answer>(
  "a header has only a revision of committed entries (thesis §3.5)",
  // This response has nothing but the header, which is the first field of the others too.
  ({ response, revision }) =>
    (decodeMessage(api.LeaseRevokeResponse, response).header?.revision ?? 0) <= revision,
);

const APPLIED = "a write is answered only when its entry is committed and applied (thesis §3.5)";

/** The server completes some requests, for example by a hash. Those match by their kind. */
export function applied(kind: keyof typeof REQUEST, by: "bytes" | "kind" = "kind"): Rule<Answer> {
  return rule(APPLIED, ({ request, entries }) =>
    entries().some(({ type, data }) => {
      const logged = type === ENTRY_TYPE.normal ? requestIn(data) : undefined;
      if (logged?.field !== REQUEST[kind]) return false;
      return by === "kind" || equalBytes(logged.body.rest(), request);
    }),
  );
}

export const grantIsApplied = rule<Answer>(APPLIED, ({ request, response, entries }) => {
  const { ID } = decodeMessage(api.LeaseGrantResponse, response);
  if (![0n, ID].includes(decodeMessage(api.LeaseGrantRequest, request).ID)) return false;
  return entries().some(({ type, data }) => {
    const logged = type === ENTRY_TYPE.normal ? requestIn(data) : undefined;
    if (logged?.field !== REQUEST.leaseGrant) return false;
    return decodeMessage(api.LeaseGrantRequest, logged.body.rest()).ID === ID;
  });
});

export function changed(kind: Change["kind"]): Rule<Answer> {
  return rule(APPLIED, ({ request, response, entries }) => {
    // The server chooses the id of a new member. The other requests have it as their first field.
    const id =
      kind === "add"
        ? decodeMessage(api.MemberAddResponse, response).member?.ID
        : decodeMessage(api.MemberRemoveRequest, request).ID;
    return entries()
      .filter(({ type }) => type === ENTRY_TYPE.confChange)
      .map(({ data }) => readChange(decodeConfChange(data)))
      .some((change) => change.kind === kind && change.id === id);
  });
}

export const isRead = rule<Answer>(
  "a read that is not serializable is answered only after a linearizable read (thesis §6.4)",
  ({ hasRead }) => hasRead,
);

export const rangeIsRead = when(
  (request) => !decodeMessage(api.RangeRequest, request).serializable,
  isRead,
);

export const listIsRead = when(
  (request) => decodeMessage(api.MemberListRequest, request).linearizable,
  isRead,
);

export const txnIsApplied = when((txn) => kindOf(txn) === "write", applied("txn", "bytes"));
export const txnIsRead = when((txn) => kindOf(txn) === "linearizable", isRead);

export const alarmIsApplied = when((request) => !listsAlarms(request), applied("alarm"));
export const alarmsAreRead = when(listsAlarms, isRead);

export const downgradeIsApplied = when(
  (request) => decodeMessage(api.DowngradeRequest, request).action === api.DOWNGRADE_ACTION.ENABLE,
  applied("downgradeInfoSet"),
);

const GONE = "a lease is reported as gone only when its revoke is committed (etcd: LeaseRenew)";

export const unrenewedIsGone = rule<Answer>(GONE, (answer) => {
  const { ID, TTL } = decodeMessage(api.LeaseKeepAliveResponse, answer.response);
  return TTL > 0 || mayBeGone(ID, answer);
});

export const expiredIsGone = rule<Answer>(GONE, (answer) => {
  const { ID, TTL } = decodeMessage(api.LeaseTimeToLiveResponse, answer.response);
  return TTL >= 0 || mayBeGone(ID, answer);
});

export const revokedIsGone = rule<Answer>(
  "a lease has no time left once its revoke is applied anywhere (etcd: leaseTimeToLive)",
  ({ response, leases, askedAt }) => {
    const { ID, TTL } = decodeMessage(api.LeaseTimeToLiveResponse, response);
    return TTL < 0 || (leases.get(ID)?.endedAt ?? -Infinity) >= askedAt;
  },
);

/** A grant may have been refused when it was applied, so only one with a promise counts. */
function mayBeGone(id: bigint, { leases, askedAt }: Answer): boolean {
  const lease = leases.get(id);
  return lease?.endedAt !== Infinity || lease.promisedUntil === 0 || lease.grantedAt >= askedAt;
}

function when(applies: (request: Uint8Array) => boolean, inner: Rule<Answer>): Rule<Answer> {
  return rule(inner.says, (answer) => !applies(answer.request) || inner.holds(answer));
}

function listsAlarms(request: Uint8Array): boolean {
  return decodeMessage(api.AlarmRequest, request).action === api.ALARM_ACTION.GET;
}

/** As in etcd, a nested transaction counts as a write. */
function kindOf(txn: Uint8Array): "write" | "linearizable" | "serializable" {
  const { success, failure } = toEnd(decodeTxnRequest(new Reader(txn)));
  const steps = [...success, ...failure];
  if (!steps.every((step) => step.kind === "range")) return "write";
  return steps.every(({ range }) => range.serializable) ? "serializable" : "linearizable";
}
