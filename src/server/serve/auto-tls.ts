import { renameSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { systemErrorText } from "../../common/base/index.ts";
import { makeDirectories } from "../../common/files/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { parseAddress } from "../../wire/sockets/index.ts";
import { readPem, type TlsSettings } from "../../wire/tls/index.ts";
import { parseKeyPair, selfSign } from "../../wire/x509/index.ts";
import { type Config, FlagError } from "../config/index.ts";

const YEAR_MS = 365 * 24 * 3600 * 1000;
/** The latest expiry date that a certificate can have (RFC 5280 §4.1.2.5). */
const UNTIL_MAX = Date.UTC(9999, 11, 31, 23, 59, 59);

type Side = "client" | "peer";
type PairFiles = Pick<TlsSettings, "certFile" | "keyFile">;

/**
 * The settings of TLS with clients or with peers. With `--auto-tls` or `--peer-auto-tls` and
 * without a given certificate, the member signs its own at its first start: traffic is encrypted,
 * but no identity is proved (etcd: `ClientSelfCert`, `PeerSelfCert`). Throws FlagError.
 */
export function tlsOf(side: Side, config: Config, logger: Logger): TlsSettings {
  const given = config[`${side}Tls`];
  if (!config.autoTls[side]) return given;
  if (given.certFile !== "" || given.keyFile !== "") {
    logger.warn(`ignoring ${side} auto TLS since certs given`);
    return given;
  }
  const { listenPeerUrls, listenClientUrls, listenClientHttpUrls } = config;
  const urls = side === "peer" ? listenPeerUrls : [...listenClientUrls, ...listenClientHttpUrls];
  const folder = resolve(config.dataDir, "fixtures", side);
  try {
    const { certFile, keyFile } = selfSigned({ folder, urls, years: config.autoTls.years }, logger);
    const shown = { clientCertFile: certFile, clientKeyFile: keyFile };
    return { ...given, certFile, keyFile, ...shown, trustsAnybody: true };
  } catch (error) {
    const reason = systemErrorText(error as Error);
    throw new FlagError(`failed to get ${side} self-signed certs`, "fatal", { error: reason });
  }
}

/** The certificate and the key in a folder. If they are missing, makes them for the URLs' hosts. */
export function selfSigned(
  { folder, urls, years }: { folder: string; urls: readonly string[]; years: number },
  logger: Logger,
): PairFiles {
  if (years === 0) {
    const error = "selfSignedCertValidity is invalid,it should be greater than 0";
    logger.warn("cannot generate cert", { error });
    throw new Error(error);
  }
  makeDirectories(folder, 0o700);
  const files = { certFile: join(folder, "cert.pem"), keyFile: join(folder, "key.pem") };
  if (isThere(files.certFile) && isThere(files.keyFile)) {
    reportDamage(files, logger);
    return files;
  }
  const from = new Date();
  const until = new Date(Math.min(from.getTime() + years * YEAR_MS, UNTIL_MAX));
  logger.warn("automatically generate certificates", {
    "certificate-validity-bound-not-after": until.toISOString(),
  });
  const hosts = urls.map(hostOf).filter((host) => host !== "");
  const { cert, key } = selfSign({ hosts, from, until });
  write(files.certFile, cert, 0o644);
  logger.info("created cert file", { path: files.certFile });
  write(files.keyFile, key, 0o600);
  logger.info("created key file", { path: files.keyFile });
  return files;
}

/**
 * Logs an error that names both files if they are not a usable key pair. The port will refuse them
 * later, but with Go's error text, which names no file.
 */
function reportDamage({ certFile, keyFile }: PairFiles, logger: Logger): void {
  try {
    parseKeyPair({ cert: String(readPem(certFile)), key: String(readPem(keyFile)) });
  } catch (error) {
    const message = `${certFile} or ${keyFile} is damaged; delete both, and quord creates new ones at startup`;
    logger.error(message, { error: systemErrorText(error as Error) });
  }
}

/** Empty for sockets in the file system. */
function hostOf(url: string): string {
  const address = parseAddress(url);
  return address.kind === "tcp" ? address.host : "";
}

const isThere = (file: string): boolean => statSync(file, { throwIfNoEntry: false }) !== undefined;

/** Writes the file whole or not at all: part of a certificate would fail every later start. */
function write(file: string, text: string, mode: number): void {
  const unfinished = `${file}.tmp`;
  writeFileSync(unfinished, text, { mode, flush: true });
  renameSync(unfinished, file);
}
