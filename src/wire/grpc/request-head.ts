import { EncodedField, type HeaderList } from "../http2/index.ts";
import type { Caller } from "./caller.ts";
import { Metadata, readMetadata } from "./metadata.ts";
import type { MethodStats } from "./method-stats.ts";
import { Code, type GrpcStatus, quote } from "./status.ts";
import { parseTimeout } from "./timeout.ts";

export const CONTENT_TYPE_GRPC = new EncodedField("content-type", "application/grpc", {
  recurring: true,
});

/** The HTTP status and gRPC status of a request that is refused. */
export interface Refusal {
  readonly http: number;
  readonly status: GrpcStatus;
}

/**
 * The parsed header list of a request. Requests often repeat a header list, which is parsed once.
 * The checks, their order and their texts are those of grpc-go.
 */
export class RequestHead {
  path = "";
  /** Undefined when the client sets no limit. */
  timeoutMs: number | undefined = undefined;
  /** `grpc-encoding`: how messages with the compressed flag are compressed; "" for not at all. */
  encoding = "";
  /** The answer's content type. */
  contentType = CONTENT_TYPE_GRPC;
  /** False for an ordinary HTTP request, by its content type. */
  isGrpc = false;
  readonly refusal: Refusal | undefined;
  /** The counters of this head's method. The first call with this head sets the field. */
  stats: MethodStats | undefined = undefined;
  /** The client that sends this head. The field is set when a call's `caller` is first read. */
  caller: Caller | undefined = undefined;
  readonly #list: HeaderList;
  #metadata: Metadata | undefined = undefined;
  #method = "";
  #authorities = 0;
  #hosts = 0;
  #foreignType = "";
  /** Why a field is malformed, in grpc-go's words. */
  #unreadable = "";

  constructor(list: HeaderList) {
    this.#list = list;
    for (const { name, value } of list.fields) this.#readField(name, value);
    this.refusal = this.#refuse();
  }

  get metadata(): Metadata {
    if (this.#metadata === undefined) {
      const metadata = readMetadata(this.#list.fields);
      this.#metadata = typeof metadata === "string" ? new Metadata([]) : metadata;
    }
    return this.#metadata;
  }

  #readField(name: string, value: string): void {
    switch (name) {
      case ":path":
        this.path = value;
        return;
      case ":method":
        this.#method = value;
        return;
      case ":authority":
        this.#authorities++;
        return;
      case "host":
        this.#hosts++;
        return;
      case "content-type":
        return this.#readContentType(value);
      case "grpc-encoding":
        this.encoding = value === "identity" ? "" : value;
        return;
      case "grpc-timeout":
        return this.#readTimeout(value);
      default:
        if (name.endsWith("-bin")) this.#checkBinary();
    }
  }

  #readContentType(value: string): void {
    const subtype = grpcSubtype(value);
    if (subtype === undefined) this.#foreignType = value;
    else {
      this.isGrpc = true;
      if (subtype !== "") {
        this.contentType = new EncodedField("content-type", `application/grpc+${subtype}`);
      }
    }
  }

  #readTimeout(value: string): void {
    const timeout = parseTimeout(value);
    if (typeof timeout === "number") this.timeoutMs = timeout;
    else this.#unreadable = `malformed grpc-timeout: ${timeout}`;
  }

  #checkBinary(): void {
    const metadata = readMetadata(this.#list.fields);
    if (typeof metadata === "string") this.#unreadable = metadata;
    else this.#metadata = metadata;
  }

  #refuse(): Refusal | undefined {
    if (this.#hosts > 1) return refuse(400, Code.internal, this.#hostsText());
    if (!this.isGrpc) {
      const message = `invalid gRPC request content-type ${quote(this.#foreignType)}`;
      return refuse(415, Code.invalidArgument, message);
    }
    if (this.#unreadable !== "") return refuse(400, Code.internal, this.#unreadable);
    if (this.#authorities + this.#hosts === 0) {
      return refuse(400, Code.internal, "no host or :authority header present");
    }
    if (this.#method === "POST") return undefined;
    const text = `Received a HEADERS frame with :method ${quote(this.#method)} which should be POST`;
    return refuse(405, Code.internal, text);
  }

  #hostsText(): string {
    const counts = `num values of :authority: ${this.#authorities}, num values of host: ${this.#hosts}`;
    return `${counts}, both must only have 1 value as per HTTP/2 spec`;
  }
}

/** The parsed form of a header list, which is kept with the list. */
export function requestHead(list: HeaderList): RequestHead {
  list.derived ??= new RequestHead(list);
  return list.derived as RequestHead;
}

/** The part of a gRPC content type after `application/grpc`, or undefined for other types. */
function grpcSubtype(contentType: string): string | undefined {
  if (contentType === "application/grpc") return "";
  const match = /^application\/grpc[+;](.*)$/.exec(contentType);
  return match === null ? undefined : match[1];
}

function refuse(http: number, code: number, message: string): Refusal {
  return { http, status: { code, message } };
}
