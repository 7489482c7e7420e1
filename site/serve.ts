/** Serves a built site. VitePress's own preview would listen on every address of the machine. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".css": "text/css",
  ".js": "text/javascript",
  ".json": "application/json",
  ".svg": "image/svg+xml",
  ".png": "image/png",
};

/** Resolves with the address of the first page. The port 0 means any free port. */
export async function serveSite(dir: string, base: string, port: number): Promise<string> {
  const server = createServer(async ({ url = "" }, response) => {
    // The parser removes each `..`, and the path is not decoded, so it stays within `dir`.
    const path = URL.parse(url, "http://localhost")?.pathname.replace(/\/$/, "/index.html") ?? "";
    if (`${path}/` === base) return void response.writeHead(302, { location: base }).end();
    const file = path.startsWith(base) ? path.slice(base.length) : "";
    const found = await readFile(join(dir, file)).catch(() => undefined);
    const type = TYPES[found ? extname(file) : ".html"] ?? "application/octet-stream";
    response.writeHead(found ? 200 : 404, { "content-type": type });
    response.end(found ?? (await readFile(join(dir, "404.html")).catch(() => "")));
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}`;
}
