import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import type { Secure } from "../../wire/sockets/index.ts";
import { TlsIdentity, tlsServer } from "../../wire/tls/index.ts";
import { TLS_DEFAULTS } from "../shared/index.ts";

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface OwnCertificate {
  readonly secure: Secure;
  /**
   * The first DNS name or IPv4 address in the certificate. The console's URL uses it if the console
   * listens on all addresses.
   */
  readonly firstName: string | undefined;
  hasName(host: string): boolean;
}

/** TLS for a team's port. Renewed files are used without a restart. Throws if they are not valid. */
export function ownCertificate(
  files: CertificateFiles,
  log: (line: string) => void,
): OwnCertificate {
  const warn = (message: string, fields: object) => log(`${message} ${JSON.stringify(fields)}`);
  const identity = new TlsIdentity({ ...TLS_DEFAULTS, ...files }, { ...SILENT, warn });
  identity.check();
  const certificate = new X509Certificate(readFileSync(files.certFile));
  return {
    secure: tlsServer({
      identity,
      endpoint: "client",
      checksAddresses: false,
      isHttp1Only: true,
      // Failed handshakes are not logged: each browser that distrusts the certificate causes one,
      // and so does each port scanner.
      logger: SILENT,
    }),
    firstName: /(?:^|, )(?:DNS|IP Address):([\w.-]+)(?:,|$)/.exec(
      certificate.subjectAltName ?? "",
    )?.[1],
    hasName: (host) => isIP(host) !== 0 || certificate.checkHost(host) !== undefined,
  };
}

const SILENT = { debug() {}, info() {}, warn() {} };
