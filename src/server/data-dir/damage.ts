/** Tells damage from other errors, and names the file that has it. */
import { join } from "node:path";
import { DamageError, type DamagedPart } from "../../common/base/index.ts";
import { BoltError } from "../../storage/bolt/index.ts";
import { type DataDir, DiskError } from "../../storage/disk/index.ts";
import { RevisionError, StoreError } from "../../storage/mvcc/index.ts";
import { WalError } from "../../storage/wal/index.ts";
import { Unsupported } from "../../state/apply/index.ts";
import { BootError, type Damage, DamagedError } from "./refusals.ts";

/** The damage that an error shows. Undefined for any other error, such as a bug or a full disk. */
export function damageOf(error: unknown, dir: DataDir): Damage | undefined {
  if (error instanceof DamagedError) return error.damage;
  if (error instanceof DamageError) return found(error.part, pathOf(error.part, dir), error);
  if (error instanceof WalError) return found("log", join(dir.wal, error.file), error);
  if (error instanceof DiskError && error.isUnreadable) {
    return found(error.path.endsWith(".wal") ? "log" : "database", error.path, error);
  }
  const isOfPages = [BoltError, RevisionError, StoreError].some((kind) => error instanceof kind);
  return isOfPages ? found("database", pathOf("database", dir), error as Error) : undefined;
}

/** A DamagedError if `error` shows damage, and otherwise `error` itself. */
export function namingDamage(error: unknown, dir: DataDir): unknown {
  if (error instanceof DamagedError) return error;
  const damage = damageOf(error, dir);
  return damage === undefined ? error : new DamagedError(damage, { cause: error });
}

/**
 * Runs work that does nothing but read a page file. Its checksum is compared only at the end, if it
 * has one, so damage may show as any error of any decoder. Throws DamagedError for those. Errors of
 * the disk or of memory, and Unsupported, stay as they are.
 */
export async function readingPages<T>(
  path: string,
  work: () => Promise<T>,
  wayOut?: string,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const cause = error as NodeJS.ErrnoException;
    const isExplained = [BootError, DiskError, Unsupported].some((kind) => cause instanceof kind);
    const isOfSystem = cause.syscall !== undefined || cause.message.includes("allocation failed");
    if (isExplained || isOfSystem) throw error;
    throw new DamagedError(found("database", path, cause), { cause, wayOut });
  }
}

export function pathOf(part: DamagedPart, dir: DataDir): string {
  if (part === "directory" || part === "history") return dir.path;
  return part === "log" ? dir.wal : join(dir.snap, "db");
}

function found(part: DamagedPart, path: string, { message }: Error): Damage {
  return { part, path, reason: message.replace(`${path}: `, "") };
}
