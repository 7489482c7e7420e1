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
import { releaseFileOf } from "./cache.ts";
import { COMPOSE } from "./compose.ts";
import { type Disk, makeDisk } from "./disk.ts";
import { Guest, type Part } from "./guest.ts";
import { HARDENED } from "./hardening.ts";
import { CONTAINER } from "./image.ts";
import { nodeFiles } from "./kubernetes-node.ts";
import { loadFiles, MEMORY } from "./memory.ts";
import { MOVE } from "./move.ts";
import { PACKAGE } from "./package.ts";
import { DEB, IMAGE_FILE, LAST_RELEASE } from "./release.ts";
import { STATIC_POD } from "./static-pod.ts";

/**
 * Each row has a guest, and the guests run at the same time. The parts of a row run in order, and
 * each one frees the ports for the next.
 */
const GUESTS: readonly Readonly<Record<string, Part>>[] = [
  { package: PACKAGE, hardening: HARDENED, move: MOVE, kubelet: STATIC_POD },
  { memory: MEMORY, image: CONTAINER, compose: COMPOSE },
];

const LOGS = `journalctl --lines 60
  tail -n 30 /var/lib/docker/containers/*/*.log /var/log/pods/*/*/*.log 2> /dev/null || true`;

function prepareDisk(given: string | undefined): Disk {
  needMachines("machine");
  needPackages(["qemu-system-x86", "mmdebstrap", "e2fsprogs"]);
  // The modes of the guest's files depend on the umask.
  process.umask(0o022);
  const files = { ...nodeFiles(), ...loadFiles() };
  const dir = resolve(given ?? freshDir());
  if (given === undefined) buildRelease(dir);
  const release = [join(dir, DEB), join(dir, IMAGE_FILE), join(ROOT, "deploy")];
  return makeDisk(files, [...release, releaseFileOf(LAST_RELEASE, "deb")]);
}

/** Boots a guest, and runs the parts up to the first failure. Returns that problem, or none. */
async function runParts(disk: Disk, parts: readonly [string, Part][]): Promise<string[]> {
  using guest = await Guest.boot(disk);
  for (const [name, part] of parts) {
    for (const [claim, step] of Object.entries(part)) {
      try {
        await step(guest);
      } catch (error) {
        say(`FAILED ${name}: ${claim}\n${(error as Error).stack}`);
        console.log(await guest.sh(LOGS).catch(() => "The guest gives no logs."));
        return [`${name}: ${claim}`];
      }
      say(`${name}: ${claim}`);
    }
  }
  return [];
}

await runCommand("machine", async () => {
  const { values, positionals } = parseArgs({
    options: { only: { type: "string", default: "" } },
    allowPositionals: true,
  });
  const only = new RegExp(values.only);
  const rows = GUESTS.map((row) => Object.entries(row).filter(([name]) => only.test(name)));
  const chosen = rows.filter((parts) => parts.length > 0);
  if (chosen.length === 0) return [`--only matches none of ${GUESTS.flatMap(Object.keys)}`];
  const disk = prepareDisk(positionals[0]);
  return (await Promise.all(chosen.map((parts) => runParts(disk, parts)))).flat();
});
