/** Finds a directory for the agent's own files, if its settings name none. */
import * as fs from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { ifMissing } from "./calls.ts";

/** Others may pass through, as a `check` that changes its user must, but list nothing. */
export const STATE_MODE = 0o711;
const NAME = "quord-agent";
/** The `f_type` of overlayfs and of tmpfs, from statfs(2). */
const VOLATILE_TYPES = new Set([0x794c7630, 0x01021994]);

/** Windows has no such number. */
const uid = (): number | undefined => process.geteuid?.();

/** The first usual place that this user may write. It need not exist yet. */
export async function defaultStateDir(): Promise<string> {
  const homes = [
    process.env["XDG_STATE_HOME"],
    uid() === 0 ? "/var/lib" : undefined,
    // A container's user may have no line in /etc/passwd.
    await Promise.try(() => join(homedir(), ".local", "state")).catch(() => undefined),
  ];
  for (const home of homes)
    if (home && isAbsolute(home) && (await isUsable(join(home, NAME)))) return join(home, NAME);
  for (const shared of ["/var/tmp", tmpdir(), "/dev/shm"]) {
    const dir = await ownFolderIn(shared);
    if (dir !== undefined) return dir;
  }
  throw new Error("the agent finds no directory for its own files: set state-dir");
}

/**
 * The folder in a state directory for this user's targets. A second user, such as root in a run
 * with `--once`, gets its own, or one agent would leave files that the other cannot read.
 */
export async function targetsIn(dir: string): Promise<string> {
  const usual = join(dir, "targets");
  // Only root could take that name from the directory's owner without being asked to.
  const candidates = uid() === 0 ? [usual, dir] : [usual];
  const [first] = (await Promise.all(candidates.map((it) => fs.stat(it).catch(() => [])))).flat();
  return first === undefined || first.uid === (uid() ?? first.uid) ? usual : `${usual}-${uid()}`;
}

/** Makes this user's folder in one that all users may write. Undefined if that cannot be had. */
export async function ownFolderIn(shared: string): Promise<string | undefined> {
  const dir = join(shared, `${NAME}-${uid() ?? "state"}`);
  await fs.mkdir(dir, STATE_MODE).catch(() => {});
  // Another user may have put a folder or a link there first.
  const stats = await fs.lstat(dir).catch(() => undefined);
  return stats?.isDirectory() && (await isUsable(dir)) ? dir : undefined;
}

/**
 * Whether a folder would be lost while the target stays, as the root file system of a container is
 * while its volume stays. Both must exist.
 */
export async function isLostBefore(folder: string, target: string): Promise<boolean> {
  if (!VOLATILE_TYPES.has((await fs.statfs(folder)).type)) return false;
  return (await fs.stat(folder)).dev !== (await fs.stat(target)).dev;
}

/** Root must not leave its files in the directory of an agent that runs as another user. */
async function isUsable(dir: string): Promise<boolean> {
  try {
    const stats = await fs.stat(dir).catch(ifMissing);
    if (stats !== undefined && stats.uid !== (uid() ?? stats.uid)) return false;
    let nearest = dir;
    while (nearest !== dirname(nearest) && !(await fs.stat(nearest).catch(ifMissing)))
      nearest = dirname(nearest);
    await fs.access(nearest, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
