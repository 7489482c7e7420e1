/** Reads the files of TLS, and reads them again after each change. */
import { systemErrorText } from "../../common/base/index.ts";
import { type ReadFile, readFileNow } from "../../common/files/index.ts";
import type { ConnectionLogger } from "../sockets/index.ts";
import {
  chainProblem,
  checkComplete,
  decodePem,
  type KeyPair,
  parseAuthorities,
  parseCertificate,
  parseKeyPair,
  pemBlocks,
  pemText,
  type Pool,
  type Purpose,
  revokedSerials,
  usableAuthorities,
} from "../x509/index.ts";
import { type LoadContext, Reloaded } from "./reloaded.ts";
import { systemAuthorities } from "./system-authorities.ts";
import { newContext } from "./context.ts";

/** The paths of a certificate and its key. An empty text means no file. */
interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface TlsFiles extends PairFiles {
  readonly caFile: string;
}

/** Contents of PEM files. */
export interface TlsTexts {
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
  /** Undefined means the system's authorities; an empty list trusts no server. */
  readonly authorities?: string | readonly string[] | undefined;
}

const FIRST: LoadContext = { read: readFileNow, isReload: false };

/** Reads the files of a client that is not a member. Throws with etcd's texts if one is invalid. */
export function readTlsFiles(files: TlsFiles, context = FIRST): TlsTexts {
  const { certFile, keyFile, caFile } = files;
  const pair = certFile + keyFile === "" ? undefined : readKeyPair(files, context);
  const roots = caFile === "" ? undefined : readAuthorities(caFile, context);
  return {
    ...(pair && { certificate: pair.cert, key: pair.key }),
    ...(roots && { authorities: roots.certificates.map(({ der }) => pemText(der)) }),
  };
}

/**
 * Like `readTlsFiles`, but the result can be refreshed, for a client that may outlive its
 * certificate. `complete` turns each version of the files into the client's settings, and may
 * refuse a version by throwing.
 */
export function followTlsFiles<T extends object>(
  files: TlsFiles,
  complete: (texts: TlsTexts) => T,
  logger?: ConnectionLogger,
): Reloaded<T> {
  const followed = new Reloaded({
    files: [files.certFile, files.keyFile, files.caFile].filter(Boolean),
    load: (context) => complete(readTlsFiles(files, context)),
    logger,
  });
  followed.current();
  return followed;
}

/** The certificates in a file that may hold other blocks, too. Throws if it cannot be read. */
export function readUsableAuthorities(file: string, read: ReadFile = readFileNow): string[] {
  return usableAuthorities(decodePem(read(file))).map(({ der }) => pemText(der));
}

/**
 * Why the files cannot be used, or why the authorities in `caFile` (or else the system's) would not
 * accept the certificate now; undefined if all is well.
 */
export function tlsFilesProblem(files: TlsFiles, purpose: Purpose): string | undefined {
  try {
    const pair = readKeyPair(files, FIRST);
    const roots = files.caFile === "" ? systemAuthorities() : readAuthorities(files.caFile, FIRST);
    const sent = pemBlocks(pair.cert).map(({ der }) => parseCertificate(der));
    const problem = chainProblem(sent, { ...purpose, roots, nowMs: Date.now() });
    if (problem === undefined) checkWithOpenSsl(pair);
    return problem;
  } catch (error) {
    return systemErrorText(error as Error);
  }
}

/** A certificate with its key; undefined if both paths are empty. */
export function keyPairIn(
  pair: PairFiles,
  logger: ConnectionLogger | undefined,
): Reloaded<KeyPair> | undefined {
  if (pair.certFile + pair.keyFile === "") return undefined;
  const files = [pair.certFile, pair.keyFile].filter(Boolean);
  return new Reloaded({ files, logger, load: (context) => readKeyPair(pair, context) });
}

/** The certificates of trusted authorities; undefined if the path is empty. */
export function authoritiesIn(
  file: string,
  logger: ConnectionLogger | undefined,
): Reloaded<Pool> | undefined {
  if (file === "") return undefined;
  return new Reloaded({
    files: [file],
    logger,
    load: (context) => readAuthorities(file, context),
  });
}

/** The serial numbers on the revocation lists of a file; undefined if the path is empty. */
export function revocationsIn(
  file: string,
  logger: ConnectionLogger | undefined,
): Reloaded<Set<string>> | undefined {
  if (file === "") return undefined;
  return new Reloaded({ files: [file], logger, load: ({ read }) => revokedSerials(read(file)) });
}

/**
 * Reads a certificate with its key, and throws if they are invalid. A reload is stricter, because
 * the old pair can stay in use: it also refuses a half-written certificate file, and a pair that
 * OpenSSL cannot use.
 */
function readKeyPair({ certFile, keyFile }: PairFiles, { read, isReload }: LoadContext): KeyPair {
  if (certFile === "" || keyFile === "") {
    throw new Error(
      `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`,
    );
  }
  const [cert, key] = [decodePem(read(certFile)), decodePem(read(keyFile))];
  const pair = parseKeyPair({ cert, key });
  if (isReload) {
    checkComplete(cert);
    checkWithOpenSsl(pair);
  }
  return pair;
}

/** Throws if OpenSSL refuses to present this pair, for example because the key is too short. */
function checkWithOpenSsl(pair: KeyPair): void {
  newContext({ side: "client", pair });
}

function readAuthorities(file: string, { read, isReload }: LoadContext): Pool {
  const pem = decodePem(read(file));
  if (isReload) checkComplete(pem);
  return parseAuthorities(pem);
}

/**
 * Reads a PEM file in any encoding that an editor may save. Throws the system's error with the
 * path.
 */
export function readPem(file: string, read: ReadFile = readFileNow): Buffer {
  return Buffer.from(decodePem(read(file)));
}
