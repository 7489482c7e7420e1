import { systemErrorText } from "../../common/base/index.ts";
import { parseAddress } from "../../wire/sockets/index.ts";
import { memberFilesIn, tlsFilesProblem, type TlsSettings } from "../../wire/tls/index.ts";
import type { Config } from "./config.ts";
import { FlagError, type OnNote } from "./flags.ts";

/**
 * Adds the files of `--certs` to the TLS settings of both ports. A flag that names a file wins. An
 * empty one does not, since it would open the port to the system's authorities. The peer URLs must
 * be known, so a member with a members file calls this when it has read its line. Throws FlagError
 * if the folder has no certificate for this member.
 */
export function withCerts(config: Config, onNote: OnNote = () => {}): Config {
  if (config.certs === "") return config;
  const member = { name: config.name, hosts: hostsIn(config.advertisePeerUrls) };
  const complete = (tls: TlsSettings): TlsSettings => {
    const given = { certFile: tls.certFile, keyFile: tls.keyFile, caFile: tls.trustedCaFile };
    const { caFile, ...pair } = memberFilesIn(config.certs, member, given);
    return { ...tls, ...pair, trustedCaFile: caFile };
  };
  try {
    const clientTls = complete(config.clientTls);
    const peerTls = complete(config.peerTls);
    warnOfRefusal(peerTls, config.advertisePeerUrls, onNote);
    // One authority signs for members and clients, and the peer port can change all data.
    return { ...config, clientTls, peerTls: { ...peerTls, admitsOnlyServers: true } };
  } catch (error) {
    throw new FlagError(`--certs: ${systemErrorText(error as Error)}`);
  }
}

/** Without this warning, only the logs of the other members would say what is wrong. */
function warnOfRefusal(tls: TlsSettings, urls: readonly string[], onNote: OnNote): void {
  const caFile = tls.trustedCaFile;
  const served = { certFile: tls.certFile, keyFile: tls.keyFile, caFile };
  const hasOther = tls.clientCertFile !== "";
  const shown = hasOther
    ? { certFile: tls.clientCertFile, keyFile: tls.clientKeyFile, caFile }
    : served;
  const hosts = hostsIn(urls.filter((url) => parseAddress(url).secure));
  const error = [
    ...hosts.map((host) => tlsFilesProblem(served, { usage: "server", host })),
    tlsFilesProblem(shown, { usage: "client" }),
  ].find((problem) => problem !== undefined);
  if (error === undefined) return;
  const message = "other members will refuse the certificate of this member";
  onNote({ level: "warn", message, fields: { "cert-file": tls.certFile, error } });
}

function hostsIn(urls: readonly string[]): string[] {
  return urls
    .map(parseAddress)
    .flatMap((address) => (address.kind === "tcp" ? [address.host] : []));
}
