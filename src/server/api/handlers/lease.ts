import { keyToBytes, type Slices } from "../../../common/base/index.ts";
import type { Caller, ServerCall } from "../../../wire/grpc/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  type ErrorName,
  fail,
  Reader,
  REQUEST,
  VARINT,
  Writer,
} from "../../../wire/proto/index.ts";
import type { PermissionCheck } from "../../../state/apply/index.ts";
import type { Lease, Lessor } from "../../../state/lease/index.ts";
import { BATCH_RENEWALS_MAX } from "../../../consensus/member/index.ts";
import type { UnaryCall } from "../unary-call.ts";
import { submit } from "../admission/admission.ts";
import { ofGrant } from "../admission/write.ts";
import type { HandlerContext } from "../context.ts";

/** A mask that clears the top bit. A request id becomes a lease id with it, and so is positive. */
const POSITIVE = 0x7fff_ffff_ffff_ffffn;

export function grant(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const request = decodeMessage(api.LeaseGrantRequest, bytes);
  const { TTL } = request;
  const ID = request.ID || context.member.nextId() & POSITIVE;
  const withId = ID === request.ID ? bytes : encodeMessage(api.LeaseGrantRequest, { TTL, ID });
  submit(context, ofGrant(context, { TTL, ID }, withId, call));
}

export function revoke(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { ID } = decodeMessage(api.LeaseRevokeRequest, bytes);
  call.span &&= call.span.child("lease_revoke", { id: ID });
  const { order } = context.guard;
  const identity = context.authorizer.identify(call.caller);
  const proposeLater = (): void => {
    const request = encodeMessage(api.LeaseRevokeRequest, { ID });
    context.proposeAs(call.caller, REQUEST.leaseRevoke, request, call);
  };
  // A put on this lease may be among the waiting writes.
  if (identity !== undefined && order.afterWaiting(call, identity.user, proposeLater)) return;
  context.propose(identity, REQUEST.leaseRevoke, bytes, call);
}

export function timeToLive(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { ID, keys } = decodeMessage(api.LeaseTimeToLiveRequest, bytes);
  const { member } = context;
  const askLeader = (): void => {
    const asked = member.renewals.timeToLive(ID, keys).then((lease) => {
      if ("code" in lease) call.fail(lease);
      else replyTimeToLive(context, call, ID, lease);
    });
    member.spawn(asked);
  };
  if (!member.leadership.isOwn) return askLeader();
  context.linearizable(call, () => {
    const { lessor } = context.state;
    // A read outlasts an election, and only the leader knows when a lease expires.
    if (!lessor.isPrimary) return askLeader();
    const now = member.now();
    const lease = lessor.get(ID);
    const gone = lease === undefined;
    replyTimeToLive(context, call, ID, {
      ttlSeconds: gone ? -1 : lessor.remainingSeconds(lease, now),
      grantedSeconds: gone ? 0 : lease.ttlSeconds,
      keys: gone || !keys ? [] : keysOf(lease),
    });
  });
}

function* keysOf({ keys }: Lease): Iterable<Uint8Array> {
  for (const key of keys) yield keyToBytes(key);
}

function replyTimeToLive(
  context: HandlerContext,
  call: UnaryCall,
  ID: bigint,
  lease: { ttlSeconds: number; grantedSeconds: number; keys: Iterable<Uint8Array> },
): void {
  const head = encodeMessage(api.LeaseTimeToLiveResponse, {
    header: context.header(),
    ID,
    TTL: lease.ttlSeconds,
    grantedTTL: lease.grantedSeconds,
  });
  replyInParts(context, call, head, encodeKeys(lease.keys, context.check(call.caller)));
}

function replyInParts(
  context: HandlerContext,
  call: UnaryCall,
  head: Uint8Array,
  rest: Slices<Uint8Array[] | ErrorName>,
): void {
  context.run(call, rest, (parts) => {
    if (typeof parts === "string") call.fail(fail(parts));
    else call.reply([head, ...parts]);
  });
}

