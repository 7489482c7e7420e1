import { existsSync, readdirSync, readlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { readFileNow } from "../../common/files/index.ts";
import { system } from "../../common/system/index.ts";
import { lazyRoots, type Roots } from "../x509/index.ts";
import { tls } from "./late-modules.ts";

/**
 * Where Linux distributions keep their authorities. Go reads the first bundle that exists, and all
 * folders.
 */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const FOLDERS = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

let roots: Roots | undefined;

/** The authorities that are trusted if no CA file is given. As in Go, a process reads them once. */
export function systemAuthorities(): Roots {
  roots ??= readSystemAuthorities(process.env);
  return roots;
}

/**
 * The authorities of the operating system, and those in `NODE_EXTRA_CA_CERTS`. `SSL_CERT_FILE` and
 * `SSL_CERT_DIR` replace the usual places. Node's own list counts only on a system without
 * authorities and without these two variables. Unreadable files are passed over.
 */
export function readSystemAuthorities(env: NodeJS.ProcessEnv): Roots {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders, NODE_EXTRA_CA_CERTS: extra = "" } = env;
  const isChosen = Boolean(file || folders);
  const found =
    isChosen || system.isConfiguredInEtc
      ? readPlaces(file ? [file] : BUNDLES, folders ? folders.split(delimiter) : FOLDERS)
      : tls().getCACertificates("system");
  const texts = isChosen || found.length > 0 ? found : tls().rootCertificates;
  return lazyRoots([...texts, ...read(extra)]);
}

const read = (file: string): string[] => attempt(() => readFileNow(file).toString("latin1"));

function readPlaces(bundles: readonly string[], folders: readonly string[]): string[] {
  const files = [...bundles.filter(existsSync).slice(0, 1), ...folders.flatMap(filesIn)];
  return [...new Set(files)].flatMap(read);
}

/**
 * Lists a folder without its links to files in the same folder. OpenSSL makes such a link for each
 * certificate.
 */
function filesIn(folder: string): string[] {
  const files = attempt(() => readdirSync(folder))
    .flat()
    .map((name) => join(folder, name));
  return files.filter((file) => attempt(() => readlinkSync(file)).every((to) => to.includes("/")));
}

/** The result of `work`, or nothing if it throws. */
function attempt<T>(work: () => T): T[] {
  try {
    return [work()];
  } catch {
    return [];
  }
}
