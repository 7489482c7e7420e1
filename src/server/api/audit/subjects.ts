/** What a request of each audited method is about. No value, password or token is taken from it. */
import { copyBytes, EMPTY_BYTES, keyToBytes, textToBytes } from "../../../common/base/index.ts";
import type { PlannedWrites } from "../../../wire/grpc/index.ts";
import { readStoredPolicy } from "../../../wire/policy/index.ts";
import {
  api,
  decodeDeleteRangeRequest,
  decodeMessage,
  decodePutRequest,
  decodeRangeRequest,
  decodeWatchRequest,
  type KeyRange,
  prefixRange,
  Reader,
  type Schema,
} from "../../../wire/proto/index.ts";
import { ROOT } from "../../../state/auth/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { clientKey, prefixOf } from "../concurrency/queue.ts";
import { URLS_BYTES_MAX } from "../handlers/cluster.ts";
import { splitPreview } from "../handlers/preview.ts";
import { type Access, access, type Listing, shown, TEXT_LENGTH_MAX } from "./access.ts";
import { accessesOfTxn } from "./txn.ts";

/** The memory for each key of a lease or a rollback, and for each role, that a search keeps. */
const ITEM_BYTES = 128;

/** Accesses that may be too many for one turn. `keep` copies about `bytes` to list them later. */
export interface Many {
  readonly bytes: number;
  readonly keep: () => Listing;
}

export interface Subject {
  /** A few ranges, as views of the request. A subject has either these or `many`. */
  readonly accesses?: readonly Access[];
  readonly many?: Many;
  /** What replaces `accesses` once the handler has chosen the keys that it writes. */
  readonly planned?: (writes: PlannedWrites) => Many;
  /** The call concerns the cluster as a whole, so each policy with the empty prefix audits it. */
  readonly isOfCluster?: true;
  /** More fields for the line. */
  readonly fields?: object;
  /** The call takes several steps, and may be refused after one of them has written. */
  readonly writesEarly?: true;
}

/** Throws ProtoError. Returns undefined for a request that is never audited. */
export type SubjectReader = (request: Uint8Array, state: State) => Subject | undefined;

const keys = (op: Access["op"], range: KeyRange): Subject => ({ accesses: [access(op, range)] });
const queue = (op: Access["op"], name: Uint8Array) => keys(op, prefixRange(prefixOf(name)));
const cut = (text: string): string => text.slice(0, TEXT_LENGTH_MAX);
const range: SubjectReader = (bytes) => keys("read", decodeRangeRequest(new Reader(bytes)));
const CLUSTER: Subject = { isOfCluster: true };
const cluster: SubjectReader = () => CLUSTER;
const ALL_KEYS = prefixRange(EMPTY_BYTES);
/** The call names no key, but hands out all of them, or changes who can reach them. */
const allKeys = (op: Access["op"]): Subject => ({ ...CLUSTER, ...keys(op, ALL_KEYS) });

function of<T>(
  schema: Schema<T>,
  read: (request: T, state: State) => Subject | undefined,
): SubjectReader {
  return (bytes, state) => read(decodeMessage(schema, bytes), state);
}

/** A call on the cluster. `reach` gives the keys to which it changes the access. */
function about<T>(
  schema: Schema<T>,
  read: (request: T) => object,
  reach?: (request: T, state: State) => Subject | undefined,
): SubjectReader {
  return of(schema, (request, state) => ({
    ...CLUSTER,
    ...reach?.(request, state),
    fields: { target: read(request) },
  }));
}

/**
 * A call that makes the cluster send all keys to a URL. Anybody may send a million URLs, and
 * decoding them would hold up the event loop.
 */
function aboutUrls<T>(schema: Schema<T>, read: (request: T) => object): SubjectReader {
  const reader = about(schema, read, () => allKeys("grant"));
  return (bytes, state) =>
    bytes.length > URLS_BYTES_MAX ? allKeys("grant") : reader(bytes, state);
}

function txn(bytes: Uint8Array): Subject {
  const keep = (): Listing => accessesOfTxn.bind(undefined, copyBytes(bytes));
  return { many: { bytes: bytes.length, keep } };
}

/** A preview writes nothing, but its answer depends on the keys that its txn names. */
function preview(request: Uint8Array): Subject {
  const { txn: bytes } = splitPreview(request);
  const keep = (): Listing => {
    const kept = copyBytes(bytes);
    return function* () {
      for (const one of accessesOfTxn(kept, [])) yield one && access("read", one);
    };
  };
  return { many: { bytes: bytes.length, keep } };
}

