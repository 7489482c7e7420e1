/** Writes tar files that depend neither on the build machine's users nor on its order of files. */
import { run } from "./system.ts";

/** `light` is for tests: it is many times faster, and the files are several times as big. */
export type Compression = "best" | "light";

/** The time of all files, in seconds since 1970. */
export const BUILD_TIME: number = Number(
  process.env["SOURCE_DATE_EPOCH"] || Math.floor(Date.now() / 1000),
);

const XZ: Readonly<Record<Compression, string>> = {
  // Both executables contain the same Node. With a dictionary as large as one of them, xz stores
  // Node only once.
  best: "xz --threads=1 --lzma2=preset=6,dict=128MiB",
  light: "xz --threads=0 -0",
};

/** Runs tar in `dir`. The entries belong to the user and the group with the id `owner`. */
export function tar(dir: string, args: readonly string[], owner: number = 0): void {
  const owners = [`--owner=${owner}`, `--group=${owner}`, "--numeric-owner"];
  run(["tar", "--sort=name", `--mtime=@${BUILD_TIME}`, ...owners, ...args], { cwd: dir });
}

/** Packs `member` of `dir` into the file at the absolute path `out`. */
export function tarXz(dir: string, member: string, out: string, compression: Compression): void {
  tar(dir, ["--create", `--use-compress-program=${XZ[compression]}`, "--file", out, member]);
}
