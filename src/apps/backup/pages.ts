import { type Logger, metricsPage } from "../../common/observe/index.ts";
import type { HostPort } from "../../wire/sockets/index.ts";
import { type PageMaker, Web } from "../../server/grpc-and-json/index.ts";
import { healthPage, processFamilies, readProcess } from "../../server/monitoring/index.ts";
import { listenHttp1 } from "../../server/serve/index.ts";
import type { Status } from "./steps/status.ts";

const CONNECTIONS_MAX = 256;

/** Serves `/health` and `/metrics` until the process ends. Rejects if the address is taken. */
export async function servePages(place: HostPort, status: Status, logger: Logger): Promise<void> {
  const health: PageMaker["make"] = async () =>
    healthPage(status.healthProblemAt(performance.now()), logger);
  const metrics: PageMaker["make"] = async () => {
    const used = await readProcess();
    const body = metricsPage([
      ...status.metricsAt(performance.now()),
      ...processFamilies(() => used),
    ]);
    return { status: 200, fields: { "Content-Type": "text/plain; version=0.0.4" }, body };
  };
  const makers = new Map([
    ["/health", { isGetOnly: true, make: health }],
    ["/metrics", { isGetOnly: true, make: metrics }],
  ]);
  const onError = (error: unknown): void => logger.error("serving HTTP failed", { error });
  const web = new Web({ pages: { folders: [], find: (path) => makers.get(path) }, onError });
  const options = { web, connectionsMax: CONNECTIONS_MAX, onError };
  await listenHttp1({ kind: "tcp", secure: false, ...place }, options);
}
