import { assert } from "../../common/base/index.ts";
import type { Db } from "../bolt/index.ts";
import { clearUnused } from "./clear.ts";
import { commitTo, type PageFile, runSlices } from "./page-file.ts";

/** The pages that one commit repacks or moves. The number can be large, because nothing else uses the file. */
const PAGES_PER_COMMIT = 4096;

/**
 * Makes the file as small as possible, and clears its unused pages. Nobody else may use the
 * database, and its free pages must be recovered. After a crash the content is the same.
 */
export async function defragment(file: PageFile, db: Db): Promise<void> {
  assert(db.pins === 0, "no commit is pinned");
  // Pending changes free pages, too.
  await commitTo(file, db);
  db.defragment();
  while (db.isDefragmenting) {
    await runSlices(file, db.shrink(PAGES_PER_COMMIT));
    await commitTo(file, db);
  }
  while (await file.shrink(db.readInPages, { leavesRoom: false }));
  await clearUnused(file, db);
}
