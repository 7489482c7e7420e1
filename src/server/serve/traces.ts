import type { Logger } from "../../common/observe/index.ts";
import type { Tracer, TracingSettings } from "../tracing/index.ts";

/** Loads the code for traces. A bad address or variable is logged, and does not stop the member. */
export async function openTracer(settings: TracingSettings, logger: Logger): Promise<Tracer> {
  const tracing = await import("../tracing/index.ts");
  const tracer = new tracing.Tracer(settings, process.env, logger);
  logger.debug("distributed tracing enabled", {
    address: settings.address,
    "service-name": settings.serviceName,
    "service-instance-id": settings.instanceId,
    "sampling-rate": settings.samplesPerMillion,
  });
  logger.info("distributed tracing setup enabled");
  return tracer;
}
