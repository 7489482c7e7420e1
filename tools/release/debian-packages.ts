/** The Debian packages of the image. `debian-pins.json` has their versions and digests. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freshDir } from "../../test/lib/processes.ts";
import type { Linux } from "./platforms.ts";
import { run, sha256 } from "./system.ts";

export interface Pin {
  readonly version: string;
  readonly sha256: string;
}

/** Pins by the names of packages. */
export type Pins = Readonly<Record<string, Pin>>;

/**
 * What to do if a pinned version is gone: Debian withdraws a version when it publishes the next. A
 * release must then fail. A build for tests takes the current version, so that an update of Debian
 * does not fail a test.
 */
export type IfWithdrawn = "fail" | "replace";

const PINS_FILE = join(import.meta.dirname, "debian-pins.json");

export function readPins(): Record<Linux["arch"], Pins> {
  return JSON.parse(readFileSync(PINS_FILE, "utf8"));
}

/** Downloads the packages, and returns their paths. Throws if a digest differs from its pin. */
export function downloadPinned(apt: Apt, pins: Pins, ifWithdrawn: IfWithdrawn): string[] {
  return Object.entries(pins).map(([name, pin]) => {
    const spec = `${name}=${pin.version}`;
    if (!apt.versions(name).includes(pin.version)) {
      const problem = `apt no longer offers ${spec}; run: npm run release -- --renew-pins`;
      if (ifWithdrawn === "fail") throw new Error(problem);
      console.warn(`warning: the image gets the current ${name}, because ${problem}`);
      return apt.download(name);
    }
    const path = apt.download(spec);
    const digest = sha256(readFileSync(path));
    if (digest === pin.sha256) return path;
    throw new Error(`${spec} has the SHA-256 ${digest}, but ${pin.sha256} is pinned`);
  });
}

/** Pins the current version of each package, for all architectures. */
export function renewPins(): void {
  const all: Record<string, Record<string, Pin>> = readPins();
  for (const [arch, pins] of Object.entries(all)) {
    const apt = new Apt(arch);
    for (const name of Object.keys(pins)) {
      const path = apt.download(name);
      const version = run(["dpkg-deb", "--field", path, "Version"]).trim();
      pins[name] = { version, sha256: sha256(readFileSync(path)) };
      console.log(`${name}:${arch} ${version}`);
    }
  }
  writeFileSync(PINS_FILE, `${JSON.stringify(all, undefined, 2)}\n`);
}

/** The machine's sources, with fresh lists for one architecture. apt checks Debian's signature. */
export class Apt {
  readonly #options: readonly string[];

  /** `settings` are further lines of apt.conf(5), as `NAME=VALUE`. */
  constructor(arch: string, settings: readonly string[] = []) {
    const state = freshDir();
    mkdirSync(join(state, "lists/partial"), { recursive: true });
    this.#options = [
      `APT::Architecture=${arch}`,
      `APT::Architectures=${arch}`,
      `Dir::State::Lists=${state}/lists`,
      "Dir::State::Status=/dev/null",
      `Dir::Cache=${state}`,
      // Containers turn this cache off, and each call would parse the lists again.
      "Dir::Cache::pkgcache=packages.bin",
      "Acquire::Languages=none",
      ...settings,
    ].flatMap((option) => ["-o", option]);
    run(["apt-get", ...this.#options, "update"]);
  }

  versions(name: string): string[] {
    const records = run(["apt-cache", ...this.#options, "show", name]);
    return records.match(/(?<=^Version: ).+/gm) ?? [];
  }

  /** Downloads `NAME` or `NAME=VERSION`, and returns the path of the file. */
  download(spec: string): string {
    const dir = freshDir();
    run(["apt-get", ...this.#options, "download", spec], { cwd: dir });
    return join(dir, readdirSync(dir)[0]!);
  }
}
