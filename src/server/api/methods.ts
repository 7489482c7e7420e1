import type { ServerCall } from "../../wire/grpc/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import type { Need } from "./access/authorizer.ts";
import type { HandlerContext } from "./context.ts";
import * as auth from "./handlers/auth.ts";
import * as backup from "./handlers/backup.ts";
import * as cluster from "./handlers/cluster.ts";
import * as election from "./handlers/election.ts";
import * as health from "./handlers/health.ts";
import * as history from "./handlers/history.ts";
import * as insight from "./handlers/insight.ts";
import * as kv from "./handlers/kv.ts";
import * as lease from "./handlers/lease.ts";
import * as lock from "./handlers/lock.ts";
import * as maintenance from "./handlers/maintenance.ts";
import * as policies from "./handlers/policies.ts";
import { previewTxn } from "./handlers/preview.ts";
import { isSerializableRange, range } from "./handlers/range.ts";
import { rangeStream } from "./handlers/range-stream.ts";
import { serverReflectionInfo as reflection } from "./handlers/reflection.ts";
import { rollback } from "./handlers/rollback.ts";
import * as schemas from "./handlers/schemas.ts";
import { txn } from "./handlers/txn.ts";
import { watch } from "./handlers/watch.ts";
import type { UnaryCall } from "./unary-call.ts";

/** Every handler finds the client that calls it in `call.caller`. */
type UnaryHandler = (context: HandlerContext, request: Uint8Array, call: UnaryCall) => void;
type WaitingHandler = (context: HandlerContext, request: Uint8Array, call: ServerCall) => void;
type StreamHandler = (context: HandlerContext, call: ServerCall) => void;

interface Row<Kind, Handler> {
  readonly kind: Kind;
  /** What the caller needs while authentication is on. */
  readonly needs: Need;
  readonly handler: Handler;
  /**
   * Set if the call may wait long for the disk: for entries to be applied, or for the page file.
   * `DiskDependentCalls` refuses or ends such calls when the disk stalls.
   */
  readonly waitsFor?: "entries" | "page file";
}

export interface UnaryMethod extends Row<"unary", UnaryHandler> {
  /**
   * Decides whether a learner serves this request. If the field is missing, a learner refuses all
   * requests of the method.
   */
  readonly learner?: (request: Uint8Array) => boolean;
  /** The handler measures how long a request takes, and logs slow ones. */
  readonly isMeasured?: true;
}

/** Unary, but may wait for other clients; the handler learns when its own client has gone. */
export interface WaitingMethod extends Row<"waiting", WaitingHandler> {
  readonly learner?: true;
}

export interface StreamMethod extends Row<"stream", StreamHandler> {
  readonly learner?: true;
}

export type Method = UnaryMethod | WaitingMethod | StreamMethod;

function unary(needs: Need, handler: UnaryHandler): UnaryMethod {
  return { kind: "unary", needs, handler };
}

function measured(needs: Need, handler: UnaryHandler): UnaryMethod {
  return { kind: "unary", needs, handler, isMeasured: true };
}

function waiting(needs: Need, handler: WaitingHandler): WaitingMethod {
  return { kind: "waiting", needs, handler };
}

function stream(needs: Need, handler: StreamHandler): StreamMethod {
  return { kind: "stream", needs, handler };
}

const onEntries = <M extends Method>(method: M): M => ({ ...method, waitsFor: "entries" });
const onPageFile = <M extends Method>(method: M): M => ({ ...method, waitsFor: "page file" });

/** A stream of answers to one request. The error texts are those of grpc-go's `stream.go`. */
function serverStream(needs: Need, handler: WaitingHandler): StreamMethod {
  return stream(needs, (context, call) => {
    let requests = 0;
    const refuse = (received: string): void => {
      const message = `cardinality violation: received ${received} non-client-streaming RPC`;
      call.end({ code: CODE.internal, message });
    };
    call.onMessage = (request) => {
      if (++requests === 1) handler(context, request, call);
      else refuse("multiple request messages for");
    };
    call.onHalfClose = () => {
      if (requests === 0) refuse("no request message from");
    };
  });
}

