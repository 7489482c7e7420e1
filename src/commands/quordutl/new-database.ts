import { EXIT, Exit } from "../../common/command-line/index.ts";
import { api } from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { type PageFile, withPages } from "../../storage/disk/index.ts";
import { BUMPED_REVISION_MAX, checkStoredRevision } from "../../state/apply/index.ts";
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
  await withPages(file, () => checkBump(db, revision - latest));
  const origin = { timeMs, author: "", cause: api.CAUSE.ROLLBACK };
  if (revision > latest) await withPages(file, () => storeOrigin(db, revision, origin));
  await rewriteDatabase(SILENT_LOG, { file, db }, founding, revision - latest);
}

/** Throws `Exit` or Unsupported if no member could serve the database after the bump, and PageMiss. */
export function checkBump(db: Db, bump: number): void {
  checkStoredRevision(db);
  const bumpMax = Math.max(0, BUMPED_REVISION_MAX - latestRevision(db.bucket("key")));
  if (bump <= bumpMax) return;
  const limit = `a new cluster cannot begin above revision ${BUMPED_REVISION_MAX}`;
  throw new Exit(EXIT.badArgs, `${limit}, so this store allows a bump of at most ${bumpMax}`);
}
