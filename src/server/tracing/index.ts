/**
 * OpenTelemetry traces. `tracer.ts` decides which calls are traced and gives each a span, the
 * handlers of `api` add spans below that one, and `exporter.ts` sends ended spans to a collector.
 * A server loads this module only with `--enable-distributed-tracing`.
 */
export { Tracer, type TracingSettings } from "./tracer.ts";
