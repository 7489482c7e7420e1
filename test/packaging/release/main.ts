/**
 * `npm run suite -- release-check [DIR] [--previous DEB]`: uses the linux-amd64 files of the release in
 * DIR as users do. Without DIR it first makes them from dist/, with light compression. The upgrade
 * starts from the package DEB, or else from the new package under an older version number.
 */
import { spawnSync } from "node:child_process";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { HOST, releaseName } from "../../../tools/release/platforms.ts";
import { needPackages } from "../../../tools/release/system.ts";
import { EXIT_SKIPPED, ROOT } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";

/** The checks use the default ports, and none of their processes may outlive them. */
const NAMESPACES = ["--net", "--pid", "--mount-proc", "--fork", "--kill-child"];

function step(program: string, args: readonly string[]): void {
  if (spawnSync(program, args, { cwd: ROOT, stdio: "inherit" }).status !== 0) process.exit(1);
}

const { values, positionals } = parseArgs({
  options: { previous: { type: "string" } },
  allowPositionals: true,
});
if (
  process.arch !== "x64" ||
  spawnSync("unshare", [...NAMESPACES, "dpkg", "--version"]).status !== 0
) {
  console.log("skipped: release-check needs Debian for x64, root and namespaces");
  process.exit(EXIT_SKIPPED);
}
needProgram("curl");
needProgram("prometheus");
needPackages(["adduser", "iproute2", "openssl", "systemd", "umoci"]);
const dir = resolve(positionals[0] ?? freshDir());
if (positionals.length === 0) {
  step(process.execPath, [
    "tools/release/main.ts",
    "--platform=linux-amd64",
    "--light",
    "--loose-pins",
    "--built",
    `--out=${dir}`,
  ]);
} else {
  // lintian brings a hundred packages and is slow, so it sees only real releases.
  needPackages(["lintian"]);
  step("lintian", ["--allow-root", "--fail-on=error", join(dir, `${releaseName(HOST)}.deb`)]);
}
process.env["QUORD_RELEASE"] = dir;
if (values.previous !== undefined) process.env["QUORD_PREVIOUS_DEB"] = resolve(values.previous);
step("unshare", [
  ...NAMESPACES,
  "sh",
  "-c",
  'ip link set lo up && "$0" --test --test-concurrency=1 --test-timeout=600000 "$1"',
  process.execPath,
  join(import.meta.dirname, "*.check.ts"),
]);