/** The accesses of `count` items. `take` returns the items as they are now. */
function each<T>(
  count: number,
  take: () => readonly T[],
  accessesOf: (item: T) => Iterable<Access>,
): Many {
  const keep = (): Listing => {
    const items = take();
    return function* () {
      for (const item of items) yield* accessesOf(item);
    };
  };
  return { bytes: count * ITEM_BYTES, keep };
}

function ofRoles(op: Access["op"], roles: readonly string[], { auth }: State): Subject {
  // The role root has all rights, also where nobody has added it.
  if (roles.includes(ROOT)) return allKeys(op);
  const take = () => roles.map((role) => auth.permissionsOf(role) ?? []);
  return { many: each(roles.length, take, (all) => all.map((one) => access(op, one))) };
}

const ofRole =
  (op: Access["op"]) =>
  ({ role }: { role: string }, state: State): Subject =>
    ofRoles(op, [role], state);

const ofUser =
  (op: Access["op"]) =>
  ({ name }: { name: string }, state: State): Subject =>
    ofRoles(op, state.auth.users.get(name)?.roles ?? [], state);

/**
 * A lock or a campaign reads its whole queue, but puts only one key there. Without a lease, the
 * last part of that key is not known yet.
 */
function enqueue({ name, lease }: api.LockRequest): Subject {
  const prefix = prefixOf(name);
  const key = lease === 0n ? prefix : clientKey(prefix, lease);
  return {
    accesses: [access("put", { key }), access("read", prefixRange(prefix))],
    writesEarly: true,
  };
}

/** A rollback reads its range, and writes only the keys that differ. */
function rollback(request: api.RollbackRequest): Subject {
  if (request.dryRun) return keys("read", request);
  const read = access("read", {
    key: copyBytes(request.key),
    rangeEnd: copyBytes(request.rangeEnd),
  });
  const planned = (writes: PlannedWrites): Many => {
    const take = () => [read, ...writes.map((write) => access("write", write))];
    return each(writes.length, take, (one) => [one]);
  };
  const target = { ...shown(read), op: undefined, revision: request.toRevision };
  return { ...keys("write", request), planned, fields: { target } };
}

function watch(bytes: Uint8Array): Subject | undefined {
  const request = decodeWatchRequest(bytes);
  return request.kind === "create" ? keys("read", request.create) : undefined;
}

function leased(op: Access["op"], id: bigint, { lessor }: State): Subject | undefined {
  const held = lessor.get(id)?.keys;
  if (held === undefined || held.size === 0) return undefined;
  const accessesOf = (key: string): Access[] => [access(op, { key: keyToBytes(key) })];
  return { many: each(held.size, () => [...held], accessesOf), fields: { lease: id.toString(16) } };
}

/** A trial reads the stored keys of the policy's prefix. */
function trial(request: api.PolicyTryRequest): Subject | undefined {
  const { policy } = readStoredPolicy(request.policy);
  return policy && keys("read", prefixRange(textToBytes(policy.prefix)));
}

/** A name that no user has may be a password that was typed into the wrong field. */
function login({ name }: api.AuthenticateRequest, { auth }: State): Subject {
  return auth.users.get(name) === undefined
    ? CLUSTER
    : { ...CLUSTER, fields: { target: { user: cut(name) } } };
}

const user = ({ name }: { name: string }) => ({ user: cut(name) });
const member = ({ ID }: { ID: bigint }) => ({ member: ID.toString(16) });
/** URLs lose their user and password. */
const urls = ({ peerURLs }: { peerURLs: readonly string[] }) => ({
  peer_urls: cut(peerURLs.map((url) => url.slice(url.lastIndexOf("@") + 1)).join()),
});

function permission(role: string, granted: KeyRange): object {
  return { role: cut(role), ...shown(access("read", granted)), op: undefined };
}

const PERMISSION_TYPES = ["read", "write", "readwrite"];
const NO_KEY = { key: EMPTY_BYTES };

