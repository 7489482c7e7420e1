/** The guest's disk: Debian, the service that runs the suite's scripts, and the files under test. */
import { realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { run, type Tree, writeTree } from "../../../tools/release/system.ts";
import { dropDir, freshDir } from "../../lib/processes.ts";
import { debianRoot } from "./cache.ts";

export interface Disk {
  /** The path of a raw image with one ext4 file system. */
  readonly image: string;
  readonly kernel: string;
}

/**
 * The guest's end of the second serial port. Each message ends in a NUL byte. The guest says
 * "booted", and then answers each script with its exit status, a space and its output.
 */
const SCRIPTS = String.raw`exec <> /dev/ttyS1 >&0
stty raw -echo
printf 'booted\0'
while IFS= read -rd '' script; do
  output=$(set -eo pipefail; exec < /dev/null 2>&1; eval "$script")
  printf '%s %s\0' $? "$output"
done
`;

const SCRIPTS_UNIT = `[Service]
User=root
WorkingDirectory=/root
ExecStart=bash /etc/scripts.sh
[Install]
WantedBy=multi-user.target
`;

const SETTINGS: Tree = {
  "etc/scripts.sh": SCRIPTS,
  "etc/systemd/system/scripts.service": SCRIPTS_UNIT,
  "etc/machine-id": `${"1".repeat(32)}\n`,
  "etc/hostname": "guest\n",
  "etc/hosts": "127.0.0.1 localhost guest\n",
  "etc/apt/sources.list": "",
  "etc/resolv.conf": "nameserver 127.0.0.1\n",
  // Without this setting, Docker gives its containers public name servers.
  "etc/docker/daemon.json": '{"dns": ["127.0.0.1"]}',
};

/** Makes a temporary disk. `files` lie over Debian's, and `/root` gets a copy of each of `paths`. */
export function makeDisk(files: Tree, paths: readonly string[]): Disk {
  const debian = debianRoot();
  const root = freshDir(dirname(debian));
  // The files are hard links into the cache, so they may be replaced, but never written.
  run(["cp", "--archive", "--link", `${debian}/.`, root]);
  run(["cp", "-R", "--remove-destination", `${writeTree({ ...SETTINGS, ...files })}/.`, root]);
  run(["cp", "-RL", "--remove-destination", ...paths, join(root, "root")]);
  const systemctl = ["chroot", root, "systemctl"] as const;
  run([...systemctl, "enable", "scripts"]);
  run([...systemctl, "mask", "getty.target", "timers.target", "e2scrub_reap"]);
  // Docker's socket starts these at the first use, which keeps the other boots short.
  run([...systemctl, "disable", "docker.service", "containerd"]);
  const image = join(freshDir(), "disk");
  run(["mke2fs", "-q", "-t", "ext4", "-d", root, image, "8G"]);
  dropDir(root);
  return { image, kernel: realpathSync(join(debian, "vmlinuz")) };
}
