import { concatBytes, copyBytes } from "../../../common/base/index.ts";
import type { Caller, Message, ServerCall, Span } from "../../../wire/grpc/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  type Failure,
  fail,
  type Init,
  type Schema,
} from "../../../wire/proto/index.ts";
import type { WatchSink } from "../../../storage/mvcc/index.ts";
import type { Applied } from "../../../state/apply/index.ts";
import type { HandlerContext } from "../context.ts";
import { deleteRange } from "../handlers/kv.ts";
import * as lease from "../handlers/lease.ts";
import { range } from "../handlers/range.ts";
import { txn } from "../handlers/txn.ts";
import { watchSpan } from "../stats/spans.ts";
import { whileOpen } from "../streams.ts";
import { settle, type UnaryCall, whole } from "../unary-call.ts";

/** Time to live of a lease that the server grants to a client without one. Nobody renews it. */
const TTL_SECONDS = 60;

/** Ends the work for a call; the client gets the failure. */
export class Refused extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.message);
    this.failure = failure;
  }
}

/** Failures that keep their status code in replies of locks and elections. */
const KEPT: ReadonlySet<Failure> = new Set([
  fail("contextDeadlineExceeded"),
  fail("contextCanceled"),
]);

/**
 * Builds a refusal with the code Unknown. etcd gives that code to every refusal of a lock or an
 * election, except for the failures in `KEPT`.
 */
export function refused(message: string): Refused {
  return new Refused({ code: CODE.unknown, message });
}

function refusalFor(failure: Failure): Refused {
  // An earlier request of the same call may have stored a key, so the outcome of the call is
  // unknown.
  if (failure === fail("diskStalled")) return new Refused(fail("timeout"));
  return KEPT.has(failure) ? new Refused(failure) : refused(failure.message);
}

/** A request that the server makes on behalf of the call `outer`. */
class InnerCall implements UnaryCall {
  readonly caller: Caller;
  readonly isPrompt = true;
  readonly answer = Promise.withResolvers<Uint8Array>();
  span: Span | undefined;
  readonly #outer: ServerCall;
  readonly #isWrite: boolean;

  constructor(caller: Caller, outer: ServerCall, { isWrite }: { readonly isWrite: boolean }) {
    this.caller = caller;
    this.span = outer.hooks.span;
    this.#outer = outer;
    this.#isWrite = isWrite;
  }

  get isOpen(): boolean {
    return this.#isWrite || this.#outer.isOpen;
  }

  whenCapacity(work: () => void): void {
    work();
  }

  reply(message: Message): void {
    this.answer.resolve(copyBytes(whole(message)));
  }

  fail(failure: Failure): void {
    this.answer.reject(refusalFor(failure));
  }

  settle(applied: Applied): void {
    settle(this, applied);
  }
}

/**
 * Serves one call of a lock or an election as etcd's client library would: with ranges,
 * transactions, leases and watches. They go to the handlers of this server, in the name of the
 * caller, and reject with `Refused`.
 */
export class LocalClient {
  readonly #call: ServerCall;
  readonly #context: HandlerContext;
  #resume = () => {};
  #hasCapacity = true;
  /** The lease that was granted for a new key, because the caller named none. */
  #ownLease: bigint | undefined;

  constructor(context: HandlerContext, call: ServerCall) {
    this.#context = context;
    this.#call = call;
    call.onDrain = () => {
      this.#hasCapacity = true;
      this.#resume();
    };
  }

  get isWaiting(): boolean {
    return this.#call.isOpen;
  }

  /** Throws `Refused` if the caller has stopped waiting. From then on the server only cleans up. */
  assertWaiting(): void {
    if (!this.isWaiting) throw new Refused(fail("contextCanceled"));
  }

  /** The latest revision that this member has applied. */
  get revision(): number {
    return this.#context.revision;
  }

  /** The header of a reply that reports an event of a watch. */
  header(revision: number): api.ResponseHeader {
    return this.#context.header(revision);
  }

  end(failure: Failure): void {
    this.#call.end(failure);
  }

  /**
   * Sends a message on a streaming call. While the client does not read, the running `watch`
   * pauses.
   */
  send<T>(schema: Schema<T>, message: Init<T>): void {
    this.#hasCapacity = this.#call.send(encodeMessage(schema, message));
  }

