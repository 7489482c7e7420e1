import type { CallType } from "../../wire/grpc/index.ts";
import { RPC, type Schema } from "../../wire/proto/index.ts";

/** The gRPC method for a path of the gateway, and its messages. */
export interface Route {
  /** The path of the method in gRPC. */
  readonly path: string;
  readonly type: CallType;
  readonly request: Schema<object>;
  readonly response: Schema<object>;
}

/** The gateway's paths, as grpc-gateway names them for etcd. RangeStream has none, as in etcd. */
export const ROUTES: ReadonlyMap<string, Route> = new Map(
  Object.entries<Route>({
    "/v3/kv/range": RPC.KV.Range,
    "/v3/kv/put": RPC.KV.Put,
    "/v3/kv/deleterange": RPC.KV.DeleteRange,
    "/v3/kv/txn": RPC.KV.Txn,
    "/v3/kv/compaction": RPC.KV.Compact,
    "/v3/watch": RPC.Watch.Watch,
    "/v3/lease/grant": RPC.Lease.LeaseGrant,
    "/v3/lease/revoke": RPC.Lease.LeaseRevoke,
    "/v3/lease/timetolive": RPC.Lease.LeaseTimeToLive,
    "/v3/lease/leases": RPC.Lease.LeaseLeases,
    "/v3/kv/lease/revoke": RPC.Lease.LeaseRevoke,
    "/v3/kv/lease/timetolive": RPC.Lease.LeaseTimeToLive,
    "/v3/kv/lease/leases": RPC.Lease.LeaseLeases,
    "/v3/lease/keepalive": RPC.Lease.LeaseKeepAlive,
    "/v3/cluster/member/add": RPC.Cluster.MemberAdd,
    "/v3/cluster/member/remove": RPC.Cluster.MemberRemove,
    "/v3/cluster/member/update": RPC.Cluster.MemberUpdate,
    "/v3/cluster/member/list": RPC.Cluster.MemberList,
    "/v3/cluster/member/promote": RPC.Cluster.MemberPromote,
    "/v3/maintenance/alarm": RPC.Maintenance.Alarm,
    "/v3/maintenance/status": RPC.Maintenance.Status,
    "/v3/maintenance/defragment": RPC.Maintenance.Defragment,
    "/v3/maintenance/hash": RPC.Maintenance.Hash,
    "/v3/maintenance/hashkv": RPC.Maintenance.HashKV,
    "/v3/maintenance/snapshot": RPC.Maintenance.Snapshot,
    "/v3/maintenance/transfer-leadership": RPC.Maintenance.MoveLeader,
    "/v3/maintenance/downgrade": RPC.Maintenance.Downgrade,
    "/v3/auth/enable": RPC.Auth.AuthEnable,
    "/v3/auth/disable": RPC.Auth.AuthDisable,
    "/v3/auth/status": RPC.Auth.AuthStatus,
    "/v3/auth/authenticate": RPC.Auth.Authenticate,
    "/v3/auth/user/add": RPC.Auth.UserAdd,
    "/v3/auth/user/get": RPC.Auth.UserGet,
    "/v3/auth/user/list": RPC.Auth.UserList,
    "/v3/auth/user/delete": RPC.Auth.UserDelete,
    "/v3/auth/user/changepw": RPC.Auth.UserChangePassword,
    "/v3/auth/user/grant": RPC.Auth.UserGrantRole,
    "/v3/auth/user/revoke": RPC.Auth.UserRevokeRole,
    "/v3/auth/role/add": RPC.Auth.RoleAdd,
    "/v3/auth/role/get": RPC.Auth.RoleGet,
    "/v3/auth/role/list": RPC.Auth.RoleList,
    "/v3/auth/role/delete": RPC.Auth.RoleDelete,
    "/v3/auth/role/grant": RPC.Auth.RoleGrantPermission,
    "/v3/auth/role/revoke": RPC.Auth.RoleRevokePermission,
    "/v3/lock/lock": RPC.Lock.Lock,
    "/v3/lock/unlock": RPC.Lock.Unlock,
    "/v3/election/campaign": RPC.Election.Campaign,
    "/v3/election/proclaim": RPC.Election.Proclaim,
    "/v3/election/leader": RPC.Election.Leader,
    "/v3/election/resign": RPC.Election.Resign,
    "/v3/election/observe": RPC.Election.Observe,
    "/v3/quord/changes": RPC.History.Changes,
    "/v3/quord/revision-at": RPC.History.RevisionAt,
    "/v3/quord/times": RPC.History.Times,
    "/v3/quord/rollback": RPC.History.Rollback,
    "/v3/quord/activity": RPC.Insight.Activity,
    "/v3/quord/ages": RPC.Insight.RevisionAges,
    "/v3/quord/peers": RPC.Insight.Peers,
    "/v3/quord/usage": RPC.Insight.Usage,
    "/v3/quord/holders": RPC.Insight.Holders,
    "/v3/quord/policies/list": RPC.Policies.List,
    "/v3/quord/policies/check": RPC.Policies.Check,
    "/v3/quord/policies/try": RPC.Policies.Try,
    "/v3/quord/policies/preview": RPC.Policies.Preview,
  }),
);

const CALL_TYPES: ReadonlyMap<string, CallType> = new Map(
  Object.values(RPC)
    .flatMap((service) => Object.values<Route>(service))
    .map(({ path, type }) => [path, type]),
);

/** Whether a method takes and returns one message or many. */
export function callType(path: string): CallType {
  return CALL_TYPES.get(path) ?? "unary";
}
