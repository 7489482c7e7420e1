import type { TlsSettings } from "../../wire/tls/index.ts";

/** TLS on a port for clients, before any file is named. */
export const TLS_DEFAULTS: TlsSettings = {
  certFile: "",
  keyFile: "",
  trustedCaFile: "",
  crlFile: "",
  cipherSuites: [],
  minVersion: "TLSv1.2",
  maxVersion: undefined,
  clientCertFile: "",
  clientKeyFile: "",
  clientCertAuth: false,
  allowedNames: [],
  allowedHosts: [],
  trustsAnybody: false,
  skipsClientHosts: true,
};