/** All gRPC methods by their paths, each with its handler and the rights that it needs. */
export const METHODS: ReadonlyMap<string, Method> = new Map(
  Object.entries<Method>({
    "/etcdserverpb.KV/Range": { ...measured("keys", range), learner: isSerializableRange },
    "/etcdserverpb.KV/RangeStream": serverStream("keys", rangeStream),
    "/etcdserverpb.KV/Put": measured("keys", kv.put),
    "/etcdserverpb.KV/DeleteRange": measured("keys", kv.deleteRange),
    "/etcdserverpb.KV/Txn": measured("keys", txn),
    "/etcdserverpb.KV/Compact": onPageFile(unary("root", kv.compact)),

    "/etcdserverpb.Watch/Watch": onEntries(stream("keys", watch)),

    "/etcdserverpb.Lease/LeaseGrant": unary("user", lease.grant),
    "/etcdserverpb.Lease/LeaseRevoke": unary("user", lease.revoke),
    "/etcdserverpb.Lease/LeaseKeepAlive": stream("keys", lease.keepAlive),
    "/etcdserverpb.Lease/LeaseTimeToLive": unary("user", lease.timeToLive),
    "/etcdserverpb.Lease/LeaseLeases": unary("user", lease.leases),

    "/etcdserverpb.Cluster/MemberList": unary("user", cluster.memberList),
    "/etcdserverpb.Cluster/MemberAdd": unary("root", cluster.memberAdd),
    "/etcdserverpb.Cluster/MemberRemove": unary("root", cluster.memberRemove),
    "/etcdserverpb.Cluster/MemberUpdate": unary("root", cluster.memberUpdate),
    "/etcdserverpb.Cluster/MemberPromote": unary("root", cluster.memberPromote),

    "/etcdserverpb.Maintenance/Status": {
      ...unary("user", maintenance.status),
      learner: () => true,
    },
    "/etcdserverpb.Maintenance/Alarm": unary("user", maintenance.alarm),
    "/etcdserverpb.Maintenance/Hash": onPageFile(unary("root", maintenance.hash)),
    "/etcdserverpb.Maintenance/HashKV": unary("root", maintenance.hashKv),
    "/etcdserverpb.Maintenance/Snapshot": {
      ...onPageFile(serverStream("root", maintenance.snapshot)),
      learner: true,
    },
    "/etcdserverpb.Maintenance/Defragment": onPageFile(unary("root", maintenance.defragment)),
    "/etcdserverpb.Maintenance/MoveLeader": unary("root", maintenance.moveLeader),
    "/etcdserverpb.Maintenance/Downgrade": unary("root", maintenance.downgrade),

    "/etcdserverpb.Auth/AuthStatus": unary("no bad token", auth.status),
    "/etcdserverpb.Auth/AuthEnable": unary("root", auth.enable),
    "/etcdserverpb.Auth/AuthDisable": unary("root", auth.disable),
    "/etcdserverpb.Auth/Authenticate": unary("nothing", auth.authenticate),
    "/etcdserverpb.Auth/UserAdd": unary("root", auth.userAdd),
    "/etcdserverpb.Auth/UserGet": unary("user", auth.userGet),
    "/etcdserverpb.Auth/UserList": unary("root", auth.userList),
    "/etcdserverpb.Auth/UserDelete": unary("root", auth.userDelete),
    "/etcdserverpb.Auth/UserChangePassword": unary("root", auth.changePassword),
    "/etcdserverpb.Auth/UserGrantRole": unary("root", auth.grantRole),
    "/etcdserverpb.Auth/UserRevokeRole": unary("root", auth.revokeRole),
    "/etcdserverpb.Auth/RoleAdd": unary("root", auth.roleAdd),
    "/etcdserverpb.Auth/RoleGet": unary("user", auth.roleGet),
    "/etcdserverpb.Auth/RoleList": unary("root", auth.roleList),
    "/etcdserverpb.Auth/RoleDelete": unary("root", auth.roleDelete),
    "/etcdserverpb.Auth/RoleGrantPermission": unary("root", auth.grantPermission),
    "/etcdserverpb.Auth/RoleRevokePermission": unary("root", auth.revokePermission),

    "/v3lockpb.Lock/Lock": onEntries(waiting("keys", lock.lock)),
    "/v3lockpb.Lock/Unlock": onEntries(waiting("keys", lock.unlock)),
    "/v3electionpb.Election/Campaign": onEntries(waiting("keys", election.campaign)),
    "/v3electionpb.Election/Proclaim": onEntries(waiting("keys", election.proclaim)),
    "/v3electionpb.Election/Leader": onEntries(waiting("keys", election.leader)),
    "/v3electionpb.Election/Observe": onEntries(serverStream("keys", election.observe)),
    "/v3electionpb.Election/Resign": onEntries(waiting("keys", election.resign)),

    "/quordpb.Backup/Entries": onEntries(serverStream("root", backup.entries)),
    "/quordpb.History/Changes": unary("keys", history.changes),
    "/quordpb.History/RevisionAt": unary("user", history.revisionAt),
    "/quordpb.History/Times": unary("user", history.times),
    "/quordpb.History/Rollback": unary("keys", rollback),

    "/quordpb.Insight/Activity": { ...waiting("root", insight.activity), learner: true },
    "/quordpb.Insight/RevisionAges": unary("user", insight.revisionAges),
    "/quordpb.Insight/Peers": { ...unary("user", cluster.peers), learner: () => true },
    "/quordpb.Insight/Usage": unary("keys", insight.usage),
    "/quordpb.Insight/Holders": { ...unary("user", insight.holders), learner: () => true },

    "/quordpb.Policies/List": { ...unary("user", policies.list), learner: () => true },
    "/quordpb.Policies/Check": unary("keys", schemas.check),
    "/quordpb.Policies/Try": unary("keys", schemas.tryPolicy),
    "/quordpb.Policies/Preview": unary("user", previewTxn),

    "/grpc.health.v1.Health/Check": unary("nothing", health.check),
    "/grpc.health.v1.Health/List": unary("nothing", health.list),
    "/grpc.health.v1.Health/Watch": serverStream("nothing", health.watch),
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo": stream("nothing", reflection),
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": stream("nothing", reflection),
  }),
);
