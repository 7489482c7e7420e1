/** The inputs of the suite that do not change with the checkout. The interop cache keeps them. */
import { existsSync, globSync, mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { run, sha256 } from "../../../tools/release/system.ts";
import { interopBin } from "../../lib/binaries.ts";
import { say } from "../../lib/cluster/command.ts";
import { aptSource } from "../../lib/debian-etcd.ts";
import { checkOut } from "../../lib/earlier-quord.ts";
import { freshDir } from "../../lib/processes.ts";

const CACHE = join(interopBin(), "..", "machine");

const BOOTSTRAP = [
  "--variant=apt",
  // The kernel's package depends on a maker of initrds. The guest boots without an initrd.
  "--include=linux-image-cloud-amd64,tiny-initramfs",
  "--include=systemd-sysv,dbus,adduser,sudo,iproute2,curl,docker.io,docker-cli,docker-compose",
  // The guest has no network from which apt could get what quord's package depends on.
  "--include=libatomic1",
  "--dpkgopt=force-unsafe-io",
  '--customize-hook=chroot "$1" sh -c "cd /root && apt-get download etcd-server"',
  "trixie",
];

/** The root folder of Debian 13 with systemd and Docker. Its `/root` has the package of etcd. */
export function debianRoot(): string {
  return cached(`debian-${sha256(Buffer.from(BOOTSTRAP.join())).slice(0, 8)}`, (path) => {
    // The mounts of an interrupted mmdebstrap must be gone when its folder is removed.
    const isolated = ["unshare", "--mount", "env", "INITRD=No"] as const;
    run([...isolated, "mmdebstrap", ...BOOTSTRAP, path, aptSource("trixie")]);
  });
}

/** The path of the package or the image of a commit, as the tools of that commit make it. */
export function releaseFileOf(commit: string, extension: "deb" | "oci.tar"): string {
  return cached(`quord-${commit}.${extension}`, (path) => {
    const cwd = freshDir(CACHE);
    checkOut(commit, cwd);
    const flags = ["--platform=linux-amd64", "--light", "--loose-pins", "--built"];
    run(["npm", "run", "release", "--", ...flags], { cwd });
    renameSync(join(cwd, globSync(`release/*.${extension}`, { cwd })[0]!), path);
  });
}

/** Returns the path of an entry. `make` writes a missing one, which counts only when it is whole. */
function cached(name: string, make: (path: string) => void): string {
  const path = join(CACHE, name);
  if (existsSync(path)) return path;
  say(`making ${path}`);
  mkdirSync(CACHE, { recursive: true });
  const unfinished = join(freshDir(CACHE), name);
  make(unfinished);
  renameSync(unfinished, path);
  return path;
}
