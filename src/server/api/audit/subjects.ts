/** What a request of each audited method is about. No value, password or token is taken from it. */
import { EMPTY_BYTES, keyToBytes, readableKey, textToBytes } from "../../../common/base/index.ts";
import { readStoredPolicy } from "../../../wire/policy/index.ts";
import {
  api,
  decodeDeleteRangeRequest,
  decodeMessage,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  decodeWatchRequest,
  FROM_KEY,
  type KeyRange,
  prefixRange,
  Reader,
  type Schema,
  type TxnRequest,
} from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { prefixOf } from "../concurrency/queue.ts";
import { URLS_BYTES_MAX } from "../handlers/cluster.ts";

/** Looking at more keys of a lease would hold up the event loop. */
const LEASE_KEYS_MAX = 1000;
/** A line shows this many characters of a name or of a list of URLs. */
const TEXT_LENGTH_MAX = 256;

export interface Access extends Required<KeyRange> {
  readonly op: "read" | "put" | "delete" | "write";
}

export interface Subject {
  /** The keys, as views of the request. Undefined if the call concerns the cluster as a whole. */
  readonly accesses?: readonly Access[];
  /** More fields for the line. */
  readonly fields?: object;
  /** The call takes several steps, and may be refused after one of them has written. */
  readonly writesEarly?: true;
}

/** Throws ProtoError. Returns undefined for a request that is never audited. */
export type SubjectReader = (request: Uint8Array, state: State) => Subject | undefined;

/** Stands for the keys of a request that has too many to look at, so that no policy misses it. */
export function anyKey(op: Access["op"]): Subject {
  return { accesses: [access(op, prefixRange(EMPTY_BYTES))], fields: { too_many_keys: true } };
}

function access(op: Access["op"], { key, rangeEnd = EMPTY_BYTES }: KeyRange): Access {
  return { op, key: key.length === 0 ? FROM_KEY : key, rangeEnd };
}

const keys = (op: Access["op"], range: KeyRange): Subject => ({ accesses: [access(op, range)] });
const queue = (op: Access["op"], name: Uint8Array) => keys(op, prefixRange(prefixOf(name)));
const enqueue = ({ name }: { name: Uint8Array }): Subject => ({
  ...queue("put", name),
  writesEarly: true,
});
const cut = (text: string): string => text.slice(0, TEXT_LENGTH_MAX);
const range: SubjectReader = (bytes) => keys("read", decodeRangeRequest(new Reader(bytes)));
const cluster: SubjectReader = () => ({});

function of<T>(
  schema: Schema<T>,
  read: (request: T, state: State) => Subject | undefined,
): SubjectReader {
  return (bytes, state) => read(decodeMessage(schema, bytes), state);
}

function about<T>(schema: Schema<T>, read: (request: T) => object): SubjectReader {
  return of(schema, (request) => ({ fields: { target: read(request) } }));
}

/** As `about`. Anybody may send a million URLs, and decoding them would hold up the event loop. */
function aboutUrls<T>(schema: Schema<T>, read: (request: T) => object): SubjectReader {
  const reader = about(schema, read);
  return (bytes, state) => (bytes.length > URLS_BYTES_MAX ? {} : reader(bytes, state));
}

function txn(bytes: Uint8Array): Subject {
  const step = decodeTxnRequest(new Reader(bytes)).next();
  if (step.done !== true) return anyKey("write");
  const accesses: Access[] = [];
  const txns: TxnRequest[] = [step.value];
  for (const { compare, success, failure } of txns) {
    for (const compared of compare) accesses.push(access("read", compared));
    for (const op of [...success, ...failure]) {
      if (op.kind === "range") accesses.push(access("read", op.range));
      else if (op.kind === "put") accesses.push(access("put", op.put));
      else if (op.kind === "delete") accesses.push(access("delete", op.delete));
      else if (op.kind === "txn") txns.push(op.txn);
    }
  }
  return { accesses };
}

function watch(bytes: Uint8Array): Subject | undefined {
  const request = decodeWatchRequest(bytes);
  return request.kind === "create" ? keys("read", request.create) : undefined;
}

