import { clientFilesIn, followTlsFiles, type Reloaded } from "../../wire/tls/index.ts";
import type { ClientTls } from "../../client/core/index.ts";
import type { Setting } from "./setting.ts";

/**
 * How the agent secures a connection to a member or to a service. An empty path means that the file
 * is not used.
 */
export interface TlsSettings {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly serverName: string | undefined;
  readonly unverified: boolean;
}

/** Trusts the system's authorities, and shows no certificate. */
export const SYSTEM_TLS: TlsSettings = {
  caFile: "",
  certFile: "",
  keyFile: "",
  serverName: undefined,
  unverified: false,
};

/**
 * Reads the map under a key `tls`, and checks that its files can be loaded. The map's keys are
 * named like quordctl's flags.
 */
export function readTls(setting: Setting): TlsSettings {
  const keys = setting.keys({
    optional: ["certs", "cacert", "cert", "key", "server-name", "insecure-skip-tls-verify"],
  });
  const given = {
    caFile: keys.cacert?.path() ?? "",
    certFile: keys.cert?.path() ?? "",
    keyFile: keys.key?.path() ?? "",
  };
  const folder = keys.certs?.path() ?? "";
  const tls = {
    ...setting.blame(() => clientFilesIn(folder, given)),
    serverName: keys["server-name"]?.text(),
    unverified: keys["insecure-skip-tls-verify"]?.bool() ?? false,
  };
  if (!keys.cert !== !keys.key) setting.fail("cert and key need each other");
  if (setting.blame(() => followTls(tls)).current().authorities?.length === 0) {
    (keys.cacert ?? keys.certs!).fail("the file holds no certificate in PEM");
  }
  return tls;
}

/**
 * Loads the TLS files, and reloads them when they change, so that each new connection uses their
 * newest valid contents. Throws if the files cannot be used now.
 */
export function followTls(tls: TlsSettings): Reloaded<ClientTls> {
  const { serverName, unverified } = tls;
  return followTlsFiles(tls, (texts) => ({ ...texts, serverName, unverified }));
}
