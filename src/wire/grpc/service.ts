import type { CallHandler } from "./call.ts";
import { Deadlines } from "./deadlines.ts";
import { type LargeWrites, newLargeWrites } from "./large-requests.ts";
import type { RequestHead } from "./request-head.ts";
import type { MethodStats } from "./method-stats.ts";
import { Code, type GrpcStatus, quote } from "./status.ts";

/**
 * Compresses and decompresses messages. The caller provides this, because pure modules cannot load
 * zlib.
 */
export interface Gzip {
  compress(bytes: Uint8Array): Uint8Array;
  /**
   * Returns the error "too large" if the result would be longer than `bytesMax`, and another text
   * if the input is not gzip.
   */
  expand(bytes: Uint8Array, bytesMax: number): Uint8Array | { error: string };
}

export interface GrpcServiceOptions {
  /** All methods, for example `/etcdserverpb.KV/Put`. */
  readonly methods: ReadonlySet<string>;
  /**
   * The unary methods whose large requests wait until earlier ones are answered. Their handlers
   * must not wait for a client, except through `whenCapacity`.
   */
  readonly writeMethods?: ReadonlySet<string>;
  /** Where the calls of each method are counted. */
  readonly stats?: ReadonlyMap<string, MethodStats> | undefined;
  readonly onCall: CallHandler;
  /** Longest request message, before and after decompression. */
  readonly messageBytesMax: number;
  /** While this is true, no connection gets more than its usual memory for large messages. */
  readonly isMemoryScarce?: (() => boolean) | undefined;
  /**
   * What the large messages of all connections may take when they stall. It must keep memory from
   * becoming scarce, or one client could make the server refuse the requests of all others.
   */
  readonly spareBytes?: (() => number) | undefined;
  readonly gzip: Gzip;
  readonly nowMs: number;
}

/** The methods, deadlines and bounds that all connections of a server share. */
export class GrpcService {
  readonly options: GrpcServiceOptions;
  readonly deadlines: Deadlines;
  readonly largeWrites: LargeWrites = newLargeWrites();
  readonly #services = new Set<string>();

  constructor(options: GrpcServiceOptions) {
    this.options = options;
    this.deadlines = new Deadlines(options.nowMs);
    for (const path of options.methods) this.#services.add(path.slice(1, path.lastIndexOf("/")));
  }

  /** Ends the calls whose deadline has passed. Call this every few tens of milliseconds. */
  expire(nowMs: number): void {
    this.deadlines.expire(nowMs);
  }

  /** Why a request is refused; undefined if it is served. */
  refuse(head: RequestHead): GrpcStatus | undefined {
    if (!this.options.methods.has(head.path)) return this.#refusePath(head.path);
    if (head.encoding === "" || head.encoding === "gzip") return undefined;
    const message = `grpc: Decompressor is not installed for grpc-encoding ${quote(head.encoding)}`;
    return { code: Code.unimplemented, message };
  }

  #refusePath(path: string): GrpcStatus {
    const slash = path.lastIndexOf("/");
    let message: string;
    if (slash <= 0) message = `malformed method name: ${quote(path)}`;
    else {
      const service = path.slice(1, slash);
      message = this.#services.has(service)
        ? `unknown method ${path.slice(slash + 1)} for service ${service}`
        : `unknown service ${service}`;
    }
    return { code: Code.unimplemented, message };
  }
}
