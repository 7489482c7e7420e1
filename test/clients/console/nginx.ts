/** Real nginx in front of a console, as the manual's recipe says or as people set it up. */
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { Daemon } from "../../lib/daemon.ts";
import type { Pki } from "../../lib/pki.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { blocksOf } from "../../packaging/package/readme.ts";

/** The recipe's host. The fixture's browser takes it for 127.0.0.1. */
export const PROXY_HOST = "ops.example.com";

/** The recipe of the manual, in which only the two ports are replaced. */
export function recipe(ports: { readonly proxy: number; readonly console: number }) {
  const blocks = blocksOf(join(ROOT, "docs/guides/console.md")).map(({ language, code }) => ({
    language,
    code: code.replaceAll(
      /(?<=listen )443|(?<=127\.0\.0\.1:)8080|https:\/\/ops\.example\.com/g,
      (found) => {
        if (found === "8080") return `${ports.console}`;
        return found === "443" ? `127.0.0.1:${ports.proxy}` : `${found}:${ports.proxy}`;
      },
    ),
  }));
  const at = blocks.findIndex(({ language }) => language === "nginx");
  const flags = blocks[at - 1]!.code.replace("quordctl console", "").trim().split(/\s+/);
  return { flags, server: blocks[at]!.code };
}

/** Serves `server` blocks until it is disposed of. Relative paths begin in the folder of `pki`. */
export async function startNginx(
  pki: Pki,
  port: number,
  servers: string,
): Promise<AsyncDisposable> {
  pki.issue(PROXY_HOST, { hosts: `DNS:${PROXY_HOST}` });
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; gzip on; gzip_types *; ${temporary.join(" ")} ${servers} }`;
  writeFileSync(pki.path("nginx.conf"), config);
  const flags = ["-p", pki.folder, "-c", "nginx.conf", "-e", "stderr"];
  const nginx = await new Daemon(needProgram("nginx"), flags).until(() => isOpen(port));
  return { [Symbol.asyncDispose]: () => nginx.stop() };
}

function isOpen(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  return new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true)).once("error", () => resolve(false));
  }).finally(() => socket.destroy());
}
