/** The ids of members and of clusters: hashes of their URLs, as etcd computes them. */
export { clusterId, memberId } from "./identity.ts";
