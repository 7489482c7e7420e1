import type { Logger } from "../../common/observe/index.ts";
import { parseAddress, placeOf, type Secure } from "../../wire/sockets/index.ts";
import { type Config, startError } from "../config/index.ts";
import { Access, Web } from "../grpc-and-json/index.ts";
import { standbyPages } from "../monitoring/index.ts";
import { isSecure, prepareClientTls } from "./client-tls.ts";
import { listenHttp1 } from "./http1-port.ts";
import { Links } from "./links.ts";
import type { Listing } from "./serve.ts";

/**
 * Opens the ports of a process that is not a member, and resolves with a function that closes them.
 * Peers get its report, and clients get pages that say why it is not ready. It does not speak
 * HTTP/2, so gRPC clients send their calls to other endpoints. Throws FlagError.
 */
export async function openStandbyPorts(
  config: Config,
  { report, situation }: Pick<Listing, "report" | "situation">,
  logger: Logger,
  onError: (error: unknown) => void,
): Promise<() => void> {
  const links = new Links(config, logger, report);
  await links.listen();
  links.standBy();
  const access = new Access(config);
  const web = new Web({
    pages: standbyPages(situation),
    admits: (head) => access.admits(head),
    onError,
  });
  const tls = prepareClientTls(config, logger, { isHttp1Only: true });
  const ports = new Map<string, { close(): void }>();
  const listen = async (urls: readonly string[], secure: Secure): Promise<void> => {
    for (const url of urls) {
      const address = parseAddress(url);
      if (ports.has(placeOf(address))) continue;
      const options = { web, onError, secure: isSecure(url) ? secure : undefined };
      const port = await listenHttp1(address, options).catch((error: Error) => {
        throw startError(error.message);
      });
      ports.set(placeOf(address), port);
    }
  };
  await listen([...config.listenClientUrls, ...config.listenClientHttpUrls], tls.clients);
  await listen(config.listenMetricsUrls, tls.metrics);
  return () => {
    links.close();
    for (const port of ports.values()) port.close();
  };
}
