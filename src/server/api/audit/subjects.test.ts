import assert from "node:assert/strict";
import { bytesToText, textToBytes as bytes } from "../../../common/base/index.ts";
import { policyKey } from "../../../wire/policy/index.ts";
import { encodeMessage, RPC } from "../../../wire/proto/index.ts";
import type { Method } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { SUBJECTS } from "./subjects.ts";

const { Auth, Cluster, Election, History, KV, Lease, Lock, Maintenance } = RPC;
const key = bytes("k");
const range = { key, rangeEnd: bytes("z") };

/** The accesses as `op key end`, or the target of a call on the cluster; undefined for no line. */
const TABLE: readonly [method: object, request: object, subject: string | object | undefined][] = [
  [KV.RangeStream, range, "read k z"],
  [KV.DeleteRange, range, "delete k z"],
  [
    KV.Txn,
    {
      compare: [range],
      success: [{ requestRange: { key } }],
      failure: [
        { requestDeleteRange: range },
        { requestTxn: { failure: [{ requestPut: { key } }] } },
      ],
    },
    "read k z,read k,delete k z,put k",
  ],
  [KV.Compact, { revision: 7 }, { revision: 7 }],
  [RPC.Watch.Watch, { createRequest: {} }, "read \0"],
  [RPC.Watch.Watch, { cancelRequest: {} }, undefined],
  [Lease.LeaseRevoke, { ID: 1n }, "delete leased"],
  [Lease.LeaseTimeToLive, { ID: 1n, keys: true }, "read leased"],
  [Lease.LeaseTimeToLive, { ID: 1n }, undefined],
  [Lock.Lock, { name: key, lease: 10n }, "put k/a,read k/ k0"],
  [Lock.Unlock, { key }, "delete k"],
  [Election.Campaign, { name: key }, "put k/,read k/ k0"],
  [Election.Proclaim, { leader: { key } }, "put k"],
  [Election.Resign, { leader: { key } }, "delete k"],
  [Election.Leader, { name: key }, "read k/ k0"],
  [Election.Observe, { name: key }, "read k/ k0"],
  [History.Rollback, range, "write k z"],
  [History.Rollback, { ...range, dryRun: true }, "read k z"],
  [RPC.Insight.Usage, { prefix: key }, "read k l"],
  [
    Cluster.MemberUpdate,
    { ID: 10n, peerURLs: ["http://u:p@h:1"] },
    { member: "a", peer_urls: "h:1" },
  ],
  [Cluster.MemberRemove, { ID: 10n }, { member: "a" }],
  [Maintenance.MoveLeader, { targetID: 10n }, { member: "a" }],
  [Maintenance.Alarm, {}, undefined],
  [Maintenance.Alarm, { action: 2 }, {}],
  [Auth.Authenticate, { name: "a password" }, {}],
  [Auth.UserChangePassword, { name: "u".repeat(300), password: "p" }, { user: "u".repeat(256) }],
  [Auth.UserGrantRole, { user: "u", role: "r" }, { user: "u", role: "r" }],
  [Auth.UserRevokeRole, { name: "u", role: "r" }, { user: "u", role: "r" }],
  [Auth.RoleDelete, { role: "r" }, { role: "r" }],
  [
    Auth.RoleGrantPermission,
    { name: "r", perm: { ...range, permType: 1 } },
    { role: "r", op: undefined, key: "k", end: "z", permission: "write" },
  ],
];

serverTest("each audited request names what it touches", async ({ leader }) => {
  await leader.call(Lease.LeaseGrant, { ID: 1n, TTL: 60 });
  await leader.put("leased", "", 1n);
  for (const [method, request, expected] of TABLE) {
    const { path, request: schema } = method as Method<object, object>;
    const subject = SUBJECTS.get(path)!(encodeMessage(schema, request), leader.member.state);
    const listed = subject?.accesses ?? subject?.many?.keep()([]) ?? [];
    const accesses = [...listed]
      .filter((one) => one !== undefined)
      .map((one) => `${one.op} ${bytesToText(one.key)} ${bytesToText(one.rangeEnd)}`.trim());
    const { target = {} }: { target?: object } = subject?.fields ?? {};
    assert.deepEqual(subject && (subject.isOfCluster ? target : accesses.join()), expected, path);
  }
});

serverTest(
  "a range is audited exactly if it holds the key of an auditing policy",
  async ({ leader, setPolicy }) => {
    for (const [from, rangeEnd, lines] of [
      ["a", policyKey("b"), 0],
      ["b", policyKey("c"), 1],
      ["b", bytes("\0"), 1],
      ["c", bytes("\0"), 0],
    ] as const) {
      await setPolicy("b", { prefix: "a/", audit: "writes" });
      leader.auditLines.length = 0;
      const keys = { key: policyKey(from), rangeEnd };
      await leader.call(KV.Range, keys);
      await leader.call(KV.Txn, { success: [{ requestDeleteRange: keys }] });
      assert.equal(leader.auditLines.splice(0).length, lines);
    }
  },
);

serverTest("the line of a txn says which branch has run", async ({ leader, setPolicy }) => {
  await setPolicy("p", { prefix: "k", audit: "writes" });
  const put = [{ requestPut: { key } }];
  for (let i = 0; i < 2; i++)
    await leader.call(KV.Txn, { compare: [{ key }], success: put, failure: put });
  assert.deepEqual(
    leader.auditLines.map(({ succeeded }) => succeeded),
    [true, false],
  );
});
