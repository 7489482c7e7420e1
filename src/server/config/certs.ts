import { systemErrorText } from "../../common/base/index.ts";
import { parseAddress } from "../../wire/sockets/index.ts";
import { memberFilesIn, type TlsSettings } from "../../wire/tls/index.ts";
import type { Config } from "./config.ts";
import { FlagError } from "./flags.ts";
import type { Settings } from "./settings.ts";

/**
 * Adds what `--certs` stands for to the TLS settings of both ports. A flag that names a file wins.
 * An empty one does not, since it would open the port to the system's authorities. Throws FlagError
 * if the folder has no certificate for this member.
 */
export function withCerts(config: Config, settings: Settings): Config {
  const folder = settings.text("certs");
  if (folder === "") return config;
  const hosts = config.advertisePeerUrls
    .map(parseAddress)
    .flatMap((address) => (address.kind === "tcp" ? [address.host] : []));
  const complete = (tls: TlsSettings, auth: `${"" | "peer-"}client-cert-auth`): TlsSettings => {
    const given = { certFile: tls.certFile, keyFile: tls.keyFile, caFile: tls.trustedCaFile };
    const { caFile, ...pair } = memberFilesIn(folder, { name: config.name, hosts }, given);
    const clientCertAuth = tls.clientCertAuth || !settings.isSet(auth);
    return { ...tls, ...pair, trustedCaFile: caFile, clientCertAuth };
  };
  try {
    return {
      ...config,
      clientTls: complete(config.clientTls, "client-cert-auth"),
      // One authority signs for members and clients, and the peer port can change all data.
      peerTls: { ...complete(config.peerTls, "peer-client-cert-auth"), admitsOnlyServers: true },
    };
  } catch (error) {
    throw new FlagError(`--certs: ${systemErrorText(error as Error)}`);
  }
}
