import { api } from "../../../wire/proto/index.ts";
import { streaming, unary } from "./call.ts";

/** Calls on leases. */
export const lease = {
  grant: unary(
    "/etcdserverpb.Lease/LeaseGrant",
    api.LeaseGrantRequest,
    api.LeaseGrantResponse,
    "repeatable",
  ),
  revoke: unary(
    "/etcdserverpb.Lease/LeaseRevoke",
    api.LeaseRevokeRequest,
    api.LeaseRevokeResponse,
    "repeatable",
  ),
  timeToLive: unary(
    "/etcdserverpb.Lease/LeaseTimeToLive",
    api.LeaseTimeToLiveRequest,
    api.LeaseTimeToLiveResponse,
    "repeatable",
  ),
  leases: unary(
    "/etcdserverpb.Lease/LeaseLeases",
    api.LeaseLeasesRequest,
    api.LeaseLeasesResponse,
    "repeatable",
  ),
  keepAlive: streaming(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    api.LeaseKeepAliveRequest,
    api.LeaseKeepAliveResponse,
  ),
} as const;
