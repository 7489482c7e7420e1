/**
 * Programs of Debian's releases, unpacked into the interop cache. They come from the mirror that
 * apt uses on this machine. Nothing is installed, and apt's own lists stay as they are.
 */
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { EXIT_SKIPPED, interopBin } from "./binaries.ts";

/** Debian 11, 12 and 13, which ship etcd 3.3.25, 3.4.23 and 3.5.16. */
export type Suite = "bullseye" | "bookworm" | "trixie";

const KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg";

/** The folder with `etcd`, `etcdctl` and, from trixie on, `etcdutl`. See `debianPrograms`. */
export function debianEtcd(suite: Suite): string {
  return debianPrograms(suite, ["etcd-server", "etcd-client"]);
}

/**
 * The folder with the programs that these packages have in `path`, without their dependencies.
 * Where the packages cannot be had, the command prints "skipped" and ends.
 */
export function debianPrograms(
  suite: Suite,
  packages: readonly string[],
  path = "usr/bin",
): string {
  const cache = join(interopBin(), "..", "debian");
  const folder = join(cache, `${suite}-${packages[0]}`);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  const work = mkdtempSync(join(cache, "work-"));
  try {
    unpack(suite, packages, work);
    if (!existsSync(folder)) renameSync(join(work, "root", path), folder);
  } catch (error) {
    console.log(`skipped: no ${packages[0]} of Debian ${suite}: ${(error as Error).message}`);
  }
  rmSync(work, { recursive: true });
  return existsSync(folder) ? folder : process.exit(EXIT_SKIPPED);
}

/** The line of sources.list(5) for a release. Throws if apt uses no mirror of Debian. */
export function aptSource(suite: Suite): string {
  const words = ["indextargets", "--no-release-info", "--format", "$(REPO_URI)"];
  const sources = execFileSync("apt-get", words, { encoding: "utf8", stdio: "pipe" });
  const mirror = sources.split("\n").find((uri) => /\/debian(\.list)?\/$/.test(uri));
  if (mirror === undefined) throw new Error("apt knows no mirror of Debian");
  return `deb [signed-by=${KEYRING}] ${mirror} ${suite} main`;
}

function unpack(suite: Suite, packages: readonly string[], work: string): void {
  const run = (program: string, ...words: string[]): string =>
    execFileSync(program, words, { cwd: work, encoding: "utf8", stdio: "pipe", timeout: 300_000 });
  for (const name of ["lists/partial", "cache", "parts"])
    mkdirSync(join(work, name), { recursive: true });
  writeFileSync(join(work, "sources.list"), `${aptSource(suite)}\n`);
  const options = [
    `Dir::Etc::SourceList=${work}/sources.list`,
    `Dir::Etc::SourceParts=${work}/parts`,
    `Dir::State::Lists=${work}/lists`,
    `Dir::Cache=${work}/cache`,
    "Dir::State::Status=/dev/null",
    "Acquire::Languages=none",
  ].flatMap((option) => ["-o", option]);
  run("apt-get", ...options, "update");
  run("apt-get", ...options, "download", ...packages);
  for (const name of readdirSync(work)) {
    if (name.endsWith(".deb")) run("dpkg-deb", "--extract", name, "root");
  }
}