/** Elements that are encoded in one slice. Each slice makes one part of the reply. */
const ELEMENTS_PER_SLICE = 2000;

/**
 * Encodes the keys of a lease as field 5 of `LeaseTimeToLiveResponse`. Returns an error instead if
 * the caller may not see all of them.
 */
function* encodeKeys(
  keys: Iterable<Uint8Array>,
  check: PermissionCheck,
): Slices<Uint8Array[] | ErrorName> {
  // The lease may get more keys between two slices, so the check looks at the keys of the reply.
  const shown: Uint8Array[] = [];
  const parts = yield* encodeInSlices(keys, (w, key) => {
    shown.push(key);
    w.messageField(5, key);
  });
  return (yield* check.showKeys(shown)) ?? parts;
}

function* encodeInSlices<T>(
  elements: Iterable<T>,
  write: (w: Writer, element: T) => void,
): Slices<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  const w = new Writer(4096);
  let count = 0;
  for (const element of elements) {
    write(w, element);
    if (++count % ELEMENTS_PER_SLICE !== 0) continue;
    chunks.push(w.copy());
    w.reset();
    yield undefined;
  }
  chunks.push(w.copy());
  return chunks;
}

export function leases(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  decodeMessage(api.LeaseLeasesRequest, bytes);
  const head = encodeMessage(api.LeaseLeasesResponse, { header: context.header() });
  replyInParts(context, call, head, encodeIds(context.state.lessor, context.check(call.caller)));
}

/**
 * Encodes all leases as field 2 of `LeaseLeasesResponse`: each is a `LeaseStatus` with the id in
 * field 1. Returns an error instead if the caller may not list them.
 */
function* encodeIds(lessor: Lessor, check: PermissionCheck): Slices<Uint8Array[] | ErrorName> {
  const denial = yield* check.listLeases();
  if (denial !== undefined) return denial;
  return yield* encodeInSlices(yield* lessor.ids(), (w, id) => {
    const status = w.open(2);
    w.bigField(1, id);
    w.close(status);
  });
}

/**
 * Renewals of one stream that may wait for the leader. One more ends the stream with "too many
 * requests".
 */
const WAITING_RENEWALS_MAX = 200_000;

/**
 * Renews leases, and answers in the order of the requests. The answer for a lease that is gone has
 * TTL 0. While a renewal waits for the leader, the next ones are queued, and are then sent as one
 * batch.
 */
export function keepAlive(context: HandlerContext, call: ServerCall): void {
  const { member } = context;
  const waiting: bigint[] = [];
  let renewing: Promise<void> | undefined;
  const renewAll = async () => {
    // Waits a microtask, so that requests from the same read of the socket join the batch.
    await Promise.resolve();
    while (waiting.length > 0 && call.isOpen) {
      const ids = waiting.splice(0, BATCH_RENEWALS_MAX);
      const renewals = ids.map((id) => ({
        id,
        span: call.hooks.span?.child("lease_renew", { id }),
      }));
      const answered = await renewTogether(context, call, renewals);
      await renewSingly(context, call, renewals.slice(answered, answered + 1));
      // If that one has waited for the log, the checkpoints of the others are cleared by now.
      const rest = renewals.slice(answered + 1);
      if (rest.length === 0 || !call.isOpen) continue;
      await renewSingly(context, call, rest.slice(await renewTogether(context, call, rest)));
    }
    renewing = undefined;
  };
  call.onMessage = (bytes) => {
    const id = decodeKeepAlive(bytes);
    const isAtOnce = renewing === undefined && mayRenewAtOnce(context, call.caller, id);
    const ttlSeconds = isAtOnce ? member.renewals.renewAtOnce(id) : undefined;
    if (ttlSeconds !== undefined) {
      call.hooks.span?.child("lease_renew", { id }).end();
      call.send(encodeRenewal(context, id, ttlSeconds));
      return;
    }
    if (waiting.push(id) > WAITING_RENEWALS_MAX) return call.end(fail("tooManyRequests"));
    if (renewing !== undefined) return;
    renewing = renewAll();
    member.spawn(renewing);
  };
  call.onHalfClose = () => {
    const end = () => call.end({ code: CODE.ok, message: "" });
    if (renewing === undefined) end();
    else member.spawn(renewing.then(end));
  };
}

