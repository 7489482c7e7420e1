import type { Logger } from "../../common/observe/index.ts";
import { parseAddress, type Secure } from "../../wire/sockets/index.ts";
import { TlsIdentity, tlsServer } from "../../wire/tls/index.ts";
import { checkAtStart, type Config, startError } from "../config/index.ts";
import { tlsFields } from "../monitoring/index.ts";
import { tlsOf } from "./auto-tls.ts";

const IGNORED_FILES =
  "scheme is http or unix while key and cert files are present; ignoring key and cert files";
const IGNORED_CERT_AUTH =
  "scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL";

/**
 * TLS for the client ports and for the metrics ports. They are separate, so that handshakes of
 * health probes do not queue after those of clients.
 */
export interface PortsTls {
  readonly clients: Secure;
  readonly metrics: Secure;
  /** Undefined if no port has TLS, so that its files were never read. */
  readonly identity: TlsIdentity | undefined;
}

/** Whether the scheme is `https` or `unixs`. */
export const isSecure = (url: string): boolean => parseAddress(url).secure;

/** Reads the certificates if a URL needs them. Throws FlagError with etcd's texts. */
export function prepareClientTls(
  config: Config,
  logger: Logger,
  { prefersHttp1 = false } = {},
): PortsTls {
  const identity = new TlsIdentity(tlsOf("client", config, logger), logger);
  const { settings, hasCertificate } = identity;
  const urls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  for (const url of urls) checkUrl(url, identity, logger);
  const hasSecureMetrics = config.listenMetricsUrls.some(isSecure);
  if (hasSecureMetrics && !hasCertificate) {
    throw startError(
      "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url",
    );
  }
  if (hasCertificate) logger.info("starting with client TLS", tlsFields(settings));
  const isUsed = hasSecureMetrics || urls.some(isSecure);
  if (isUsed) checkAtStart(() => identity.check());
  const common = { identity, endpoint: "client", logger, prefersHttp1 } as const;
  return {
    clients: tlsServer({ ...common, checksAddresses: false }),
    metrics: tlsServer({ ...common, checksAddresses: !settings.skipsClientHosts }),
    identity: isUsed ? identity : undefined,
  };
}

function checkUrl(url: string, { hasCertificate, settings }: TlsIdentity, logger: Logger): void {
  if (!isSecure(url)) {
    if (hasCertificate) logger.warn(IGNORED_FILES, { "client-url": url });
    if (settings.clientCertAuth) logger.warn(IGNORED_CERT_AUTH, { "client-url": url });
  } else if (!hasCertificate) {
    throw startError(
      `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url} with HTTPS scheme`,
    );
  }
}
