/** `npm run release`: archives, Debian packages, images, bills of materials and checksums. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ROOT } from "../../test/lib/binaries.ts";
import { writeArchive } from "./archive.ts";
import { writeDeb } from "./deb.ts";
import { type IfWithdrawn, renewPins } from "./debian-packages.ts";
import { buildExecutables } from "./executables.ts";
import { writeImage } from "./image.ts";
import { type Platform, PLATFORMS, platformName, releaseName } from "./platforms.ts";
import { sbomText } from "./sbom.ts";
import { needPackages, run, sha256 } from "./system.ts";
import type { Compression } from "./tar.ts";

const NAMES = PLATFORMS.map(platformName);

const USAGE = `usage: npm run release -- [--platform NAME]... [--light] [--loose-pins] [--built] [--out DIR]
       npm run release -- --renew-pins

  --platform NAME  ${NAMES.join(", ")}; all by default
  --light          compress little or not at all, and finish much sooner
  --loose-pins     for tests: replace pinned libraries that Debian has withdrawn
  --built          for tests: take dist/ as it is, since other tests may be running it
  --renew-pins     pin Debian's current libraries for the image, and build nothing
  --out DIR        the folder for the files; release by default`;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      platform: { type: "string", multiple: true, default: NAMES },
      light: { type: "boolean" },
      "loose-pins": { type: "boolean" },
      built: { type: "boolean" },
      "renew-pins": { type: "boolean" },
      out: { type: "string", default: join(ROOT, "release") },
      help: { type: "boolean" },
    },
  });
  if (values.help) return console.log(USAGE);
  const platforms = values.platform.map(findPlatform);
  if (process.arch !== "x64" || !existsSync("/etc/debian_version")) {
    throw new Error("releases are built on Debian for x64");
  }
  if (values["renew-pins"]) return renewPins();
  needPackages(["binutils", "xz-utils", ...platforms.flatMap(({ needs }) => needs)]);
  // The modes of the packed files depend on the umask.
  process.umask(0o022);
  if (!values.built) run([process.execPath, join(ROOT, "tools/build.ts")]);
  const out = resolve(values.out);
  mkdirSync(out, { recursive: true });
  const compression = values.light ? "light" : "best";
  const ifWithdrawn = values["loose-pins"] ? "replace" : "fail";
  for (const platform of platforms) await release(platform, out, compression, ifWithdrawn);
  const sums = readdirSync(out)
    .filter((name) => /^quord-v.*\.(xz|deb|tar|json)$/.test(name))
    .map((name) => `${sha256(readFileSync(join(out, name)))}  ${name}\n`);
  writeFileSync(join(out, "SHA256SUMS"), sums.join(""));
}

function findPlatform(name: string): Platform {
  const platform = PLATFORMS[NAMES.indexOf(name)];
  if (platform === undefined) throw new Error(`no platform ${name}; there are ${NAMES.join(", ")}`);
  return platform;
}

async function release(
  platform: Platform,
  out: string,
  compression: Compression,
  ifWithdrawn: IfWithdrawn,
): Promise<void> {
  const built = await buildExecutables(platform);
  const sizes = `server ${megabytes(built.server.length)}, tools ${megabytes(built.tools.length)}`;
  console.log(`${platformName(platform)}: ${sizes}`);
  const make = (extension: string, write: (path: string) => void): void => {
    const path = join(out, releaseName(platform) + extension);
    rmSync(path, { force: true });
    write(path);
    console.log(`  ${path}: ${megabytes(statSync(path).size)}`);
  };
  writeFileSync(join(out, `${releaseName(platform)}.cdx.json`), sbomText(built.nodeVersion));
  const archive = compression === "light" ? ".tar" : ".tar.xz";
  make(archive, (path) => writeArchive(path, platform, built, compression));
  if (platform.os !== "linux") return;
  make(".deb", (path) => writeDeb(path, platform, built, compression));
  make(".oci.tar", (path) => writeImage(path, platform, built, compression, ifWithdrawn));
}

function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6)} MB`;
}

await main().catch((error: Error) => {
  console.error(`release: ${error.message}`);
  process.exit(1);
});
