/**
 * Isolates a test as if it had a machine of its own: it gets a network namespace, and private
 * copies of the files for name resolution, such as `/etc/hosts`. Needs root, util-linux and
 * iproute2.
 */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freshDir } from "./processes.ts";

/** This variable is "yes" in a process that has mounts and a network of its own. */
export const WITHIN = "QUORD_TEST_MACHINE";
const FILES = {
  hosts: "/etc/hosts",
  resolver: "/etc/resolv.conf",
  sources: "/etc/nsswitch.conf",
} as const;

/** Whether this process runs in the namespaces that `runWithin` makes. */
export const isWithin = (): boolean => process.env[WITHIN] === "yes";

/**
 * Runs this program again in new mount and network namespaces. Returns its exit status, or
 * undefined if namespaces cannot be made.
 */
export function runWithin(): number | undefined {
  if (spawnSync("unshare", ["-m", "-n", "ip", "link"], { stdio: "ignore" }).status !== 0)
    return undefined;
  const command = ["-m", "-n", process.execPath, ...process.argv.slice(1)];
  const env = { ...process.env, [WITHIN]: "yes" };
  return spawnSync("unshare", command, { stdio: "inherit", env }).status ?? 1;
}

/** Runs a command, which is split at spaces. If it fails, throws with its status and stderr. */
export function must(command: string): string {
  const [program = "", ...args] = command.split(" ");
  const { error, status, signal, stdout, stderr } = spawnSync(program, args, { encoding: "utf8" });
  if (error === undefined && status === 0) return stdout;
  throw new Error(`${command}: ${error?.message ?? signal ?? `status ${status}`} ${stderr ?? ""}`);
}

export class Machine {
  readonly #files: Readonly<Record<keyof typeof FILES, string>>;

  constructor() {
    const dir = freshDir();
    this.#files = {
      hosts: join(dir, "hosts"),
      resolver: join(dir, "resolver"),
      sources: join(dir, "sources"),
    };
    for (const [name, path] of Object.entries(FILES)) {
      const own = this.#files[name as keyof typeof FILES];
      writeFileSync(own, "");
      must(`mount --bind ${own} ${path}`);
    }
    this.sources = "files dns";
    must("ip link set dev lo up");
  }

  /** Lines of `/etc/hosts`. */
  set hosts(lines: readonly string[]) {
    writeFileSync(this.#files.hosts, lines.map((line) => `${line}\n`).join(""));
  }

  /** The sources of hosts in `/etc/nsswitch.conf`. */
  set sources(sources: string) {
    writeFileSync(this.#files.sources, `passwd: files\ngroup: files\nhosts: ${sources}\n`);
  }

  /** Lines of `/etc/resolv.conf`. */
  set resolver(lines: readonly string[]) {
    writeFileSync(this.#files.resolver, lines.map((line) => `${line}\n`).join(""));
  }
}
