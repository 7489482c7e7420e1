/** Checks the options `user`, `token` and `tls`, and calls those that are functions. */
import { bytesToText } from "../../../common/base/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import {
  clientSide,
  followTlsFiles,
  type Reloaded,
  type TlsTexts,
} from "../../../wire/tls/index.ts";
import {
  type ClientTls,
  type Credentials,
  Deadline,
  StatusError,
  within,
} from "../../core/index.ts";
import type { ClientOptions, TlsOptions } from "../api/connection.ts";
import type { Bytes } from "../api/keys.ts";
import { bytesOf, checkNames, text } from "../arguments.ts";

const TLS_OPTIONS = ["ca", "cert", "key", "caFile", "certFile", "keyFile", "serverName"];
const PEM_START = "-----BEGIN ";

/** The limits for calling a function that the user has given as `user`, `token` or `tls`. */
interface Limits {
  readonly timeoutMs: number;
  /** Returns the signal that aborts when the client is closed. */
  readonly signal: () => AbortSignal;
}

/**
 * Turns the options `user` and `token` into credentials. If one is a function and fails, that
 * counts as an outage, so that watches and leases try again.
 */
export function loginOf(
  { user, token }: ClientOptions,
  limits: Limits,
  onFailure: (message: string) => void,
): Credentials {
  const hasToken = (token ?? "") !== "";
  if (user !== undefined && hasToken) throw new TypeError("give a user or a token, not both");
  const fail = ({ message }: Error): never => {
    onFailure(message);
    throw new StatusError(CODE.unavailable, message, true);
  };
  if (typeof user === "function")
    return { askCredentials: () => ask("user", user, checkUser, limits).catch(fail) };
  if (typeof token === "function")
    return { askCredentials: () => ask("token", token, checkToken, limits).catch(fail) };
  if (user === undefined) return hasToken ? { token: checkToken(token!) } : {};
  const { name, password } = checkUser(user);
  return { username: name, password };
}

/** Returns a function that gives the settings for the next connection. */
export function tlsOf(
  { tls }: ClientOptions,
  limits: Limits,
): () => Promise<ClientTls | undefined> {
  if (typeof tls === "function")
    return () => ask("tls", tls, (given) => followTls(given).current(), limits);
  const followed = tls ? followTls(tls) : undefined;
  return async () => followed?.fresh();
}

async function ask<T, R>(
  name: string,
  provide: () => T | Promise<T>,
  check: (given: T) => R,
  { timeoutMs, signal }: Limits,
): Promise<R> {
  const context = { signal: signal(), deadline: Deadline.in(timeoutMs) };
  const late = (): Error => new Error(`no answer in ${timeoutMs} ms`);
  try {
    return check(await within(Promise.resolve(provide()), context, late));
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new Error(`credentials: the function of the option ${name} failed: ${why}`, { cause });
  }
}

/** Unknown fields are allowed: both fields are required, so a misspelled one is noticed anyway. */
function checkUser(user: { name: string; password: string }): typeof user {
  if (!(user?.name && user.password)) throw new TypeError("user needs a name and a password");
  return { name: text(user.name, "user.name"), password: text(user.password, "user.password") };
}

/**
 * Returns the token without surrounding white space, because a token from a file often ends in a
 * line break. Throws a TypeError unless the rest is printable ASCII.
 */
function checkToken(given: string): string {
  const token = text(given, "token").trim();
  if (/^[ -~]+$/.test(token)) return token;
  throw new TypeError("token must be one line of printable ASCII");
}

function followTls(options: TlsOptions): Reloaded<ClientTls> {
  checkNames(options, TLS_OPTIONS);
  const files = {
    caFile: pathOf(options, "ca"),
    certFile: pathOf(options, "cert"),
    keyFile: pathOf(options, "key"),
  };
  const serverName = options.serverName ? text(options.serverName, "tls.serverName") : undefined;
  const inMemory = textsOf(options);
  return followTlsFiles(files, (texts) => ({ ...texts, ...inMemory, serverName }));
}

function pathOf(options: TlsOptions, part: "ca" | "cert" | "key"): string {
  const { [`${part}File` as const]: path = "" } = options;
  if (path === "") return path;
  const name = `tls.${part}`;
  if (options[part] !== undefined) throw new TypeError(`give ${name} or ${name}File, not both`);
  // If PEM were taken for a path, the error about the missing file could print a private key.
  if (text(path, `${name}File`).includes(PEM_START))
    throw new TypeError(`${name}File is a path; PEM belongs in ${name}`);
  return path;
}

function textsOf({ ca, cert, key }: TlsOptions): TlsTexts {
  if ((cert === undefined) !== (key === undefined))
    throw new TypeError("tls.cert and tls.key need each other");
  const texts = {
    ...(ca !== undefined && { authorities: [ca].flat().map((each) => pemOf(each, "tls.ca")) }),
    ...(cert !== undefined && {
      certificate: pemOf(cert, "tls.cert"),
      key: pemOf(key!, "tls.key"),
    }),
  };
  // This throws for a broken certificate, and for a key that does not fit.
  if (ca !== undefined || cert !== undefined) clientSide({ ...texts, unverified: true });
  return texts;
}

function pemOf(given: Bytes, name: string): string {
  const pem = bytesToText(bytesOf(given, name));
  if (pem.includes(PEM_START)) return pem;
  throw new TypeError(`${name} holds no PEM; a path belongs in ${name}File`);
}
