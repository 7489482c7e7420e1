import { hash } from "node:crypto";
import { extname } from "node:path";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import type { Fields, RequestHead } from "../../server/grpc-and-json/index.ts";
import { Problem, type Reply, shown } from "../../server/http-api/index.ts";
import { PROXY_ADVICE } from "./guard.ts";

/** Reads a file of the built page by its path in `dist/console/`; undefined if there is none. */
export type ReadPageFile = (path: string) => Promise<Buffer | undefined>;

const TYPES: Readonly<Record<string, string>> = {
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/**
 * A file name in which esbuild has put a digest of the contents. Such a file can be cached for
 * ever.
 */
const LASTING_NAME = /-[A-Z\d]{8}\.\w+$/;

/** The page may load nothing from other origins, and cannot turn strings into markup or code. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

const PAGE_FIELDS: Fields = {
  "Content-Type": "text/html; charset=utf-8",
  "Content-Security-Policy": POLICY,
  // A page that opens the console keeps no handle on its window.
  "Cross-Origin-Opener-Policy": "same-origin",
  // The console's URLs contain names of keys, so other sites get no referrer. "no-referrer" would
  // go too far: the browser would then send the origin "null".
  "Referrer-Policy": "same-origin",
};

/** Serves the files below `/assets/`, and `index.html` for a path of one segment without a dot. */
export class Page {
  readonly #read: ReadPageFile;
  readonly #basePath: string;
  /** The compressed files, by digest. There can be no more entries than built files. */
  readonly #zipped = new Map<string, Promise<Buffer>>();

  /** `basePath` is that of the external URL, or else "/". */
  constructor(read: ReadPageFile, basePath: string) {
    this.#basePath = basePath;
    this.#read = read;
  }

  /** Rejects with `Problem`. */
  async serve(head: RequestHead, reply: Reply): Promise<void> {
    if (head.method !== "GET" && head.method !== "HEAD") {
      throw new Problem(405, "this path takes GET, HEAD", { Allow: "GET, HEAD" });
    }
    const { rawPath } = head;
    if (/^\/[^/.]*$/.test(rawPath) || `${rawPath}/` === this.#basePath)
      await this.#servePage(reply);
    else if (rawPath.startsWith("/assets/")) await this.#serveAsset(head, reply);
    else throw new Problem(404, `there is no page ${shown(rawPath)}; ${PROXY_ADVICE}`);
  }

  async #servePage(reply: Reply): Promise<void> {
    const html = await this.#read("index.html");
    if (html === undefined) throw new Problem(500, "the page is not built; run: npm run build");
    // Relative URLs fit any path, unless the browser's address lacks the slash at its end.
    const base = this.#basePath === "/" ? "./" : this.#basePath;
    reply.send(200, PAGE_FIELDS, `${html}`.replaceAll('"./assets/', `"${base}assets/`));
  }

  async #serveAsset(head: RequestHead, reply: Reply): Promise<void> {
    const { rawPath } = head;
    const type = /^\/assets\/\w[\w.-]{0,99}$/.test(rawPath) ? TYPES[extname(rawPath)] : undefined;
    const file = type === undefined ? undefined : await this.#read(rawPath.slice(1));
    if (file === undefined) throw new Problem(404, `there is no file ${shown(rawPath)}`);
    const tag = `W/"${hash("sha256", file).slice(0, 16)}"`;
    const fields = {
      "Content-Type": type!,
      "Cache-Control": LASTING_NAME.test(rawPath) ? "max-age=31536000, immutable" : "no-cache",
      ETag: tag,
      Vary: "Accept-Encoding",
    };
    if (head.field("if-none-match") === tag) return reply.send(304, fields, "");
    const takesGzip = /\bgzip\b(?!;\s*q=0(?![.\d]*[1-9]))/.test(
      head.field("accept-encoding") ?? "",
    );
    if (!takesGzip) return reply.send(200, fields, file);
    if (!this.#zipped.has(tag)) this.#zipped.set(tag, promisify(gzip)(file, { level: 9 }));
    reply.send(200, { ...fields, "Content-Encoding": "gzip" }, await this.#zipped.get(tag)!);
  }
}
