/**
 * Refuses settings that ask for protection, or name a place for the data, and would have no effect.
 * etcd starts with all of them, and at most logs a warning.
 */
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { TlsSettings } from "../../wire/tls/index.ts";
import type { Config } from "./config.ts";
import type { FileFlags } from "./file/config-file.ts";
import { keysOf } from "./file/config-file-fields.ts";
import { FLAGS, type FlagName, variableOf } from "./flag-table.ts";
import { valueProblem } from "./flag-values.ts";
import { type Environment, FlagError, type ParsedFlags } from "./flags.ts";
import { Settings } from "./settings.ts";

/** Whether only this machine can connect to a URL on which a member listens. */
export const isLocalUrl = (url: string): boolean =>
  /^(unix|https?:\/\/([^/@]*@)?(localhost|127\.[\d.]+|\[::1\]):)/i.test(url);

export const hasTls = (url: string): boolean => /^(https|unixs):/i.test(url);

const isOpenUrl = (url: string): boolean => !isLocalUrl(url) && !hasTls(url);

/**
 * Throws FlagError if a port beyond loopback would ignore a TLS setting. The URLs must be known, so
 * a member with a members file calls this when it has read its line.
 *
 * A cluster can still move to TLS step by step. A certificate alone allows `http` for clients
 * beside `https`. The files for peers allow `http`, because they also serve outgoing connections.
 */
export function checkProtection(config: Config): void {
  const { clientTls, peerTls, certs, listenPeerUrls } = config;
  const clientUrls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  const servesTls =
    clientUrls.some((url) => hasTls(url) && !isLocalUrl(url)) ||
    config.listenMetricsUrls.some(hasTls);
  refuseOpenUrls(clientUrls, {
    certs: certs !== "",
    "client-cert-auth": clientTls.clientCertAuth,
    "trusted-ca-file": clientTls.trustedCaFile !== "",
    ...limitsOf("client", clientTls),
    "cert-file": clientTls.certFile !== "" && !servesTls,
    "auto-tls": config.autoTls.client && !servesTls,
  });
  refuseOpenUrls(listenPeerUrls, {
    [certs === "" ? "peer-client-cert-auth" : "certs"]: peerTls.clientCertAuth,
    ...limitsOf("peer", peerTls),
  });
  if (certs !== "") return;
  refuseUnusedLimits("client", clientUrls, clientTls);
  refuseUnusedLimits("peer", listenPeerUrls, peerTls);
  refusePublicAuthorities("", clientUrls, clientTls);
  refusePublicAuthorities("peer-", listenPeerUrls, peerTls);
}

type Side = "client" | "peer";

/** Whether each of some flags is in effect. An error names the first one that is. */
type InEffect = Readonly<Record<string, boolean>>;

const firstOf = (flags: InEffect): string | undefined =>
  Object.keys(flags).find((name) => flags[name]);

/** The flags that refuse some of the certificates that the authorities have signed. */
function limitsOf(side: Side, tls: TlsSettings): InEffect {
  return {
    [`${side}-cert-allowed-cn`]: tls.allowedNames.length > 0,
    [`${side}-cert-allowed-hostname`]: tls.allowedHosts.length > 0,
    [`${side}-crl-file`]: tls.crlFile !== "",
  };
}

function refuseOpenUrls(urls: readonly string[], flags: InEffect): void {
  const url = urls.find(isOpenUrl);
  const flag = firstOf(flags);
  if (url === undefined || flag === undefined) return;
  throw new FlagError(
    `--${flag} does not protect ${url}, where anybody on the network could connect without TLS; ` +
      `listen on ${url.replace(/^http/i, "https")}, or drop --${flag}`,
  );
}

function refuseUnusedLimits(side: Side, urls: readonly string[], tls: TlsSettings): void {
  const flag = firstOf(limitsOf(side, tls));
  const asksForCertificates = tls.clientCertAuth || tls.trustedCaFile !== "";
  if (flag === undefined || asksForCertificates || urls.every(isLocalUrl)) return;
  const authorities = side === "peer" ? "peer-trusted-ca-file" : "trusted-ca-file";
  throw new FlagError(
    `--${flag} keeps nobody out, because the port asks for no certificates; ` +
      `add --${authorities}, or drop --${flag}`,
  );
}

/**
 * Without a file of authorities, a port trusts the system's, which sign for anybody. SSL_CERT_FILE
 * is no exception, because many images set it to the system's file.
 */
function refusePublicAuthorities(prefix: string, urls: readonly string[], tls: TlsSettings): void {
  if (!tls.clientCertAuth || tls.trustedCaFile !== "" || urls.every(isLocalUrl)) return;
  throw new FlagError(
    `--${prefix}client-cert-auth keeps nobody out who has a certificate of a public authority; ` +
      `name your own authority in --${prefix}trusted-ca-file`,
  );
}

