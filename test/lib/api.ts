/** etcd's messages and services as the generated schemas: nothing here is quord's own codec. */
export * from "./gen/etcdserverpb/auth_pb.ts";
export * from "./gen/etcdserverpb/cluster_pb.ts";
export * from "./gen/etcdserverpb/kv_pb.ts";
export * from "./gen/etcdserverpb/lease_pb.ts";
export * from "./gen/etcdserverpb/maintenance_pb.ts";
export * from "./gen/etcdserverpb/watch_pb.ts";
export * from "./gen/mvccpb/kv_pb.ts";
export * from "./gen/v3electionpb/election_pb.ts";
export * from "./gen/v3lockpb/lock_pb.ts";
