/** The build machine: its programs and its files. */
import { execFileSync, type ExecFileSyncOptions, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { freshDir } from "../../test/lib/processes.ts";
import type { Command } from "../snapshot/member.ts";

const TIMEOUT_MS = 1_800_000;

/** Runs a command and returns its standard output. Throws with its standard error if it fails. */
export function run([program, ...args]: Command, options: ExecFileSyncOptions = {}): string {
  const usual = { stdio: "pipe", timeout: TIMEOUT_MS, maxBuffer: Infinity } as const;
  return execFileSync(program, args, { ...usual, ...options, encoding: "utf8" });
}

/** Installs the Debian packages that are missing. Without root, throws with the command to run. */
export function needPackages(names: readonly string[]): void {
  const missing = names.filter((name) => {
    const { stdout } = spawnSync("dpkg-query", ["-W", "-f=${db:Status-Status} ", name]);
    return !String(stdout).split(" ").includes("installed");
  });
  if (missing.length === 0) return;
  const install: Command = ["apt-get", "install", "-y", "--no-install-recommends", ...missing];
  if (process.getuid!() !== 0) throw new Error(`run first: sudo ${install.join(" ")}`);
  console.log(install.join(" "));
  run(["apt-get", "update"]);
  run(install, { env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" } });
}

/** The contents of a file, those of an executable file, or the target of a symbolic link. */
export type Entry = string | Buffer | { readonly program: Buffer } | { readonly link: string };

/** Entries by their relative paths. */
export type Tree = Readonly<Record<string, Entry>>;

/** The same entries, in a folder. */
export function under(folder: string, tree: Tree): Tree {
  return Object.fromEntries(Object.entries(tree).map(([path, one]) => [join(folder, path), one]));
}

/** Writes the entries into a temporary folder, and returns its path. */
export function writeTree(tree: Tree): string {
  const root = join(freshDir(), "tree");
  for (const [name, entry] of Object.entries(tree)) {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    if (typeof entry === "string" || Buffer.isBuffer(entry)) writeFileSync(path, entry);
    else if ("link" in entry) symlinkSync(entry.link, path);
    else writeFileSync(path, entry.program, { mode: 0o755 });
  }
  return root;
}

/** Reads a file by its path from this folder. */
export function ownFile(path: string): Buffer {
  return readFileSync(join(import.meta.dirname, path));
}

/** The SHA-256 of the bytes, in hexadecimal. */
export function sha256(bytes: Buffer): string {
  return createHash("sha256").update(bytes).digest("hex");
}
