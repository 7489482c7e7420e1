/**
 * Converts the errors that damaged files cause into one that names the file and says what to do.
 */
import { join } from "node:path";
import { BoltError } from "../../storage/bolt/index.ts";
import { type DataDir, DiskError } from "../../storage/disk/index.ts";
import { RevisionError, StoreError } from "../../storage/mvcc/index.ts";
import { WalError } from "../../storage/wal/index.ts";
import { Unsupported } from "../../state/apply/index.ts";
import { BootError, WAY_OUT } from "./refusals.ts";

/**
 * The error to report when `error` ends a member, at its start or later. Errors that do not come
 * from a damaged or unreadable file are returned as they are.
 */
export function namingDamage(error: unknown, dir: Pick<DataDir, "snap" | "wal">): unknown {
  if (error instanceof WalError) return damaged(join(dir.wal, error.file), error);
  if (error instanceof DiskError && error.isUnreadable) return damaged(error.path, error);
  const isOfPages = [BoltError, RevisionError, StoreError].some((kind) => error instanceof kind);
  return isOfPages ? damaged(join(dir.snap, "db"), error as Error) : error;
}

/**
 * Runs work that does nothing but read a page file. Its pages have no checksums, so damage shows as
 * any error of any decoder. Throws BootError for those. Errors of the disk, and Unsupported, stay
 * as they are.
 */
export async function readingPages<T>(
  path: string,
  work: () => Promise<T>,
  wayOut = WAY_OUT,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const isExplained = [BootError, DiskError, Unsupported].some((kind) => error instanceof kind);
    const isOfSystem = (error as NodeJS.ErrnoException).syscall !== undefined;
    throw isExplained || isOfSystem ? error : damaged(path, error as Error, wayOut);
  }
}

function damaged(path: string, cause: Error, wayOut = WAY_OUT): BootError {
  const reason = cause.message.replace(`${path}: `, "");
  return new BootError(`${path} is damaged: ${reason}. ${wayOut}`, { cause });
}
