import { copyBytes, textToBytes } from "../../../common/base/index.ts";
import { codeName, type ServerCall, type Span } from "../../../wire/grpc/index.ts";
import {
  CODE,
  decodeWatchRequest,
  encodeWatchIdField,
  type Failure,
  fail,
  FRAGMENT_FIELD,
  RESTORED_REVISION_MIN,
  type WatchControl,
  type WatchCreateRequest,
} from "../../../wire/proto/index.ts";
import type {
  EventBatch,
  Watcher,
  WatchHub,
  WatchRefusal,
  WatchSink,
  WatchStream,
} from "../../../storage/mvcc/index.ts";
import { BUMPED_REVISION_MAX } from "../../../state/apply/index.ts";
import type { WatchPermit, Withdrawal } from "../access/watch-permits.ts";
import type { WatchAccount } from "../shares/watch-accounts.ts";
import { watchSpan } from "../stats/spans.ts";
import type { WatchService } from "./watch.ts";

/**
 * A client that sends requests and reads no replies is cut off when this many bytes of replies wait
 * for it. Events do not count: those of one revision may be far longer.
 */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** The lowest possible key. An empty key in a request stands for it. */
const FIRST_KEY = Uint8Array.of(0);
/** The watch id in responses that concern no particular watch. */
const NO_WATCH_ID = -1n;
/** More than a member lags: the revisions of five minutes of puts at its highest rate. */
const LAG_REVISIONS_MAX = 1e7;

/** etcd's reasons for refusing a watch. */
export const WATCH_REFUSALS: Record<WatchRefusal, string> = {
  "empty range": "mvcc: watcher range is empty",
  "duplicate id": "mvcc: duplicate watch ID provided on the WatchStream",
};

/** One call of `Watch`, with any number of watches. The hub calls it as a `WatchSink`. */
export class WatchCall implements WatchSink {
  readonly #call: ServerCall;
  readonly #service: WatchService;
  readonly #hub: WatchHub;
  readonly #stream: WatchStream;
  readonly #account: WatchAccount;
  readonly #permit: WatchPermit;
  readonly #periodMs: number;
  /** The ids of the watches that `#end` has ended, until the client cancels them too. */
  #withdrawn: Set<bigint> | undefined;
  /**
   * False once it is certain that the client is not etcd's grpc-proxy, which asks for previous
   * values and progress notices in each watch.
   */
  #mayBeProxy: boolean;
  /** An upper bound for the bytes of replies that the client has not read. */
  #unreadBytes = 0;
  #noticeAtMs: number | undefined;
  /** The spans of the watches by their ids, if the call is traced. */
  #spans: Map<bigint, Span> | undefined;

