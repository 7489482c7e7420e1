/**
 * Runs the release on an emulated machine: Debian 13 with its own kernel, systemd, Docker and a
 * kubelet. DIR has the release's files for linux-amd64. Without DIR they are first made from dist/.
 *
 *   npm run suite -- machine [DIR] [--only REGEXP]
 */
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { needPackages } from "../../../tools/release/system.ts";
import { ROOT } from "../../lib/binaries.ts";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { freshDir } from "../../lib/processes.ts";
import { buildRelease, needMachines } from "../release/checks.ts";
import { packageOf } from "./cache.ts";
import { COMPOSE } from "./compose.ts";
import { makeDisk } from "./disk.ts";
import { Guest, type Part } from "./guest.ts";
import { HARDENED } from "./hardening.ts";
import { CONTAINER } from "./image.ts";
import { nodeFiles } from "./kubernetes-node.ts";
import { MOVE } from "./move.ts";
import { PACKAGE } from "./package.ts";
import { DEB, IMAGE_FILE, LAST_RELEASE } from "./release.ts";
import { STATIC_POD } from "./static-pod.ts";

/** The parts share a guest, so each one frees the ports, and the first failure ends the run. */
const PARTS: Readonly<Record<string, Part>> = {
  package: PACKAGE,
  hardening: HARDENED,
  move: MOVE,
  image: CONTAINER,
  compose: COMPOSE,
  kubelet: STATIC_POD,
};

const LOGS = `journalctl --lines 60
  tail -n 30 /var/lib/docker/containers/*/*.log /var/log/pods/*/*/*.log 2> /dev/null || true`;

async function boot(given: string | undefined): Promise<Guest> {
  needMachines("machine");
  needPackages(["qemu-system-x86", "mmdebstrap", "e2fsprogs", "gcc", "libc6-dev"]);
  // The modes of the guest's files depend on the umask.
  process.umask(0o022);
  const files = nodeFiles();
  const dir = resolve(given ?? freshDir());
  if (given === undefined) buildRelease(dir);
  const release = [join(dir, DEB), join(dir, IMAGE_FILE), join(ROOT, "deploy")];
  const guest = await Guest.boot(makeDisk(files, [...release, packageOf(LAST_RELEASE)]));
  const versions = await guest.sh("uname -sr; dpkg-query --show systemd docker.io containerd");
  say(versions.replaceAll("\t", " ").replaceAll("\n", ", "));
  return guest;
}

await runCommand("machine", async () => {
  const { values, positionals } = parseArgs({
    options: { only: { type: "string", default: "" } },
    allowPositionals: true,
  });
  const parts = Object.entries(PARTS).filter(([name]) => new RegExp(values.only).test(name));
  if (parts.length === 0) return [`--only matches none of ${Object.keys(PARTS).join(", ")}`];
  const guest = await boot(positionals[0]);
  for (const [name, part] of parts) {
    for (const [claim, step] of Object.entries(part)) {
      try {
        await step(guest);
      } catch (error) {
        console.log(await guest.sh(LOGS).catch(() => "The guest gives no logs."));
        return [`${name}: ${claim}: ${(error as Error).stack}`];
      }
      say(`${name}: ${claim}`);
    }
  }
  return [];
});
