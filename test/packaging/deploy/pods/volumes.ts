/** Volumes as folders, with the owners and modes that a kubelet gives them for an `fsGroup`. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { freshDir } from "../../../lib/processes.ts";
import type { Files } from "./chart.ts";

function own(path: string, group: number, mode: number): void {
  chownSync(path, 0, group);
  chmodSync(path, mode);
}

/** Makes a volume that looks like a new ext4 file system, and returns its path. */
export function newVolume(group: number): string {
  const dir = freshDir();
  own(dir, group, 0o2775);
  mkdirSync(join(dir, "lost+found"), 0o700);
  return dir;
}

/**
 * Writes the files of a ConfigMap or a secret into `dir`. As with a kubelet, each file is a link
 * into `..data`, which is a link to the present version, and an update replaces only that link.
 */
export function project(dir: string, files: Files, access: { group: number; mode: number }): void {
  const data = join(dir, "..data");
  const old = existsSync(data) ? readlinkSync(data) : undefined;
  mkdirSync(dir, { recursive: true });
  const version = mkdtempSync(join(dir, "..version-"));
  for (const folder of [dir, version]) own(folder, access.group, 0o2755);
  for (const [name, bytes] of Object.entries(files)) {
    writeFileSync(join(version, name), bytes);
    own(join(version, name), access.group, access.mode);
    if (old === undefined) symlinkSync(join("..data", name), join(dir, name));
  }
  symlinkSync(basename(version), `${data}_tmp`);
  renameSync(`${data}_tmp`, data);
  if (old !== undefined) rmSync(join(dir, old), { recursive: true });
}