/** The audited methods by their paths. */
export const SUBJECTS: ReadonlyMap<string, SubjectReader> = new Map(
  Object.entries<SubjectReader>({
    "/etcdserverpb.KV/Range": range,
    "/etcdserverpb.KV/RangeStream": range,
    "/etcdserverpb.KV/Put": (bytes) => keys("put", decodePutRequest(new Reader(bytes))),
    "/etcdserverpb.KV/DeleteRange": (bytes) =>
      keys("delete", decodeDeleteRangeRequest(new Reader(bytes))),
    "/etcdserverpb.KV/Txn": txn,
    "/etcdserverpb.KV/Compact": about(api.CompactionRequest, ({ revision }) => ({ revision })),
    "/etcdserverpb.Watch/Watch": watch,
    "/etcdserverpb.Lease/LeaseRevoke": of(api.LeaseRevokeRequest, ({ ID }, state) =>
      leased("delete", ID, state),
    ),
    "/etcdserverpb.Lease/LeaseTimeToLive": of(api.LeaseTimeToLiveRequest, (request, state) =>
      request.keys ? leased("read", request.ID, state) : undefined,
    ),

    "/etcdserverpb.Cluster/MemberAdd": aboutUrls(api.MemberAddRequest, urls),
    "/etcdserverpb.Cluster/MemberRemove": about(api.MemberRemoveRequest, member),
    "/etcdserverpb.Cluster/MemberUpdate": aboutUrls(api.MemberUpdateRequest, (request) => ({
      ...member(request),
      ...urls(request),
    })),
    "/etcdserverpb.Cluster/MemberPromote": about(api.MemberPromoteRequest, member),
    "/etcdserverpb.Maintenance/Snapshot": () => allKeys("read"),
    "/etcdserverpb.Maintenance/Defragment": cluster,
    "/etcdserverpb.Maintenance/MoveLeader": about(api.MoveLeaderRequest, ({ targetID }) =>
      member({ ID: targetID }),
    ),
    "/etcdserverpb.Maintenance/Downgrade": cluster,
    // The action 0 only lists the alarms.
    "/etcdserverpb.Maintenance/Alarm": of(api.AlarmRequest, ({ action }) =>
      action === 0 ? undefined : CLUSTER,
    ),
    "/quordpb.Backup/Entries": () => allKeys("read"),

    "/etcdserverpb.Auth/AuthEnable": () => allKeys("revoke"),
    "/etcdserverpb.Auth/AuthDisable": () => allKeys("grant"),
    "/etcdserverpb.Auth/Authenticate": of(api.AuthenticateRequest, login),
    "/etcdserverpb.Auth/UserAdd": about(api.AuthUserAddRequest, user),
    "/etcdserverpb.Auth/UserDelete": about(api.AuthUserDeleteRequest, user, ofUser("revoke")),
    "/etcdserverpb.Auth/UserChangePassword": about(
      api.AuthUserChangePasswordRequest,
      user,
      ofUser("grant"),
    ),
    "/etcdserverpb.Auth/UserGrantRole": about(
      api.AuthUserGrantRoleRequest,
      (request) => ({
        user: cut(request.user),
        role: cut(request.role),
      }),
      ofRole("grant"),
    ),
    "/etcdserverpb.Auth/UserRevokeRole": about(
      api.AuthUserRevokeRoleRequest,
      (request) => ({
        ...user(request),
        role: cut(request.role),
      }),
      ofRole("revoke"),
    ),
    "/etcdserverpb.Auth/RoleAdd": about(api.AuthRoleAddRequest, ({ name }) => ({
      role: cut(name),
    })),
    "/etcdserverpb.Auth/RoleDelete": about(
      api.AuthRoleDeleteRequest,
      ({ role }) => ({
        role: cut(role),
      }),
      ofRole("revoke"),
    ),
    "/etcdserverpb.Auth/RoleGrantPermission": about(
      api.AuthRoleGrantPermissionRequest,
      ({ name, perm }) => ({
        ...permission(name, perm ?? NO_KEY),
        permission: perm && PERMISSION_TYPES[perm.permType],
      }),
      ({ perm }) => perm && keys("grant", perm),
    ),
    "/etcdserverpb.Auth/RoleRevokePermission": about(
      api.AuthRoleRevokePermissionRequest,
      (request) => permission(request.role, request),
      (request) => keys("revoke", request),
    ),

    "/v3lockpb.Lock/Lock": of(api.LockRequest, enqueue),
    "/v3lockpb.Lock/Unlock": of(api.UnlockRequest, (request) => keys("delete", request)),
    "/v3electionpb.Election/Campaign": of(api.CampaignRequest, enqueue),
    "/v3electionpb.Election/Proclaim": of(api.ProclaimRequest, ({ leader }) =>
      keys("put", leader ?? NO_KEY),
    ),
    "/v3electionpb.Election/Resign": of(api.ResignRequest, ({ leader }) =>
      keys("delete", leader ?? NO_KEY),
    ),
    "/v3electionpb.Election/Leader": of(api.LeaderRequest, ({ name }) => queue("read", name)),
    "/v3electionpb.Election/Observe": of(api.LeaderRequest, ({ name }) => queue("read", name)),

    "/quordpb.History/Changes": of(api.ChangesRequest, (request) => keys("read", request)),
    "/quordpb.History/Rollback": of(api.RollbackRequest, rollback),
    "/quordpb.Insight/Usage": of(api.UsageRequest, ({ prefix }) =>
      keys("read", prefixRange(prefix)),
    ),
    "/quordpb.Policies/Try": of(api.PolicyTryRequest, trial),
    "/quordpb.Policies/Preview": preview,
  }),
);
