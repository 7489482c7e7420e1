/** Images that the suites make themselves, because they reach no registry. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  needPackages,
  run,
  sha256,
  type Tree,
  writeTree,
} from "../../../../../tools/release/system.ts";
import { tar } from "../../../../../tools/release/tar.ts";

export const PAUSE = "localhost/pause:1";

/** The first process of a namespace gets only the signals that it handles. */
const PAUSE_SOURCE = `#include <signal.h>
#include <unistd.h>
int main(void) { signal(SIGTERM, _exit); pause(); }
`;

/** The path of the image whose process holds a pod's namespaces. */
export function pauseImage(): string {
  needPackages(["gcc", "libc6-dev"]);
  const cwd = writeTree({ "pause.c": PAUSE_SOURCE });
  run(["gcc", "-static", "-o", "pause", "pause.c"], { cwd });
  const files = { pause: { program: readFileSync(join(cwd, "pause")) } };
  return makeImage(PAUSE, files, { Entrypoint: ["/pause"] });
}

/** The path of a temporary archive in the format of `docker save`. `config` is that of OCI. */
export function makeImage(name: string, files: Tree, config: object): string {
  const layer = readFileSync(tarOf(files));
  const rootfs = { type: "layers", diff_ids: [`sha256:${sha256(layer)}`] };
  return tarOf({
    layer,
    config: JSON.stringify({ os: "linux", architecture: "amd64", config, rootfs }),
    "manifest.json": JSON.stringify([{ Config: "config", RepoTags: [name], Layers: ["layer"] }]),
  });
}

function tarOf(files: Tree): string {
  const dir = writeTree(files);
  tar(dir, ["--create", "--file", "all.tar", ...Object.keys(files)]);
  return join(dir, "all.tar");
}