  constructor(service: WatchService, call: ServerCall, account: WatchAccount, onClose: () => void) {
    this.#call = call;
    this.#service = service;
    this.#account = account;
    this.#hub = service.ports.hub;
    this.#stream = this.#hub.open(this);
    this.#mayBeProxy = hasMetadataOfProxy(call);
    this.#permit = service.ports.permits.open({
      caller: call.caller,
      stream: this.#stream,
      isShared: () => this.#mayBeProxy,
      withdraw: (watcher, reason) => this.#withdraw(watcher, reason),
    });
    this.#periodMs = service.progressPeriodMs();
    // `onHalfClose` stays unset: watches go on after the client has sent its last request.
    call.onMessage = (message) => this.#receive(message);
    call.onDrain = () => this.#stream.drained();
    call.onClose = () => {
      this.#stream.close();
      this.#permit.close();
      account.close();
      onClose();
    };
  }

  tick(nowMs: number): void {
    this.#noticeAtMs ??= nowMs + this.#periodMs;
    if (nowMs < this.#noticeAtMs) return;
    this.#noticeAtMs = nowMs + this.#periodMs;
    this.#stream.noticeIdle();
  }

  // --- WatchSink -------------------------------------------------------------------------------

  events(watcher: Watcher, revision: number, batch: EventBatch): boolean {
    if (!this.#permit.confirm(watcher)) return this.#stream.hasCapacity;
    const header = this.#service.header(revision);
    const idField = this.#service.idField(watcher.id);
    const byteLength = header.length + idField.length + batch.byteLength;
    const { fields } = batch;
    const isSplit = watcher.fragment && byteLength >= this.#service.ports.fragmentBytes;
    if (isSplit && fields.length > 1) return this.#sendFragments(header, watcher, fields);
    return this.#sendParts([header, idField, ...fields], byteLength);
  }

  compacted(watcher: Watcher, compactRevision: number): boolean {
    this.#endSpan(watcher.id);
    return this.#sendControl(0, { watchId: watcher.id, canceled: true, compactRevision });
  }

  progress(watcher: Watcher | undefined, revision: number): boolean {
    if (watcher !== undefined || !this.#withdrawn?.size)
      return this.#sendControl(revision, { watchId: watcher?.id ?? NO_WATCH_ID });
    // etcd #21969: the Go client panics at a notice for the whole stream while it closes a watch
    // that the server has cancelled. So each watch gets its own notice, until the buffer is full.
    for (const { id } of this.#stream.watchers()) {
      if (!this.#sendControl(revision, { watchId: id })) return false;
    }
    return true;
  }

  // --- Requests --------------------------------------------------------------------------------

  #receive(message: Uint8Array): void {
    if (!this.#call.isOpen) return;
    const request = decodeWatchRequest(message);
    switch (request.kind) {
      case "create":
        return this.#create(request.create);
      case "cancel":
        return this.#cancel(request.watchId);
      case "progress":
        return this.#stream.requestProgress();
      case "none":
    }
  }

  #create(asked: WatchCreateRequest): void {
    const request = asked.key.length === 0 ? { ...asked, key: FIRST_KEY } : asked;
    this.#mayBeProxy &&= request.prevKv && request.progressNotify;
    // etcd #20707: a watch from a negative revision would never reach its start.
    if (request.startRevision < 0) return this.#replyRefused(fail("compacted").message);
    const failure = this.#permit.refusal(request.key, request.rangeEnd) ?? this.#account.refusal();
    if (failure !== undefined && !this.#mayBeProxy) return this.#replyRefused(reasonOf(failure));
    const made = this.#stream.create(request);
    if (typeof made === "string") return this.#replyRefused(WATCH_REFUSALS[made]);
    if (failure !== undefined) return this.#refuseToProxy(made, failure);
    this.#account.add(request.key.length + request.rangeEnd.length);
    const { span } = this.#call.hooks;
    if (span !== undefined) (this.#spans ??= new Map()).set(made.id, watchSpan(span, request));
    // As in etcd, this header has the store's revision even if older events follow. Clients learn
    // from it how far they must catch up, and whether the cluster has gone back.
    this.#reply(this.#hub.revision, { watchId: made.id, created: true });
    if (!this.#permit.confirm(made)) return;
    if (isOfLostHistory(request.startRevision, this.#hub.revision))
      this.#end(made, { compactRevision: this.#hub.revision });
  }

  /**
   * etcd's grpc-proxy passes no refusal on. So its watch begins, and ends before any event. Nothing
   * of the watch is kept, because a client without any right can look like that proxy.
   */
  #refuseToProxy({ id: watchId }: Watcher, failure: Failure): void {
    this.#stream.cancel(watchId);
    this.#reply(this.#hub.revision, { watchId, created: true });
    this.#reply(0, { ...this.#asCompaction(failure), watchId, canceled: true });
  }

  #cancel(watchId: bigint): void {
    const reached = this.#stream.reachedBy(watchId);
    if (!this.#stream.cancel(watchId)) return;
    this.#withdrawn?.delete(watchId);
    this.#account.remove();
    this.#endSpan(watchId);
    this.#reply(reached, { watchId, canceled: true });
  }

  /** Ends a watch that is forbidden by now. */
  #withdraw(watcher: Watcher, reason: Withdrawal): void {
    const failure = fail(reason);
    if (this.#mayBeProxy) this.#end(watcher, this.#asCompaction(failure));
    else if (reason !== "permissionDenied") this.#endForLogin(failure);
    else this.#end(watcher, { cancelReason: textToBytes(reasonOf(failure)) });
  }

  /**
   * etcd's grpc-proxy tells its clients of no other end of a watch than a compaction, and would
   * resume with the old token. So it is told of a compaction, after which clients read again.
   */
  #asCompaction(failure: Failure): Omit<WatchControl, "watchId"> {
    return { cancelReason: textToBytes(reasonOf(failure)), compactRevision: this.#hub.revision };
  }

  /**
   * Responds even if the buffer is full: the response is smaller than the freed watcher.
   *
   * As after a compaction, the header has no revision. A future one would keep etcd's grpc-proxy
   * from adding new watches to the ended one (etcd #10650). But the proxy passes the header on, and
   * some clients resume at the highest revision that they have seen.
   */
  #end(watcher: Watcher, why: Omit<WatchControl, "watchId">): void {
    this.#stream.end(watcher);
    (this.#withdrawn ??= new Set()).add(watcher.id);
    this.#endSpan(watcher.id);
    this.#sendControl(0, { ...why, watchId: watcher.id, canceled: true });
  }

  /**
   * Ends the call, because it needs a new token. Only with this code does etcd's Go client log in
   * again: it then resumes its watches, or reports why it cannot.
   */
  #endForLogin(failure: Failure): void {
    this.#stream.close();
    this.#call.end({ ...failure, code: CODE.unavailable });
  }

  #endSpan(watchId: bigint): void {
    this.#spans?.get(watchId)?.end();
    this.#spans?.delete(watchId);
  }

  #replyRefused(reason: string): void {
    const cancelReason = textToBytes(reason);
    const refusal = { watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason };
    this.#reply(this.#hub.revision, refusal);
  }

  /**
   * Replies to a request even if the send buffer is full, since only the client's own requests
   * cause such replies. Above `UNREAD_BYTES_MAX` unread bytes, it ends the call.
   */
  #reply(revision: number, control: WatchControl): void {
    const reply = this.#service.control(revision, control);
    this.#call.send(reply);
    this.#unreadBytes = Math.min(this.#unreadBytes + reply.length, this.#call.bufferedBytes);
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.#call.end(fail("tooManyRequests"));
  }

  // --- Responses -------------------------------------------------------------------------------

  #sendControl(revision: number, control: WatchControl): boolean {
    return this.#call.send(this.#service.control(revision, control));
  }

  #sendParts(parts: readonly Uint8Array[], byteLength: number): boolean {
    return this.#service.send(this.#call, parts, byteLength);
  }

  /**
   * Fills each fragment up to the limit, but puts at least one event into it. All have the header
   * of the whole response, because clientv3 joins them under the header of the first.
   */
  #sendFragments(header: Uint8Array, watcher: Watcher, fields: readonly Uint8Array[]): boolean {
    const head = [copyBytes(header), encodeWatchIdField(watcher.id), FRAGMENT_FIELD];
    const headBytes = head.reduce((sum, part) => sum + part.length, 0);
    const limit = this.#service.ports.fragmentBytes;
    let parts = [...head];
    let bytes = headBytes;
    for (const field of fields) {
      if (parts.length > head.length && bytes + field.length >= limit) {
        this.#sendParts(parts, bytes);
        parts = [...head];
        bytes = headBytes;
      }
      parts.push(field);
      bytes += field.length;
    }
    // The last fragment lacks the field `fragment`, which tells the client that the response is
    // complete.
    parts.splice(head.indexOf(FRAGMENT_FIELD), 1);
    return this.#sendParts(parts, bytes - FRAGMENT_FIELD.length);
  }
}

/**
 * etcd's grpc-proxy, 3.5 to 3.7, uses the Go client without the interceptor that logs in and sends
 * the version of the API. It does not ask for a leader.
 */
function hasMetadataOfProxy({ metadata }: ServerCall): boolean {
  if (metadata.get("user-agent")?.includes("grpc-go/") !== true) return false;
  return (
    metadata.get("client-api-version") === undefined && metadata.get("hasleader") === undefined
  );
}

/**
 * Whether the client has its start revision from a history that this store does not continue: a
 * restore began below an earlier one, after a wrong clock or with a bump that the user chose. Such
 * a watch would miss every change, so it ends as compacted. A watch from a revision at which no
 * restore can begin, such as 2^63 - 1, is meant to get no event.
 */
function isOfLostHistory(startRevision: number, revision: number): boolean {
  const lowest = Math.max(RESTORED_REVISION_MIN, revision + LAG_REVISIONS_MAX);
  return lowest < startRevision && startRevision <= BUMPED_REVISION_MAX;
}

function reasonOf({ code, message }: Failure): string {
  return `rpc error: code = ${codeName(code)} desc = ${message}`;
}
