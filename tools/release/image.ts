/** The container image, as a tar file in the OCI image layout. No daemon takes part. */
import { chmodSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { freshDir } from "../../test/lib/processes.ts";
import { commands, ETCD_NAMES, licenses } from "./contents.ts";
import type { IfWithdrawn } from "./debian-packages.ts";
import type { Executables } from "./executables.ts";
import { baseFiles, USER_ID } from "./image-base.ts";
import type { Linux } from "./platforms.ts";
import { sha256, type Tree, under, writeTree } from "./system.ts";
import { BUILD_TIME, type Compression, tar } from "./tar.ts";

const TAG = `v${QUORD_VERSION}`;
const MEDIA = "application/vnd.oci.image";
const SECOND_NS = 1e9;

/** The two folders that etcd's image has, and the one at which etcd's manual mounts a volume. */
const DATA_FOLDERS = ["./var/lib/etcd", "./var/etcd", "./etcd-data"];

/**
 * As in etcd's image there is no entry point: users name the program. No ETCD_* variable is set,
 * because the server refuses a flag whose variable is set, too.
 */
const CONFIG = {
  Cmd: ["/usr/local/bin/etcd"],
  Env: ["PATH=/usr/local/bin:/usr/bin"],
  User: `${USER_ID}:${USER_ID}`,
  WorkingDir: "/var/lib/etcd",
  Volumes: { "/var/lib/etcd": {} },
  ExposedPorts: { "2379/tcp": {}, "2380/tcp": {} },
  StopSignal: "SIGTERM",
  Healthcheck: {
    Test: ["CMD", "/usr/local/bin/etcdctl", "endpoint", "health"],
    Interval: 10 * SECOND_NS,
    Timeout: 10 * SECOND_NS,
    StartPeriod: 60 * SECOND_NS,
    Retries: 3,
  },
  Labels: {
    "org.opencontainers.image.title": "quord",
    "org.opencontainers.image.version": QUORD_VERSION,
  },
};

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

/** Writes the image `quord:vX.Y.Z` to `out`. It has two layers: the base, and quord. */
export function writeImage(
  out: string,
  platform: Linux,
  built: Executables,
  compression: Compression,
  ifWithdrawn: IfWithdrawn,
): void {
  const own = writeTree({
    ...under("usr/local/bin", { ...commands(built), ...ETCD_NAMES }),
    ...under("usr/share/doc/quord", licenses(built.nodeLicense)),
  });
  const base = writeTree(baseFiles(platform, ifWithdrawn));
  mkdirSync(join(base, "tmp"));
  chmodSync(join(base, "tmp"), 0o1777);
  const files = layout(platform, [layer(base, DATA_FOLDERS), layer(own, [])], compression);
  tar(writeTree(files), ["--create", "--file", out, ...Object.keys(files)]);
}

/** A tar file of `dir`, which belongs to root, and of empty folders that belong to the user. */
function layer(dir: string, userFolders: readonly string[]): Buffer {
  const file = join(freshDir(), "layer.tar");
  tar(dir, ["--create", "--file", file, "."]);
  for (const folder of userFolders) {
    mkdirSync(join(dir, folder));
    tar(dir, ["--append", "--file", file, folder], USER_ID);
  }
  return readFileSync(file);
}

function layout({ os, arch }: Linux, tars: readonly Buffer[], compression: Compression): Tree {
  const blobs: Record<string, Buffer> = {};
  const add = (type: string, bytes: Buffer): Descriptor => {
    const blob = { mediaType: `${MEDIA}.${type}`, digest: digestOf(bytes), size: bytes.length };
    blobs[pathOf(blob)] = bytes;
    return blob;
  };
  const level = compression === "best" ? 9 : 1;
  const layers = tars.map((bytes) => add("layer.v1.tar+gzip", gzipSync(bytes, { level })));
  const platform = { os, architecture: arch };
  const created = new Date(BUILD_TIME * 1000).toISOString();
  const rootfs = { type: "layers", diff_ids: tars.map(digestOf) };
  const config = add("config.v1+json", json({ ...platform, created, config: CONFIG, rootfs }));
  const manifest = add(
    "manifest.v1+json",
    json({ schemaVersion: 2, mediaType: `${MEDIA}.manifest.v1+json`, config, layers }),
  );
  const annotations = {
    "org.opencontainers.image.ref.name": TAG,
    // containerd wants the full form of the short name `quord`.
    "io.containerd.image.name": `docker.io/library/quord:${TAG}`,
  };
  return {
    "oci-layout": json({ imageLayoutVersion: "1.0.0" }),
    "index.json": json({ schemaVersion: 2, manifests: [{ ...manifest, platform, annotations }] }),
    // Docker's classic image store reads this file instead of the index.
    "manifest.json": json([
      { Config: pathOf(config), RepoTags: [`quord:${TAG}`], Layers: layers.map(pathOf) },
    ]),
    ...blobs,
  };
}

const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const digestOf = (bytes: Buffer): string => `sha256:${sha256(bytes)}`;
const pathOf = ({ digest }: Descriptor): string => `blobs/${digest.replace(":", "/")}`;
