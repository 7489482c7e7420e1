/** Runs checks of a release in namespaces. Each function ends the process if it fails. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { globSync } from "node:fs";
import { join } from "node:path";
import { HOST, type Platform, platformName } from "../../../tools/release/platforms.ts";
import { needPackages } from "../../../tools/release/system.ts";
import { EXIT_SKIPPED, ROOT } from "../../lib/binaries.ts";

/** The checks use the default ports, and none of their processes may outlive them. */
const NAMESPACES = ["--net", "--pid", "--mount-proc", "--fork", "--kill-child"];

export function step(program: string, args: readonly string[]): void {
  if (spawnSync(program, args, { cwd: ROOT, stdio: "inherit" }).status !== 0) process.exit(1);
}

/** Skips the suite unless machines can be booted here. */
export function needMachines(suite: string): void {
  if (
    process.arch !== "x64" ||
    spawnSync("unshare", [...NAMESPACES, "dpkg", "--version"]).status !== 0
  ) {
    console.log(`skipped: ${suite} needs Debian for x64, root and namespaces`);
    process.exit(EXIT_SKIPPED);
  }
  needPackages(["adduser", "iproute2", "systemd"]);
}

/** Makes a release from dist/, with light compression. */
export function buildRelease(dir: string, platforms: readonly Platform[] = [HOST]): void {
  step(process.execPath, [
    "tools/release/main.ts",
    ...platforms.map((platform) => `--platform=${platformName(platform)}`),
    "--light",
    "--loose-pins",
    "--built",
    `--out=${dir}`,
  ]);
}

/**
 * Runs the files that `pattern` matches from this folder, with the release in `dir`. Each file gets
 * its own network, because the kernel removes the links of stopped machines only later.
 */
export function runChecks(dir: string, pattern: string): void {
  process.env["QUORD_RELEASE"] = dir;
  const files = globSync(join(import.meta.dirname, pattern)).sort();
  assert.notDeepEqual(files, [], `no check matches ${pattern}`);
  const script = 'ip link set lo up && "$0" --test --test-timeout=600000 "$1"';
  const statuses = files.map((file) => {
    const args = [...NAMESPACES, "sh", "-c", script, process.execPath, file];
    return spawnSync("unshare", args, { cwd: ROOT, stdio: "inherit" }).status;
  });
  if (statuses.some((status) => status !== 0)) process.exit(1);
}
