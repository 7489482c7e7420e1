import type { Db } from "../bolt/index.ts";
import { commitTo, type PageFile, runSlices } from "./page-file.ts";

/**
 * Makes a file of an earlier release safe for etcd to write to (`bolt/check/flaws.ts`). Resolves to
 * the number of flaws when the file is durable without them. If there are any, pending changes are
 * committed, too; otherwise nothing is read or written.
 *
 * Nobody else may use the database, and its free pages must be recovered. After a crash at any
 * moment the content is the same, and the next opening finds the flaws that are left. Rejects with
 * DiskError.
 */
export async function mend(file: PageFile, db: Db): Promise<number> {
  const { flawCount } = db;
  while (db.flawCount > 0) {
    await runSlices(file, db.mend());
    await commitTo(file, db);
  }
  return flawCount;
}
