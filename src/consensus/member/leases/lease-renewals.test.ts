import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { LeaseRenewals, type LeaseRenewalsOptions } from "./lease-renewals.ts";

const LEASE = 7n;
const LEASED = { id: LEASE, remainingSeconds: 0 };
const FIXED_PARTS = {
  leaseExpiry: { hasCheckpoint: ({ remainingSeconds }: typeof LEASED) => remainingSeconds > 0 },
  leaseTime: { hasHeardQuorum: true },
};

/** A lease of 60 s with a member that leads, unless something is otherwise. */
function renewed(otherwise: {
  isFast?: boolean;
  isCertain?: boolean;
  isPrimary?: boolean;
  isExpired?: boolean;
  isUnknown?: boolean;
  remainingSeconds?: number;
}): number | undefined {
  const { isFast = true, isCertain = true, isPrimary = true } = otherwise;
  const { isExpired = false, isUnknown = false, remainingSeconds = 0 } = otherwise;
  const lease = { id: LEASE, remainingSeconds };
  const parts = {
    ...FIXED_PARTS,
    state: {
      lessor: {
        isPrimary,
        get: () => (isUnknown ? undefined : lease),
        isExpired: () => isExpired,
        renew: () => 60,
      },
    },
    leadership: { isCertain },
    time: { now: () => 0 },
    renewsFast: isFast,
  };
  return new LeaseRenewals(parts as unknown as LeaseRenewalsOptions).renewAtOnce(LEASE);
}

test("a leader without doubt renews a lease at once", () => {
  assert.equal(renewed({}), 60);
});

test("a leader that stood still asks first whether it still is one (etcd #13508)", () => {
  assert.equal(renewed({ isCertain: false }), undefined);
});

test("a renewal that asked a quorum says that this member leads, as of when it asked", async () => {
  const confirmed: number[] = [];
  const leadership = {
    isOwn: true,
    pauses: 3,
    confirmed: (pauses: number) => confirmed.push(pauses),
    reach: (attempt: (leader: bigint, ms: number) => Promise<unknown>) => attempt(1n, 1000),
  };
  const lessor = {
    isPrimary: true,
    get: () => LEASED,
    isExpired: () => false,
    renew: () => 60,
  };
  const parts = {
    ...FIXED_PARTS,
    state: { lessor },
    leadership,
    time: { now: () => 0 },
    caughtUp: async () => void (leadership.pauses = 4),
  };
  const renewals = new LeaseRenewals(parts as unknown as LeaseRenewalsOptions);
  assert.equal(await renewals.renew(LEASE), 60);
  assert.deepEqual(confirmed, [3]);
  lessor.isPrimary = false;
  assert.equal(await renewals.renew(LEASE), undefined);
  assert.deepEqual(confirmed, [3], "by then another one leads");
});

test("no renewal is fast if the lease may be gone or counted elsewhere, or if that is turned off", () => {
  assert.equal(renewed({ isPrimary: false }), undefined);
  assert.equal(renewed({ isExpired: true }), undefined);
  assert.equal(renewed({ isUnknown: true }), undefined);
  assert.equal(renewed({ remainingSeconds: 20 }), undefined);
  assert.equal(renewed({ isFast: false }), undefined);
});

const [UNKNOWN, EXPIRED, CHECKPOINTED] = [1n, 2n, 3n];

/** A leader of leases whose TTL is their id. */
function leader(otherwise: object = {}) {
  const seen = { quorums: 0, renewed: [] as bigint[] };
  const lessor = {
    isPrimary: true,
    get: (id: bigint) =>
      id === UNKNOWN ? undefined : { id, remainingSeconds: id === CHECKPOINTED ? 20 : 0 },
    isExpired: ({ id }: typeof LEASED) => id === EXPIRED,
    renew: ({ id }: typeof LEASED) => seen.renewed.push(id) && Number(id),
  };
  const parts = {
    ...FIXED_PARTS,
    state: { lessor },
    leadership: {
      isOwn: true,
      confirmed: () => {},
      whileLeaderStays: (attempt: Promise<unknown>) => attempt,
      reach: (attempt: (leader: bigint, ms: number) => Promise<unknown>) => attempt(1n, 1000),
    },
    time: { now: () => 0, soon: setImmediate, sleep: () => new Promise(() => {}) },
    caughtUp: async () => void seen.quorums++,
    ...otherwise,
  };
  return { renewals: new LeaseRenewals(parts as unknown as LeaseRenewalsOptions), lessor, seen };
}

test("a batch asks the quorum once, and does not wait for leases that need the log", async () => {
  const { renewals, seen } = leader();
  const { value } = (await renewals.answerBatch([10n, EXPIRED, UNKNOWN, CHECKPOINTED, 11n])) as {
    value: unknown;
  };
  assert.deepEqual(value, [10, undefined, 0, undefined, 11]);
  assert.deepEqual(seen, { quorums: 1, renewed: [10n, 11n] });
});

test("a leader that is deposed while it asks the quorum renews nothing of a batch", async () => {
  const { renewals, lessor, seen } = leader();
  const answer = renewals.answerBatch([10n, UNKNOWN]);
  lessor.isPrimary = false;
  assert.deepEqual(await answer, { kind: "refused", failure: fail("notPrimaryLessor") });
  assert.deepEqual(seen.renewed, []);
});

test("a lease that needs the log ends the answers of its own stream, and of no other", async () => {
  const { renewals, seen } = leader();
  const streams = [[10n, EXPIRED, 11n], [CHECKPOINTED], [UNKNOWN, 12n]];
  const answers = await Promise.all(streams.map((ids) => renewals.renewTogether(ids)));
  assert.deepEqual([answers, seen.quorums], [[[10], [], [0, 12]], 1]);
});

/** The answers to each kind of request about one lease. */
function answersOf({ renewals }: ReturnType<typeof leader>, id: bigint): Promise<unknown[]> {
  return Promise.all([
    renewals.renew(id),
    renewals.renewTogether([id]),
    renewals.timeToLive(id, false),
  ]);
}

test("a leader that no quorum confirms says nothing about a lease", async () => {
  const unconfirmed = leader({ caughtUp: async () => fail("timeout") });
  for (const id of [LEASE, UNKNOWN]) {
    for (const answer of await answersOf(unconfirmed, id)) assert.equal(answer, fail("timeout"));
  }
});

test("a follower takes no lease for gone because its leader refuses or is away", async () => {
  const reach = async (attempt: () => unknown) => (await attempt()) ?? fail("timeout");
  for (const reply of [
    { kind: "refused", failure: fail("notPrimaryLessor") },
    { kind: "unreached" },
  ]) {
    const ask = async () => reply;
    const network = { renewLease: ask, renewLeases: ask, timeToLive: ask };
    const follower = leader({ leadership: { isOwn: false, reach }, network });
    for (const answer of await answersOf(follower, LEASE)) assert.equal(answer, fail("timeout"));
  }
});
