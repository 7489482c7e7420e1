/** The archive to unpack and run. */
import { commands, ETCD_NAMES, licenses, manual } from "./contents.ts";
import type { Executables } from "./executables.ts";
import { type Platform, releaseName } from "./platforms.ts";
import { ownFile, under, writeTree } from "./system.ts";
import { type Compression, tar, tarXz } from "./tar.ts";

/** Writes a tar.xz with one folder to `out`. A light one is a plain tar. */
export function writeArchive(
  out: string,
  platform: Platform,
  built: Executables,
  compression: Compression,
): void {
  const units = ["quord.service", "quord-backup.service"].map((name) => [
    name,
    ownFile(`debian/${name}`).toString().replace("/usr/bin/", "/usr/local/bin/"),
  ]);
  const files = {
    ...commands(built),
    ...ETCD_NAMES,
    ...licenses(built.nodeLicense),
    ...manual(),
    ...(platform.os === "linux" ? Object.fromEntries(units) : {}),
  };
  const name = releaseName(platform);
  const dir = writeTree(under(name, files));
  if (compression === "light") tar(dir, ["--create", "--file", out, name]);
  else tarXz(dir, name, out, compression);
}
