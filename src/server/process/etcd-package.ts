/** Debian's and Ubuntu's package of etcd deletes its data folder when it is purged. */
import { readFile, realpath } from "node:fs/promises";
import { resolve } from "node:path";
import type { Config } from "../config/index.ts";

interface EtcdPackage {
  /** The script that dpkg runs for a purge. It also stays after `apt remove`. */
  readonly script: string;
  readonly folder: string;
}

const DEBIAN: EtcdPackage = {
  script: "/var/lib/dpkg/info/etcd-server.postrm",
  folder: "/var/lib/etcd",
};

/**
 * Returns a warning if a purge of the package would delete the member's data or log, or a link
 * that leads to them. It sees neither through bind mounts nor out of a container. Never rejects.
 */
export async function purgeWarning(
  { dataDir, walDir }: Pick<Config, "dataDir" | "walDir">,
  { script, folder }: EtcdPackage = DEBIAN,
): Promise<string | undefined> {
  const commands = await readFile(script, "utf8").catch(() => "");
  if (!commands.includes(`rm -rf ${folder}`)) return undefined;
  for (const path of [resolve(dataDir), resolve(walDir || dataDir)]) {
    const target = await realpath(path).catch(() => path);
    if ([path, target].some((one) => `${one}/`.startsWith(`${folder}/`))) {
      return `purging the package etcd-server deletes ${folder}, and this member would lose ${path}: move it first, as docs/guides/moving.md says`;
    }
  }
  return undefined;
}
