/** Paths of the programs under test and of the real ones that they are compared with. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

/** The two programs that tests compare. */
export type Kind = "quord" | "etcd";

/** The root folder of the checkout. */
export const ROOT = resolve(import.meta.dirname, "../..");

/**
 * The folder into which `npm run interop` builds etcd, its tools and the other reference programs
 * (the "peers").
 */
export function interopBin(): string {
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  return process.env["QUORD_INTEROP_BIN"] || join(cache, "quord-interop", "bin");
}

/** The path of a program that `npm run interop` builds, or undefined if it was never built. */
export function peer(name: string): string | undefined {
  const path = join(interopBin(), name);
  return existsSync(path) ? path : undefined;
}

/** Folder of a Go module whose files tests read, or undefined before `npm run interop`. */
export function moduleFolder(name: string): string | undefined {
  const link = join(interopBin(), "..", `${name}.path`);
  const path = existsSync(link) ? readFileSync(link, "utf8").trim() : "";
  return existsSync(path) ? path : undefined;
}

/** The exit code of a check that was skipped because a program that it needs is missing. */
export const EXIT_SKIPPED = 77;

/** Like `peer`, but if the program is missing, prints "skipped" and ends the process. */
export function needPeer(name: string): string {
  const path = peer(name);
  if (path !== undefined) return path;
  console.log(`skipped: ${name} not found; run: npm run interop`);
  process.exit(EXIT_SKIPPED);
}

/**
 * Like `needPeer`, for a program that `npm run interop` builds only on demand. Builds the program
 * first, unless it was built from the present module. A failed build ends the process.
 */
export function buildPeer(name: "kwok" | "kube-apiserver"): string {
  const args = [join(ROOT, "tools", "interop.ts"), name];
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
  return needPeer(name);
}

/**
 * The server program of a kind. QUORD_BIN replaces quord by another program: with etcd's own path,
 * a comparison must find no difference, which proves the comparison itself.
 */
export function serverProgram(kind: Kind): string {
  if (kind === "etcd") return needPeer("etcd");
  return process.env["QUORD_BIN"] || join(ROOT, "bin", "quord");
}

/** The client program of a kind. QUORDCTL_BIN replaces quordctl. */
export function ctlProgram(kind: Kind): string {
  if (kind === "etcd") return needPeer("etcdctl");
  return process.env["QUORDCTL_BIN"] || join(ROOT, "bin", "quordctl");
}

/** The path of quordutl or etcdutl. QUORDUTL_BIN replaces quordutl. */
export function utlProgram(kind: Kind): string {
  if (kind === "etcd") return needPeer("etcdutl");
  return process.env["QUORDUTL_BIN"] || join(ROOT, "bin", "quordutl");
}
