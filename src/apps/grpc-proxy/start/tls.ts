import { resolve } from "node:path";
import { Logger } from "../../../common/observe/index.ts";
import type { Secure } from "../../../wire/sockets/index.ts";
import {
  followTlsFiles,
  type Reloaded,
  TlsIdentity,
  tlsServer,
  type TlsTexts,
} from "../../../wire/tls/index.ts";
import { parseCertificate, pemBlocks } from "../../../wire/x509/index.ts";
import type { ClientTls } from "../../../client/core/index.ts";
import { tlsVersions } from "../../../server/config/index.ts";
import { tlsFields } from "../../../server/monitoring/index.ts";
import { selfSigned } from "../../../server/serve/index.ts";
import { TLS_DEFAULTS } from "../../shared/index.ts";
import type { ProxyFlags } from "./flags.ts";

/** Throws what a start would throw for the files of TLS, but logs nothing and makes no file. */
export function checkProxyTls(flags: ProxyFlags): void {
  const silent = new Logger({ level: "fatal" });
  tlsForClients({ ...flags, "auto-tls": false }, silent);
  tlsForMembers(flags, silent);
}

/** TLS with clients; undefined if no flag asks for it. Throws with etcd's texts. */
export function tlsForClients(flags: ProxyFlags, logger: Logger): Secure | undefined {
  const { "cert-file": certFile, "key-file": keyFile, "trusted-ca-file": trustedCaFile } = flags;
  const isGiven = certFile + keyFile + trustedCaFile !== "";
  if (!isGiven && !flags["auto-tls"]) return undefined;
  const certificate = {
    folder: resolve(flags["data-dir"], "fixtures", "proxy"),
    urls: [`https://${flags["listen-addr"]}`],
    years: flags["self-signed-cert-validity"],
  };
  const settings = {
    ...TLS_DEFAULTS,
    ...(isGiven ? { certFile, keyFile } : selfSigned(certificate, logger)),
    ...tlsVersions(flags["tls-min-version"], flags["tls-max-version"]),
    trustedCaFile,
    crlFile: flags["client-crl-file"],
    cipherSuites: flags["listen-cipher-suites"],
  };
  const identity = new TlsIdentity(settings, logger);
  if (!identity.hasCertificate) {
    throw new Error(
      `cannot listen on TLS for ${flags["listen-addr"]}: KeyFile and CertFile are not presented`,
    );
  }
  identity.check();
  logger.info("gRPC proxy server TLS", tlsFields(settings));
  return tlsServer({ identity, endpoint: "client", checksAddresses: false, logger });
}

/** TLS with members; undefined if no flag asks for it. Throws with etcd's texts. */
export function tlsForMembers(flags: ProxyFlags, logger: Logger): Reloaded<ClientTls> | undefined {
  const { cert: certFile, key: keyFile, cacert: caFile } = flags;
  const unverified = flags["insecure-skip-tls-verify"];
  if (certFile + keyFile + caFile === "" && !unverified) return undefined;
  const complete = (texts: TlsTexts): ClientTls => {
    const [leaf] = pemBlocks(texts.certificate ?? "");
    const name = leaf && parseCertificate(leaf.der).subject.commonName;
    // Members would take every caller without a token for the user with this name.
    if (name) throw new Error(`cert has non empty Common Name (${name}): ${certFile}`);
    return { ...texts, unverified };
  };
  const tls = followTlsFiles({ certFile, keyFile, caFile }, complete, logger);
  if (unverified)
    logger.warn("--insecure-skip-tls-verify was given: any server can pose as a member");
  const info = `cert = ${certFile}, key = ${keyFile}, trusted-ca = ${caFile}`;
  logger.info("gRPC proxy client TLS", { "tls-info": info });
  return tls;
}