/** Bitnami's scripts export variables for their own use, and turn authentication on themselves. */
const isUnderBitnami = (env: Environment): boolean => Boolean(env["BITNAMI_APP_NAME"]);

/** The variable that makes its author expect a password for root, although it sets none. */
export function rootPasswordVariable(env: Environment): string | undefined {
  if (isUnderBitnami(env)) return undefined;
  return ["ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"].find((variable) => env[variable]);
}

/** Why a member with that variable does not serve while authentication is off. */
export function rootPasswordProblem(variable: string): string {
  return (
    `${variable} sets no password, and authentication is off, so anybody could write; ` +
    "start without the variable, and run `quordctl user add root` and `quordctl auth enable`"
  );
}

/** The flags that protect a member, or say where its data and its cluster are. */
const ESSENTIAL =
  /^(certs|(data|wal)-dir|members-file|expected-cluster-id|founding-host|host-whitelist|listen-(client|peer).*|tls-.*|cipher-suites|(peer-|client-)*(cert|key|crl|trusted-ca|auto-tls).*)$/;

/** The names that etcd 3.3 had for two of those flags. */
const FORMER_NAMES: Readonly<Partial<Record<FlagName, string>>> = {
  "trusted-ca-file": "ca-file",
  "peer-trusted-ca-file": "peer-ca-file",
};

/**
 * Throws FlagError for an essential setting that the configuration file overrides, or has in a
 * place where it does not count. Units and images set variables as defaults, so a variable yields
 * to a value in the file.
 */
export function checkOverridden(line: ParsedFlags, env: Environment, file: FileFlags): void {
  const used = new Settings(file);
  for (const name of Object.keys(FLAGS).filter((one) => ESSENTIAL.test(one)) as FlagName[]) {
    // A port with an authority demands certificates anyway, and a peer's certificate names no user.
    if (name === "peer-client-cert-auth" && used.text("peer-trusted-ca-file") !== "") continue;
    const refuseIfLost = (value: string | undefined, problem: string): void => {
      if (!value || valueProblem(FLAGS[name], value) !== undefined) return;
      const asked = new Settings({ ...line, values: new Map([[name, value]]) });
      if (isLost(name, { asked, used })) throw new FlagError(problem);
    };
    const isInFile = used.isSet(name) && used.text(name) !== "" && used.text(name) !== "false";
    const beside = `does not count beside --config-file${wayOut(name, used)}`;
    for (const alias of [name, ...(FORMER_NAMES[name] ? [FORMER_NAMES[name]] : [])]) {
      const variable = variableOf(alias);
      refuseIfLost(line.given.values.get(alias), `--${alias} ${beside}`);
      if (!isInFile && !isUnderBitnami(env)) refuseIfLost(env[variable], `${variable} ${beside}`);
      for (const part of file.ignored) refuseIfLost(part.get(alias), ignoredProblem(alias));
    }
    const key = file.unusedKeys.find((one) => isKeyFor(name, one));
    if (key === undefined || isInFile) continue;
    throw new FlagError(
      `the key ${key} does not count in that place of the configuration file, or in that spelling; ` +
        whereToSet(name),
    );
  }
}

function ignoredProblem(flag: string): string {
  return (
    `a value for ${flag} does not count in a later document or under a repeated key; ` +
    "write the configuration file as one document that has each key once"
  );
}

/** Whether the author of an unknown key, such as `tls.key_file` or `ETCD_KEY_FILE`, meant a flag. */
function isKeyFor(name: FlagName, path: string): boolean {
  const key = path.split(".").at(-1)!.toLowerCase().replaceAll("_", "-");
  return [key, key.replace(/^etcd-/, ""), `client-cert-${key}`].includes(name);
}

function isLost(name: FlagName, { asked, used }: { asked: Settings; used: Settings }): boolean {
  if (name.startsWith("listen-"))
    return used.urls(name).some(isOpenUrl) && !asked.urls(name).some(isOpenUrl);
  if (name === "data-dir") return resolve(asked.text(name)) !== resolve(used.dataDir);
  if (FLAGS[name].kind === "bool") return asked.isOn(name) && !used.isOn(name);
  return asked.differs(name) && !isDeepStrictEqual(asked.list(name), used.list(name));
}

/** A member may already have data where the file says, and would not find it after a change. */
function wayOut(name: FlagName, used: Settings): string {
  if (name !== "data-dir") return `; ${whereToSet(name)}`;
  return `, so the data would be in ${resolve(used.dataDir)}; drop it, and set data-dir in the file`;
}

/** The key of a flag can have another name: that of `--peer-crl-file` is `CRLFile`. */
function whereToSet(name: FlagName): string {
  const keys = keysOf(name);
  if (keys === undefined) return "the file has no such setting, so drop it, or use only flags";
  const place = keys.length === 1 ? "at the top of the file" : `under ${keys[0]} in the file`;
  return `set ${keys.at(-1)} ${place}, or drop the setting`;
}