function leased(op: Access["op"], id: bigint, { lessor }: State): Subject {
  const held = lessor.get(id)?.keys ?? new Set<string>();
  const subject: Subject =
    held.size > LEASE_KEYS_MAX
      ? anyKey(op)
      : { accesses: [...held].map((key) => access(op, { key: keyToBytes(key) })) };
  return { ...subject, fields: { ...subject.fields, lease: id.toString(16) } };
}

/** A trial reads the stored keys of the policy's prefix. */
function trial(request: api.PolicyTryRequest): Subject | undefined {
  const { policy } = readStoredPolicy(request.policy);
  return policy && keys("read", prefixRange(textToBytes(policy.prefix)));
}

/** A name that no user has may be a password that was typed into the wrong field. */
function login({ name }: api.AuthenticateRequest, { auth }: State): Subject {
  return auth.users.get(name) === undefined ? {} : { fields: { target: { user: cut(name) } } };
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

/** A range as a line shows it. Keys that are not plain text are quoted, and long ones are cut. */
export function shown({ op, key, rangeEnd }: Access): object {
  const text = (bytes: Uint8Array): string =>
    readableKey(bytes.subarray(0, TEXT_LENGTH_MAX)) + (bytes.length > TEXT_LENGTH_MAX ? "…" : "");
  return { op, key: text(key), end: rangeEnd.length === 0 ? undefined : text(rangeEnd) };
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
    "/etcdserverpb.Maintenance/Snapshot": cluster,
    "/etcdserverpb.Maintenance/Defragment": cluster,
    "/etcdserverpb.Maintenance/MoveLeader": about(api.MoveLeaderRequest, ({ targetID }) =>
      member({ ID: targetID }),
    ),
    "/etcdserverpb.Maintenance/Downgrade": cluster,
    // The action 0 only lists the alarms.
    "/etcdserverpb.Maintenance/Alarm": of(api.AlarmRequest, ({ action }) =>
      action === 0 ? undefined : {},
    ),
    "/quordpb.Backup/Entries": cluster,

    "/etcdserverpb.Auth/AuthEnable": cluster,
    "/etcdserverpb.Auth/AuthDisable": cluster,
    "/etcdserverpb.Auth/Authenticate": of(api.AuthenticateRequest, login),
    "/etcdserverpb.Auth/UserAdd": about(api.AuthUserAddRequest, user),
    "/etcdserverpb.Auth/UserDelete": about(api.AuthUserDeleteRequest, user),
    "/etcdserverpb.Auth/UserChangePassword": about(api.AuthUserChangePasswordRequest, user),
    "/etcdserverpb.Auth/UserGrantRole": about(api.AuthUserGrantRoleRequest, (request) => ({
      user: cut(request.user),
      role: cut(request.role),
    })),
    "/etcdserverpb.Auth/UserRevokeRole": about(api.AuthUserRevokeRoleRequest, (request) => ({
      ...user(request),
      role: cut(request.role),
    })),
    "/etcdserverpb.Auth/RoleAdd": about(api.AuthRoleAddRequest, ({ name }) => ({
      role: cut(name),
    })),
    "/etcdserverpb.Auth/RoleDelete": about(api.AuthRoleDeleteRequest, ({ role }) => ({
      role: cut(role),
    })),
    "/etcdserverpb.Auth/RoleGrantPermission": about(
      api.AuthRoleGrantPermissionRequest,
      ({ name, perm }) => ({
        ...permission(name, perm ?? NO_KEY),
        permission: perm && PERMISSION_TYPES[perm.permType],
      }),
    ),
    "/etcdserverpb.Auth/RoleRevokePermission": about(
      api.AuthRoleRevokePermissionRequest,
      (request) => permission(request.role, request),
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
    "/quordpb.History/Rollback": of(api.RollbackRequest, (request) =>
      keys(request.dryRun ? "read" : "write", request),
    ),
    "/quordpb.Insight/Usage": of(api.UsageRequest, ({ prefix }) =>
      keys("read", prefixRange(prefix)),
    ),
    "/quordpb.Policies/Try": of(api.PolicyTryRequest, trial),
  }),
);
