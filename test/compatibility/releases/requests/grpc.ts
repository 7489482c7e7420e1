/** Calls over gRPC. Today's schemas encode them for all builds, so a renumbered field shows. */
import {
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonObject,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../lib/api.ts";
import { Backup } from "../../../lib/gen/quordpb/backup_pb.ts";
import { History } from "../../../lib/gen/quordpb/history_pb.ts";
import { Insight } from "../../../lib/gen/quordpb/insight_pb.ts";
import { Policies } from "../../../lib/gen/quordpb/policies_pb.ts";
import { type Answer, Client, pathOf } from "../../../lib/grpc.ts";
import { Fixture, MEMBER } from "../fixture.ts";
import { onEachBuild, type Part } from "../part.ts";
import { type ByRelease, inputsFor } from "../releases.ts";

type Call = readonly [method: DescMethod, request: JsonObject];

const [a, b, value] = [btoa("k/a"), btoa("k/b"), btoa("1")];
const all = { key: btoa("k/"), rangeEnd: btoa("k0") };
const policy = btoa(
  '{"version":1,"prefix":"k/","maxKeys":5,"schema":{"additionalProperties":{"type":"boolean"}}}',
);

const CALLS: ByRelease<Call> = {
  a6b5825: [
    [Lease.method.leaseGrant, { ID: 7, TTL: 600 }],
    [KV.method.put, { key: a, value }],
    [KV.method.put, { key: a, value: btoa("2"), prevKv: true }],
    [KV.method.put, { key: b, value, lease: 7 }],
    [KV.method.put, { key: b, lease: 8 }],
    [KV.method.put, {}],
    [KV.method.range, all],
    [KV.method.range, { ...all, limit: 1, sortOrder: "DESCEND", sortTarget: "MOD" }],
    [KV.method.range, { ...all, revision: 99 }],
    [KV.method.rangeStream, { ...all, keysOnly: true }],
    [
      KV.method.txn,
      {
        compare: [{ key: a, target: "VERSION", version: 2 }],
        success: [
          { requestPut: { key: a, value } },
          { requestTxn: { success: [{ requestRange: all }] } },
        ],
      },
    ],
    [KV.method.deleteRange, { key: a, prevKv: true }],
    [KV.method.compact, { revision: 3, physical: true }],
    [KV.method.range, { key: a, revision: 2 }],
    [Watch.method.watch, { createRequest: { ...all, watchId: 5 } }],
    [Lease.method.leaseKeepAlive, { ID: 7 }],
    [Lease.method.leaseTimeToLive, { ID: 7, keys: true }],
    [Lease.method.leaseLeases, {}],
    [Cluster.method.memberList, { linearizable: true }],
    [Cluster.method.memberRemove, { ID: 1 }],
    [Maintenance.method.hashKV, {}],
    [Maintenance.method.alarm, {}],
    [Maintenance.method.defragment, {}],
  ],
  "349ef9c": [
    [Lock.method.lock, { name: btoa("lock"), lease: 7 }],
    [Lock.method.unlock, { key: btoa("lock/7") }],
    [Election.method.campaign, { name: btoa("election"), lease: 7, value }],
    [Election.method.observe, { name: btoa("election") }],
    [Auth.method.roleAdd, { name: "app" }],
    [Auth.method.roleGrantPermission, { name: "app", perm: { permType: "WRITE", ...all } }],
    [Auth.method.roleGet, { role: "app" }],
    [Auth.method.authEnable, {}],
  ],
  "41e0e260": [
    [History.method.changes, { ...all, prevKv: true }],
    [History.method.changes, { ...all, limit: 1, keysOnly: true }],
    [History.method.times, { revisions: [4, 5] }],
    [History.method.revisionAt, { timeMs: 1 }],
    [History.method.rollback, { ...all, toRevision: 4, dryRun: true }],
    [History.method.rollback, { ...all, toRevision: 4, seenRevision: 5 }],
    [History.method.rollback, { ...all, toRevision: 4 }],
    [Backup.method.entries, { fromIndex: 1 }],
  ],
  "645cba7c": [
    [Insight.method.peers, {}],
    [Insight.method.usage, { prefix: all.key, depth: 1 }],
    [Policies.method.try, { name: "k", policy }],
    [KV.method.put, { key: btoa("quord-policies/k"), value: policy }],
    [Policies.method.check, { key: a, value }],
    [KV.method.put, { key: b, value }],
    [Policies.method.list, {}],
  ],
  "7d46c9a0": [
    [Policies.method.preview, { txn: { success: [{ requestPut: { key: a, value } }] } }],
    [
      Policies.method.preview,
      { txn: { success: [{ requestPut: { key: btoa("k/c"), value: btoa("true") } }] } },
    ],
    [Insight.method.holders, {}],
  ],
  "7d836e23": [[Backup.method.entries, { fromIndex: 1, continuous: true }]],
};

const VARYING =
  /\.(timeMs|timesMs \.\d|entries|confirmedIndex|directoryId)$|TimeToLive.* \.TTL$|Holders.* \.(used|limit)$/;

export const GRPC: Part = {
  name: "grpc",
  since: "a6b5825",
  accepted: [
    {
      until: "7d46c9a0",
      name: /Holders.* \.resources \.[012] \.holdings/,
      after: /^\(missing\)$/,
      reason: "Hosts have no shares, so a new lease without a user has no holder.",
    },
  ],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    await fixture.serve();
    const client = new Client(MEMBER);
    for (const [method, request] of inputsFor(build, CALLS)) {
      const { code, text, body } = await firstAnswer(client, [method, request]);
      const result =
        code === 0
          ? toJsonString(method.output, fromBinary(method.output, body))
          : `status ${code}: ${text}`;
      fixture.results.add(`${pathOf(method)} ${JSON.stringify(request)}`, result);
    }
    client.close();
    return fixture.results.masked(VARYING);
  }),
};

/** The answer to a unary call, or the first message of a stream. */
function firstAnswer(client: Client, [method, request]: Call): Promise<Answer> {
  const message = toBinary(method.input, fromJson(method.input, request));
  if (method.methodKind === "unary") return client.unary(pathOf(method), message);
  const { promise, resolve } = Promise.withResolvers<Answer>();
  const stream = client.duplex(pathOf(method), (body) => resolve({ code: 0, text: "", body }), {
    end: (code, text) => resolve({ code, text, body: new Uint8Array() }),
  });
  stream.send(message);
  if (method.methodKind === "server_streaming") stream.end();
  return promise.finally(stream.cancel);
}
