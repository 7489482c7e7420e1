/** Programs of the system that checks use as a user does. `tools/system-programs.ts` installs them. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { EXIT_SKIPPED } from "./binaries.ts";

/** Each program, and the Debian package that has it. */
export const SYSTEM_PROGRAMS = {
  chromium: "chromium",
  curl: "curl",
  dig: "bind9-dnsutils",
  dnsmasq: "dnsmasq-base",
  dnsperf: "dnsperf",
  "docker-compose": "docker-compose",
  haproxy: "haproxy",
  ip: "iproute2",
  jq: "jq",
  nft: "nftables",
  nginx: "nginx-light",
  prometheus: "prometheus",
  promtool: "prometheus",
  rsync: "rsync",
  strace: "strace",
  tc: "iproute2",
  vde_switch: "vde-switch",
  wirefilter: "vde-wirefilter",
} as const;

/** Debian 12's versions of these programs are too old, so the machine must bring them. */
const TOOLCHAINS = { mvn: "Java 25 and Maven 3.10", python3: "Python 3.15" } as const;

export type SystemProgram = keyof typeof SYSTEM_PROGRAMS | keyof typeof TOOLCHAINS;

/** The path of a program, if it is installed. Debian keeps servers outside a user's PATH. */
export function findProgram(name: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"];
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

/** The path of a program. Without that program the command prints "skipped" and ends. */
export function needProgram(name: SystemProgram): string {
  const path = findProgram(name);
  if (path !== undefined) return path;
  const toolchains: Partial<Record<SystemProgram, string>> = TOOLCHAINS;
  const advice =
    name in toolchains
      ? `install ${toolchains[name]}`
      : "run as root: npx node tools/system-programs.ts";
  console.log(`skipped: ${name} not found; ${advice}`);
  process.exit(EXIT_SKIPPED);
}

/** Installs packages of Debian. Without root and apt the command prints "skipped" and ends. */
export function installPackages(names: readonly string[]): void {
  if (process.getuid?.() !== 0 || findProgram("apt-get") === undefined) {
    console.log(`skipped: installing ${names.join(", ")} needs root and apt`);
    process.exit(EXIT_SKIPPED);
  }
  console.log(`installing ${names.join(", ")}`);
  apt("update");
  apt("install", "--yes", "--no-install-recommends", ...names);
}

/** The checks start their own servers. These variables keep the packages from starting theirs. */
const QUIET = { DEBIAN_FRONTEND: "noninteractive", RUNLEVEL: "1", SYSTEMD_OFFLINE: "1" };

function apt(...words: string[]): void {
  const env = { ...process.env, ...QUIET };
  execFileSync("apt-get", ["-qq", ...words], { env, stdio: ["ignore", "ignore", "inherit"] });
}

/** Flags that turn off Chromium's own background traffic. */
export const QUIET_CHROMIUM: readonly string[] = [
  "--disable-gpu",
  "--disable-quic",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-first-run",
];