  /**
   * Returns the lease that the caller named; grants one if the caller named none. One for a
   * leader's key is never revoked, because a put that has timed out may have attached that key.
   */
  async lease(given: bigint, use: "new key" | "leader's key" = "new key"): Promise<bigint> {
    if (given !== 0n) return given;
    const denial = this.#context.authorizer.refusal(this.#call.caller, "user");
    if (denial !== undefined) throw refused(fail(denial).message);
    const request = { TTL: TTL_SECONDS };
    const schemas = [api.LeaseGrantRequest, api.LeaseGrantResponse] as const;
    const { ID } = await this.#ask(lease.grant, ...schemas, request);
    if (use === "new key") this.#ownLease = ID;
    this.assertWaiting();
    return ID;
  }

  /** For a call that fails, so that nobody learns of its lease. If this fails too, it expires. */
  revokeOwnLease(): void {
    if (this.#ownLease === undefined) return;
    const schemas = [api.LeaseRevokeRequest, api.LeaseRevokeResponse] as const;
    this.#ask(lease.revoke, ...schemas, { ID: this.#ownLease }).catch(() => {});
  }

  /**
   * The caller's user without the token, only for a clean-up: the token may expire during a long
   * wait. The user's rights are still checked when the clean-up runs.
   */
  userForCleanUp(): Caller {
    const { caller } = this.#call;
    const user = this.#context.authorizer.identify(caller)?.user;
    return user ? { ...caller, token: undefined, commonName: user } : caller;
  }

  txn(request: Init<api.TxnRequest>, caller?: Caller): Promise<api.TxnResponse> {
    return this.#ask(txn, api.TxnRequest, api.TxnResponse, request, caller);
  }

  range(request: Init<api.RangeRequest>): Promise<api.RangeResponse> {
    this.assertWaiting();
    return this.#ask(range, api.RangeRequest, api.RangeResponse, request);
  }

  delete(key: Uint8Array): Promise<api.DeleteRangeResponse> {
    const schemas = [api.DeleteRangeRequest, api.DeleteRangeResponse] as const;
    return this.#ask(deleteRange, ...schemas, { key });
  }

  /**
   * Watches a key or a range until `take` returns a value for an event. If the caller loses the
   * permission meanwhile, its call ends with that error.
   */
  async watch<T>(
    watched: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array; startRevision: number },
    take: (event: api.Event, revision: number) => T | undefined,
  ): Promise<T> {
    this.assertWaiting();
    const { hub, permits } = this.#context.watches.ports;
    const { key, rangeEnd = NO_END, startRevision } = watched;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const sink: WatchSink = {
      events: (watcher, revision, { fields }) => {
        if (!permit.confirm(watcher)) return true;
        const { events } = decodeMessage(api.WatchResponse, concatBytes(fields));
        for (const event of events) {
          const taken = take(event, revision);
          if (taken === undefined) continue;
          resolve(taken);
          stream.close();
          break;
        }
        return this.#hasCapacity;
      },
      compacted: () => {
        reject(refused(fail("compacted").message));
        return true;
      },
      progress: () => true,
    };
    const stream = hub.open(sink);
    this.#resume = () => stream.drained();
    const request = { ...PLAIN_WATCH, key, rangeEnd, startRevision };
    const permit = permits.open({
      caller: this.#call.caller,
      stream,
      withdraw: (_, reason) => {
        stream.close();
        this.end(fail(reason));
      },
    });
    let span: Span | undefined;
    try {
      const failure = permit.refusal(key, rangeEnd);
      if (failure !== undefined) throw refused(failure.message);
      span = this.#call.hooks.span && watchSpan(this.#call.hooks.span, request);
      stream.create(request);
      const taken = await whileOpen(this.#call, promise);
      if (taken === undefined) throw new Refused(fail("contextCanceled"));
      return taken;
    } finally {
      this.#resume = () => {};
      stream.close();
      permit.close();
      span?.end();
    }
  }

  /** Sends a request to a handler, which checks it like a request from outside. */
  async #ask<Q, R>(
    handler: (context: HandlerContext, request: Uint8Array, call: UnaryCall) => void,
    request: Schema<Q>,
    response: Schema<R>,
    message: Init<Q>,
    caller: Caller = this.#call.caller,
  ): Promise<R> {
    // A write always counts as open, so that a key can be deleted after the client has gone.
    const call = new InnerCall(caller, this.#call, { isWrite: handler !== range });
    handler(this.#context, encodeMessage(request, message), call);
    try {
      return decodeMessage(response, await call.answer.promise);
    } finally {
      if (call.span !== this.#call.hooks.span) call.span?.end();
    }
  }
}

const NO_END = new Uint8Array(0);
const PLAIN_WATCH = {
  watchId: 0n,
  noPut: false,
  noDelete: false,
  prevKv: false,
  fragment: false,
  progressNotify: false,
} as const;
