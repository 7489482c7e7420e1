import type { Snapshot } from "../../wire/proto/index.ts";
import {
  NEVER_BLOCKING,
  type PageFiles,
  ReadThreads,
  type SnapshotFiles,
} from "../../storage/disk/index.ts";
import { Audit, isOfOlderRelease, Unsupported } from "../../state/apply/index.ts";
import type { ReceivedFile, ReceivedPort, ReceivedState } from "../../consensus/member/index.ts";
import type { Host } from "../process/index.ts";
import { readingPages } from "./damage.ts";
import { correctMembers } from "./older-release.ts";
import { mendPageFile, openPageFile } from "./page-file.ts";
import { openState, type StateParts } from "./state.ts";

const LEADERS_FAULT =
  "It is a copy of the leader's member/snap/db. If this repeats, move the lead and replace that " +
  'member with "quordctl member replace"';

export interface LeaderSnapshotsOptions {
  readonly parts: StateParts;
  readonly host: Host;
  readonly snapshots: SnapshotFiles;
  /** The page file in use. */
  readonly files: PageFiles;
  readonly onFatal: (error: unknown) => void;
}

/** Snapshots that a leader sends: whole page files, which replace the member's own. */
export class LeaderSnapshots implements ReceivedPort {
  readonly #options: LeaderSnapshotsOptions;

  constructor(options: LeaderSnapshotsOptions) {
    this.#options = options;
  }

  create(): Promise<ReceivedFile> {
    return this.#options.snapshots.createDatabase();
  }

  async open(snapshot: Snapshot): Promise<ReceivedState> {
    const { parts, snapshots, files, host, onFatal } = this.#options;
    const { config, logger } = parts;
    const { index } = snapshot.meta;
    const file = await openPageFile(snapshots.databasePath(index), { config, host });
    if (host.reads !== undefined) {
      // The member serves meanwhile, and a disk can begin to hang at any of these many reads. They
      // run one at a time, and do not queue with those of requests.
      file.useThreads(new ReadThreads({ poolThreads: 1, pace: NEVER_BLOCKING }, host.time));
    }
    try {
      const { db, state } = await readingPages(
        file.path,
        () => openState(file, parts),
        LEADERS_FAULT,
      );
      await mendPageFile(file, db, logger);
      // A page file that ends before its snapshot is not corrected, since the caller refuses it.
      if (state.storedIndex >= index && isOfOlderRelease(state.members)) {
        await correctMembers(new Audit(state, snapshot, config), { state, pageFile: file, logger });
      }
      return {
        state,
        db,
        adopt: async () => {
          file.path = await snapshots.adoptDatabase(index);
        },
        use: () => files.exchange(file),
        close: () => file.close(),
      };
    } catch (error) {
      await file.close();
      if (error instanceof Unsupported) {
        // This is fatal: the leader would send the same content again and again.
        await this.discard(index);
        onFatal(error);
      }
      throw error;
    }
  }

  discard(index: number): Promise<void> {
    return this.#options.snapshots.removeDatabase(index);
  }
}
