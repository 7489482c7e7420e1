/** Volumes as folders, with the owners and modes that a kubelet gives them for an `fsGroup`. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { freshDir } from "../../../lib/processes.ts";
import type { VolumeSpec, WithData } from "./objects.ts";

/** Contents by file name. */
export type Files = Readonly<Record<string, Buffer>>;
/** The files of ConfigMaps and secrets, under keys such as `secrets/NAME`. */
export type Sources = Map<string, Files>;

export function sourcesOf(
  kinds: Record<"configMaps" | "secrets", ReadonlyMap<string, WithData>>,
): Sources {
  const sources: Sources = new Map();
  for (const [kind, objects] of Object.entries(kinds)) {
    const encoding = kind === "secrets" ? "base64" : "utf8";
    for (const [name, { data = {} }] of objects) {
      const files = Object.entries(data).map(([file, text]) => [file, Buffer.from(text, encoding)]);
      sources.set(`${kind}/${name}`, Object.fromEntries(files));
    }
  }
  return sources;
}

/** A volume's key in `Sources`, and the mode of its files; undefined for other kinds of volumes. */
export function sourceOf({
  configMap,
  secret,
}: VolumeSpec): { key: string; mode: number } | undefined {
  if (configMap) return { key: `configMaps/${configMap.name}`, mode: configMap.defaultMode };
  return secret && { key: `secrets/${secret.secretName}`, mode: secret.defaultMode };
}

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

export function emptyDir(dir: string, group: number): void {
  mkdirSync(dir, { recursive: true });
  own(dir, group, 0o2777);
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
    if (!readdirSync(dir).includes(name)) symlinkSync(join("..data", name), join(dir, name));
  }
  symlinkSync(basename(version), `${data}_tmp`);
  renameSync(`${data}_tmp`, data);
  if (old !== undefined) rmSync(join(dir, old), { recursive: true });
}
