/** A collector for OTLP over gRPC on loopback. It shares no code with quord's exporter. */
import { EventEmitter } from "node:events";
import { promisify } from "node:util";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import * as grpc from "@grpc/grpc-js";

type Attributes = Record<string, string | bigint | boolean>;

/** Ids are hexadecimal, times are nanoseconds since 1970. */
export interface Collected {
  readonly resource: Attributes;
  readonly scope: string;
  readonly schemaUrl: string;
  readonly traceId: string;
  readonly id: string;
  readonly parentId: string;
  readonly state: string;
  readonly name: string;
  readonly kind: bigint;
  readonly flags: bigint;
  readonly start: bigint;
  readonly end: bigint;
  readonly attributes: Attributes;
  readonly events: readonly string[];
  readonly error: string | undefined;
}

const EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

/** Emits "request" with the metadata of each request. */
export class Collector extends EventEmitter<{ request: [grpc.Metadata] }> {
  readonly spans: Collected[] = [];
  address = "";
  /** The status for the next requests. Only OK keeps their spans. */
  answer: grpc.status | "never" = grpc.status.OK;
  /** The body of a successful answer, and the trailers of a refusal. */
  response: Buffer = Buffer.alloc(0);
  readonly trailers: grpc.Metadata = new grpc.Metadata();
  readonly #server = new grpc.Server();

  static async start(credentials = grpc.ServerCredentials.createInsecure()): Promise<Collector> {
    const collector = new Collector();
    const server = collector.#server;
    const asIs = (bytes: Buffer): Buffer => bytes;
    server.register(EXPORT, collector.#receive, asIs, asIs, "unary");
    const port = await promisify(server.bindAsync).call(server, "127.0.0.1:0", credentials);
    collector.address = `127.0.0.1:${port}`;
    return collector;
  }

  /** The flags that make a server send its traces here. */
  get flags(): string[] {
    return ["--enable-distributed-tracing", `--distributed-tracing-address=${this.address}`];
  }

  close(): void {
    this.#server.forceShutdown();
  }

  readonly #receive: grpc.handleUnaryCall<Buffer, Buffer> = ({ request, metadata }, done) => {
    if (this.answer === grpc.status.OK) {
      this.spans.push(...spansOf(new Fields(request)));
      done(null, this.response);
    } else if (this.answer !== "never") {
      done({ code: this.answer, details: "not now", metadata: this.trailers });
    }
    this.emit("request", metadata);
  };
}

function* spansOf(request: Fields): Iterable<Collected> {
  for (const all of request.many(1)) {
    const resource = attributesOf(all.one(1).many(1));
    for (const scope of all.many(2)) {
      for (const span of scope.many(2)) {
        yield {
          resource,
          scope: scope.one(1).text(1),
          schemaUrl: scope.text(3),
          traceId: span.bytes(1).toString("hex"),
          id: span.bytes(2).toString("hex"),
          state: span.text(3),
          parentId: span.bytes(4).toString("hex"),
          name: span.text(5),
          kind: span.number(6),
          start: span.number(7),
          end: span.number(8),
          attributes: attributesOf(span.many(9)),
          events: span.many(11).map((event) => event.text(2)),
          error: span.one(15).number(3) === 2n ? span.one(15).text(2) : undefined,
          flags: span.number(16),
        };
      }
    }
  }
}

function attributesOf(pairs: readonly Fields[]): Attributes {
  const valueOf = (any: Fields): Attributes[string] => {
    if (any.has(2)) return any.number(2) === 1n;
    return any.has(3) ? any.number(3) : any.text(1);
  };
  return Object.fromEntries(pairs.map((pair) => [pair.text(1), valueOf(pair.one(2))]));
}

/** The fields of a protobuf message by their numbers. */
class Fields {
  readonly #values: (bigint | Uint8Array)[][] = [];

  constructor(bytes: Uint8Array) {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      const values = (this.#values[field] ??= []);
      if (type === WireType.Varint) values.push(BigInt(reader.int64()));
      else if (type === WireType.Bit64) values.push(BigInt(reader.fixed64()));
      else if (type === WireType.Bit32) values.push(BigInt(reader.fixed32()));
      else values.push(reader.bytes());
    }
  }

  has(field: number): boolean {
    return field in this.#values;
  }

  number(field: number): bigint {
    return (this.#values[field]?.[0] ?? 0n) as bigint;
  }

  bytes(field: number): Buffer {
    return Buffer.from((this.#values[field]?.[0] ?? []) as Uint8Array);
  }

  /** Throws for invalid UTF-8, as Go's protobuf does. */
  text(field: number): string {
    return new TextDecoder("utf-8", { fatal: true }).decode(this.bytes(field));
  }

  one(field: number): Fields {
    return new Fields(this.bytes(field));
  }

  many(field: number): Fields[] {
    return (this.#values[field] ?? []).map((bytes) => new Fields(bytes as Uint8Array));
  }
}
