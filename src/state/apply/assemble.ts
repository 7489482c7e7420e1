/** Makes a `State` of a page file: for a member, and for the replay of a backup. */
import { retry, type Slices } from "../../common/base/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { Store } from "../../storage/mvcc/index.ts";
import { AuthStore } from "../auth/index.ts";
import { Members } from "../cluster/index.ts";
import { Lessor, type LessorOptions } from "../lease/index.ts";
import { checkStoredRevision } from "./exact-revisions.ts";
import { State, type StateOptions } from "./state.ts";

export interface StateSettings
  extends Omit<StateOptions, "db" | "store" | "lessor" | "members" | "auth">,
    Omit<LessorOptions, "bucket"> {
  readonly tokenTtlMs: number;
  /** Records of one batch of a compaction. As in etcd, 0 stands for the default. */
  readonly compactionBatch: number;
}

const BUCKETS = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
];

/** As in etcd, pages of revisions are filled nearly whole: new revisions come at the end only. */
const KEY_FILL = 0.9;

/** An empty state over a page file, for `readState` to fill. */
export function assembleState(db: Db, settings: StateSettings): State {
  // Hashes include the names of all of etcd's buckets, and etcd's tools expect them.
  for (const name of BUCKETS) db.bucket(name, name === "key" ? { fillPercent: KEY_FILL } : {});
  const { compactionBatch, ttlSecondsMin, checkpointSeconds, tokenTtlMs, clock } = settings;
  return new State({
    ...settings,
    db,
    store: new Store({
      key: db.bucket("key"),
      meta: db.bucket("meta"),
      ...(compactionBatch > 0 && { compactionBatch }),
    }),
    lessor: new Lessor({ bucket: db.bucket("lease"), ttlSecondsMin, checkpointSeconds }),
    members: new Members({ db }),
    auth: new AuthStore(db, { tokenTtlMs, clock }),
  });
}

/** Fills `state`, as `assembleState` has made it, with all that the page file `db` holds. */
export function readState(state: State, db: Db): Slices<void> {
  return db.recoverFreePages(readBuckets(state, db));
}

function* readBuckets(state: State, db: Db): Slices<void> {
  yield* retry(() => checkStoredRevision(db));
  yield* state.store.preload();
  yield* retry(() => state.members.restore());
  yield* state.auth.restore();
  yield* state.lessor.restore();
  yield* state.times.preload();
  yield* state.store.restore((key, lease) => state.lessor.attach(lease, key));
  yield* state.times.restore();
  yield* state.holdings.restore();
  yield* retry(() => state.restore());
}
