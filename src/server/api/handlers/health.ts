import type { ServerCall } from "../../../wire/grpc/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  type Failure,
} from "../../../wire/proto/index.ts";
import type { BasicLogger } from "../../../consensus/member/index.ts";
import type { UnaryCall } from "../unary-call.ts";
import type { HandlerContext } from "../context.ts";

const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = api.SERVING_STATUS;
const UNKNOWN_SERVICE = { code: CODE.notFound, message: "unknown service" };

/**
 * Whether the server is serving. Clients ask with an empty service name; other names are unknown.
 */
export class Health {
  readonly #logger: BasicLogger;
  readonly #watchers = new Set<() => void>();
  #reason: string | undefined;
  #diskRefusal: Failure | undefined;

  constructor(logger: BasicLogger) {
    this.#logger = logger;
  }

  get status(): number {
    return this.#reason === undefined && this.#diskRefusal === undefined ? SERVING : NOT_SERVING;
  }

  startServing(): void {
    this.#change(undefined);
  }

  /** Makes the health service report "not serving". `reason` only goes to the log. */
  stopServing(reason: string): void {
    this.#change(reason);
  }

  /**
   * Notes whether the member refuses calls because of a stalled disk. While it does, the health
   * service reports "not serving".
   */
  followDisk(refusal: Failure | undefined): void {
    if (refusal === this.#diskRefusal) return;
    this.#diskRefusal = refusal;
    this.#change(this.#reason);
  }

  /** Calls `notify` at each change, until the returned function is called. */
  watch(notify: () => void): () => void {
    this.#watchers.add(notify);
    return () => this.#watchers.delete(notify);
  }

  #change(own: string | undefined): void {
    this.#reason = own;
    const reason = own ?? this.#diskRefusal?.message;
    const fields = { service: "", status: reason === undefined ? "SERVING" : "NOT_SERVING" };
    if (reason === undefined) this.#logger.info("grpc service status changed", fields);
    else this.#logger.warn("grpc service status changed", { ...fields, reason });
    for (const notify of this.#watchers) notify();
  }
}

export function check(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { service: name } = decodeMessage(api.HealthCheckRequest, bytes);
  const { status } = context.health;
  if (name === "") context.reply(call, api.HealthCheckResponse, { status });
  else call.fail(UNKNOWN_SERVICE);
}

export function list(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  decodeMessage(api.HealthListRequest, bytes);
  const { status } = context.health;
  const statuses = [{ key: "", value: { status } }];
  context.reply(call, api.HealthListResponse, { statuses });
}

/** Sends the state now and at each change. The stream stays open until the client ends it. */
export function watch(context: HandlerContext, bytes: Uint8Array, call: ServerCall): void {
  const { service: name } = decodeMessage(api.HealthCheckRequest, bytes);
  const notify = () => {
    const status = name === "" ? context.health.status : SERVICE_UNKNOWN;
    call.send(encodeMessage(api.HealthCheckResponse, { status }));
  };
  call.onClose = context.health.watch(notify);
  notify();
}
