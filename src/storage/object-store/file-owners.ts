/** A service and a person may write to one folder as different users, each with its own umask. */
import { constants, type Stats } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { dirname } from "node:path";

export const FILE_MODE = 0o600;
export const FOLDER_MODE = 0o700;

/**
 * Gives a new file the bits of `mode` that the umask has removed. If root has made it, it also gets
 * the owner of its folder, who could not read it otherwise. Never rejects, because shares without
 * owners or modes refuse these calls.
 */
export async function handOver(file: FileHandle, path: string, mode: number): Promise<void> {
  try {
    const made = await file.stat();
    if ((made.mode & mode) !== mode) await file.chmod(made.mode | mode);
    if (made.uid !== 0) return;
    const { uid, gid } = await stat(dirname(path));
    if (uid !== 0) await file.chown(uid, gid);
  } catch {
    // The service goes on without a file that it cannot read.
  }
}

/** As `handOver`, for a new folder. It does not follow a link that was put in the folder's place. */
export async function handOverFolder(path: string): Promise<void> {
  const folder = await open(path, constants.O_DIRECTORY | constants.O_NOFOLLOW).catch(() => {});
  if (folder === undefined) return;
  await handOver(folder, path, FOLDER_MODE);
  await folder.close();
}

/** Whether the file's owner and mode keep this process from reading it. Groups are ignored. */
export function looksUnreadable({ uid, mode }: Stats): boolean {
  const user = process.geteuid?.() ?? 0;
  return user !== 0 && (mode & (uid === user ? constants.S_IRUSR : constants.S_IROTH)) === 0;
}
