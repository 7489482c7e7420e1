import type { Attributes, CallHandler, ServerCall, Span } from "../../wire/grpc/index.ts";
import { splitHostPort } from "../../wire/sockets/index.ts";
import { type Environment, readEnvironment } from "./environment.ts";
import { Exporter, type ExportLogger } from "./exporter.ts";
import { RecordedSpan } from "./span.ts";
import { sample } from "./trace-context.ts";

export interface TracingSettings {
  /** The collector, as a target of gRPC: `host:port`, `dns:///host:port`, `unix:PATH`. */
  readonly address: string;
  readonly serviceName: string;
  /** The attribute `service.instance.id`. If it is empty, the flag sets no such attribute. */
  readonly instanceId: string;
  /** Of a million calls without a `traceparent`, how many are traced. */
  readonly samplesPerMillion: number;
}

/** Traces the calls of one server. Connects to the collector when there are spans to send. */
export class Tracer {
  readonly #ratio: number;
  readonly #exporter: Exporter;

  /** Never throws: a bad setting gives a warning, and at worst no traces are sent. */
  constructor(settings: TracingSettings, env: Environment, logger: ExportLogger) {
    const { address, serviceName, instanceId, samplesPerMillion } = settings;
    const given = readEnvironment(env, (variable, error) =>
      logger.warn("ignored invalid environment variable", { "variable-name": variable, error }),
    );
    const resource = {
      ...given.resource,
      ...(instanceId !== "" && { "service.instance.id": instanceId }),
      "service.name": serviceName,
    };
    this.#ratio = samplesPerMillion / 1e6;
    this.#exporter = new Exporter(address, { ...given, resource }, logger);
  }

  /** A handler that gives each sampled call its span, and passes all calls to `serve`. */
  around(serve: CallHandler): CallHandler {
    return (call) => {
      call.hooks.span = this.#begin(call);
      serve(call);
    };
  }

  /** Sends the spans that are left, for at most a second. Never rejects. */
  close(): Promise<void> {
    return this.#exporter.close();
  }

  #begin(call: ServerCall): Span | undefined {
    const context = sample(call.metadata, this.#ratio);
    if (context === undefined) return undefined;
    const name = call.path.slice(1);
    const attributes = { "rpc.method": name, "rpc.system.name": "grpc", ...serverOf(call) };
    const onEnd = this.#exporter.add;
    return new RecordedSpan({ name, kind: "server", context, attributes, onEnd });
  }
}

function serverOf({ localAddress = "" }: ServerCall): Attributes {
  const place = splitHostPort(localAddress);
  return place === undefined ? {} : { "server.address": place.host, "server.port": place.port };
}