interface Renewal {
  readonly id: bigint;
  readonly span: ServerCall["hooks"]["span"];
}

/**
 * Renews leases from the front of the list in one batch, and sends their answers. Resolves to the
 * number that it has answered, which may be 0. Ends the call if the batch fails.
 */
async function renewTogether(
  context: HandlerContext,
  call: ServerCall,
  renewals: readonly Renewal[],
): Promise<number> {
  const ids = renewals.map(({ id }) => id);
  const allowed = await context.member.promptSlicer.run(firstAllowed(context, call.caller, ids));
  if (allowed.length === 0) return 0;
  const ttls = await context.member.renewals.renewTogether(allowed);
  if ("code" in ttls) {
    call.end(ttls);
    return 0;
  }
  for (const [i, ttlSeconds] of ttls.entries()) {
    const { id, span } = renewals[i]!;
    span?.end();
    call.send(encodeRenewal(context, id, ttlSeconds));
  }
  return ttls.length;
}

async function renewSingly(
  context: HandlerContext,
  call: ServerCall,
  renewals: readonly Renewal[],
): Promise<void> {
  for (const { id, span } of renewals) {
    if (!call.isOpen) return;
    const denial = await context.member.promptSlicer.run(refusalToRenew(context, call.caller, id));
    if (denial !== undefined) return call.end(fail(denial));
    const renewed = await context.member.renewals.renew(id);
    if (typeof renewed !== "number") return call.end(renewed);
    span?.end();
    call.send(encodeRenewal(context, id, renewed));
  }
}

/** Returns `ids` up to, and without, the first lease that the caller may not renew. */
function* firstAllowed(
  context: HandlerContext,
  caller: Caller,
  ids: readonly bigint[],
): Slices<readonly bigint[]> {
  if (context.authorizer.refusal(caller, "user") !== undefined) return [];
  const check = context.check(caller);
  for (const [i, id] of ids.entries()) {
    const refusal = refusalOfUnknown(context, id) ?? (yield* check.useLease(id));
    if (refusal !== undefined) return ids.slice(0, i);
  }
  return ids;
}

function* refusalToRenew(
  context: HandlerContext,
  caller: Caller,
  id: bigint,
): Slices<ErrorName | undefined> {
  const refusal = context.authorizer.refusal(caller, "user") ?? refusalOfUnknown(context, id);
  return refusal ?? (yield* context.check(caller).useLease(id));
}

/** A member with a stalled disk misses new leases, so it cannot tell who may renew them. */
function refusalOfUnknown({ member, state }: HandlerContext, id: bigint): ErrorName | undefined {
  const isOutdated = member.disk.refusal !== undefined && state.auth.isEnabled;
  return isOutdated && state.lessor.get(id) === undefined ? "diskStalled" : undefined;
}

/**
 * Whether the caller may renew the lease. Also false if the lease has too many keys to check in one
 * slice.
 */
function mayRenewAtOnce(context: HandlerContext, caller: Caller, id: bigint): boolean {
  if (!context.state.auth.isEnabled) return true;
  const { done, value } = refusalToRenew(context, caller, id).next();
  return done === true && value === undefined;
}

function decodeKeepAlive(bytes: Uint8Array): bigint {
  let id = 0n;
  const r = new Reader(bytes);
  while (r.next()) {
    if (r.tag === 8 + VARINT) id = r.signedBig();
    else r.skip();
  }
  return id;
}

function encodeRenewal(context: HandlerContext, id: bigint, ttlSeconds: number): Uint8Array {
  const w = context.replies.start(context.revision, context.raftTerm);
  w.bigField(2, id);
  w.intField(3, ttlSeconds);
  return w.view();
}
