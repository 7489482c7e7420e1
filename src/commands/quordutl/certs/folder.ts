/** The files of a run. The caller holds the lock of the folder. Errors are the system's. */
import { chmodSync, lstatSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { syncFolderOf } from "../../../common/files/index.ts";
import { readPem } from "../../../wire/tls/index.ts";
import { CA_CERT, CA_KEY, type Folder, type Outcome } from "./plan.ts";

const unfinished = (path: string): string => `${path}.tmp`;

/** A link that leads nowhere counts: it may be the key on a disk that is not mounted. */
const isThere = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) !== undefined;

/** Also completes a new authority whose run has crashed between its two files. */
export function openFolder(path: string): Folder {
  const cert = join(path, CA_CERT);
  if (!isThere(cert) && isThere(join(path, CA_KEY)) && isThere(unfinished(cert))) {
    renameSync(unfinished(cert), cert);
  }
  return {
    files: readdirSync(path),
    read: (file) => (isThere(join(path, file)) ? String(readPem(join(path, file))) : undefined),
  };
}

/**
 * Writes all files under temporary names first, so that a full disk changes nothing. Then they are
 * renamed in their order. After a crash, the same command does the rest.
 */
export async function writeFiles(path: string, writes: Outcome["writes"]): Promise<void> {
  const paths = writes.map(([file]) => join(path, file));
  try {
    for (const [file, text] of writes) writeUnfinished(join(path, file), text);
  } catch (error) {
    for (const file of paths) rmSync(unfinished(file), { force: true });
    throw error;
  }
  await syncFolderOf(paths[0]!);
  for (const file of paths) {
    renameSync(unfinished(file), file);
    await syncFolderOf(file);
  }
}

function writeUnfinished(path: string, text: string): void {
  // A file that a crash has left would keep its mode, and a link would be followed.
  rmSync(unfinished(path), { force: true });
  writeFileSync(unfinished(path), text, { mode: 0o600, flag: "wx", flush: true });
  // Whatever the umask is, a member that runs as another user must be able to read a renewal.
  if (path.endsWith(".crt")) chmodSync(unfinished(path), 0o644);
}
