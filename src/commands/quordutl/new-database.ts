import { api } from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { type PageFile, withPages } from "../../storage/disk/index.ts";
import { storeOrigin } from "../../state/times/index.ts";
import {
  type Founding,
  latestRevision,
  rewriteDatabase,
  SILENT_LOG,
} from "../../server/restore/index.ts";

/**
 * Makes a database that of a new cluster. With `first`, the cluster begins at that revision, which
 * gets the time of the state that it holds. Otherwise the revisions stay.
 */
export async function foundDatabase(
  { file, db }: { readonly file: PageFile; readonly db: Db },
  founding: Founding,
  first?: { readonly revision: number; readonly timeMs: number },
): Promise<void> {
  const latest = await withPages(file, () => latestRevision(db.bucket("key")));
  const { revision = latest, timeMs = 0 } = first ?? {};
  const origin = { timeMs, author: "", cause: api.CAUSE.ROLLBACK };
  if (revision > latest) await withPages(file, () => storeOrigin(db, revision, origin));
  await rewriteDatabase(SILENT_LOG, { file, db }, founding, revision - latest);
}
