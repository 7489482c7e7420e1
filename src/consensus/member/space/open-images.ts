import type { Db } from "../../../storage/bolt/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { BasicLogger, PageFilePort, SnapshotImage } from "../ports.ts";
import { PinnedImage } from "../storage/image.ts";
import { BACK_SHARE } from "../storage/quota-alarm.ts";
import type { SpaceGauge } from "./space-gauge.ts";

/**
 * Shares of the quota. Images fill the file when less than `left` can still be written, and they
 * keep at least `kept`. If fewer pages wait, images are not the cause, so a full store can be saved.
 */
const FILLING = { left: 0.05, kept: 0.01 };
/**
 * A few commits can add megabytes between two checks, whatever the quota. So at least `bytes` have
 * to be left, or this share of a small quota.
 */
const LEFT_MIN = { bytes: 8 * 1024 * 1024, share: 1 / 8 };
/** Until the store is full, writes must first use this part of what was left at an image's start. */
const USED_PART_MIN = 1 / 4;
/** With less than this share of the quota left, the next write may be refused. */
const FULL_SHARE = 0.01;
/** With this share of the quota to gain, the file shrinks by itself once no image is open. */
const SHRINKING_SHARE = 1 / 8;

export interface OpenImagesOptions {
  readonly db: Pick<Db, "pin" | "isDefragmenting">;
  readonly pageFile: Pick<PageFilePort, "open">;
  readonly state: Pick<State, "store">;
  readonly space: SpaceGauge;
  readonly compactsOnLowSpace: boolean;
  readonly logger: BasicLogger;
  readonly metrics: MemberMetrics;
}

interface Opened {
  readonly image: PinnedImage;
  readonly isSpared: boolean;
  readonly isForReplica: boolean;
  readonly onCancel: () => void;
  /** The revision, the size of the file and what was left of the quota when the image was opened. */
  readonly revision: number;
  readonly fileBytes: number;
  readonly leftBytes: number;
  /** The most content that the file has had since the image was opened. */
  peakBytes: number;
}

/**
 * The images of the page file that clients and other members are receiving. Each keeps the pages of
 * its commit from being reused, and those count against the quota. A receiver may be as slow as it
 * likes, until that would make the member refuse writes.
 *
 * Invariant: a receiver gets the whole commit, or an error. `PinnedImage` rejects every read of the
 * file that ends after the cancel, so no reused page is sent.
 */
export class OpenImages {
  readonly #options: OpenImagesOptions;
  /** Oldest first. */
  #images: Opened[] = [];
  /** Whether images were cancelled so that the file can shrink, and it is still large. */
  #hasTriedShrinking = false;

  constructor(options: OpenImagesOptions) {
    this.#options = options;
  }

  /**
   * An image of the durable page file. The caller has to close it. `onCancel` is called if it is
   * cancelled for space. One that `isSpared` is not, even if the store fills. One that `isForReplica`
   * is also cancelled for any defragmentation, since a replica must not delay the voters.
   */
  open({ isSpared = false, isForReplica = false, onCancel = (): void => {} } = {}): SnapshotImage {
    const { db, pageFile, state, space } = this.#options;
    const image = new PinnedImage(db.pin(), pageFile.open());
    const { fileBytes, contentBytes: peakBytes } = space;
    const leftBytes = space.quotaBytes - peakBytes - space.waitingBytes;
    const start = { revision: state.store.currentRevision, fileBytes, leftBytes, peakBytes };
    this.#images.push({ image, isSpared, isForReplica, onCancel, ...start });
    return image.hold();
  }

  /** Cancels the images that stand in the way of writes, the oldest first. Call it at intervals. */
  makeRoom(): void {
    const { space, db } = this.#options;
    for (const { image, isForReplica } of this.#images) {
      if (isForReplica && image.isPinned && db.isDefragmenting) image.cancel();
    }
    this.#images = this.#images.filter(({ image }) => image.isPinned);
    for (const one of this.#images) one.peakBytes = Math.max(one.peakBytes, space.contentBytes);
    // No cancel brings writes back then, and a snapshot may be the way to save the data.
    if (space.inUseBytes >= space.quotaBytes && !db.isDefragmenting) return;
    while (this.#mayCancelOldest && this.#fillsFile(this.#images[0]!)) this.#cancelOldest();
    if (space.fileBytes < BACK_SHARE * space.quotaBytes) this.#hasTriedShrinking = false;
    else if (this.#mayCancelOldest && this.#isShrinkingDue(this.#images[0]!)) {
      this.#hasTriedShrinking = true;
      while (this.#mayCancelOldest) this.#cancelOldest();
    }
  }

  /** Images after a spared one stay too, since the file cannot shrink before that one ends. */
  get #mayCancelOldest(): boolean {
    return this.#images[0]?.isSpared === false;
  }

  #fillsFile(oldest: Opened): boolean {
    const { quotaBytes, contentBytes, waitingBytes, isAlarmed } = this.#options.space;
    // Under the alarm, a cancel helps only if something was removed, and not merely written anew.
    const removedBytes = oldest.peakBytes - contentBytes;
    const keptBytes = isAlarmed ? Math.min(waitingBytes, removedBytes) : waitingBytes;
    return this.#isNearlyFull(oldest) && keptBytes >= FILLING.kept * quotaBytes;
  }

  get #isFull(): boolean {
    const { quotaBytes, fileBytes, isAlarmed, isAwaited } = this.#options.space;
    const marginBytes = this.#options.compactsOnLowSpace ? 0 : FULL_SHARE * quotaBytes;
    return isAlarmed || isAwaited || quotaBytes - fileBytes < marginBytes;
  }

  #isNearlyFull(oldest: Opened): boolean {
    // Where writes can wait, they need no margin, and recent history leaves little room for one.
    if (this.#options.compactsOnLowSpace && !this.#isFull) return false;
    const { quotaBytes, fileBytes, contentBytes, waitingBytes, growthBytes } = this.#options.space;
    // If the file grows in spite of free pages, those are too scattered for the values.
    const takenBytes = fileBytes > oldest.fileBytes ? fileBytes : contentBytes + waitingBytes;
    const leftBytes = quotaBytes - takenBytes;
    // The margins below are for writes to come. A store with few writes or none needs no margin.
    const isWritten = this.#options.state.store.currentRevision > oldest.revision;
    const isFilling = isWritten && leftBytes < (1 - USED_PART_MIN) * oldest.leftBytes;
    if (!isFilling && !this.#isFull) return false;
    const leftMin = Math.min(LEFT_MIN.bytes, LEFT_MIN.share * quotaBytes);
    // Half a second is time for a few commits, and for the next check.
    return leftBytes - growthBytes / 2 < Math.max(FILLING.left * quotaBytes, leftMin);
  }

  /** While an image is open, no leaf is repacked, and the file is not cut below the image's pages. */
  #isShrinkingDue(oldest: Opened): boolean {
    const { space, db } = this.#options;
    if (db.isDefragmenting && this.#isFull) return true;
    // Free pages can be too scattered to be used. Later images are then not to blame.
    if (this.#hasTriedShrinking || !(space.isAlarmed || this.#isNearlyFull(oldest))) return false;
    return space.fileBytes - space.inUseBytes >= SHRINKING_SHARE * space.quotaBytes;
  }

  #cancelOldest(): void {
    const { space, logger, metrics } = this.#options;
    logger.warn("space is short; cancelling a snapshot that keeps old pages", {
      "db-size-bytes": space.fileBytes,
      "kept-bytes": space.waitingBytes,
      "quota-size-bytes": space.quotaBytes,
    });
    metrics.lowSpace.cancelledSnapshots++;
    const { image, onCancel } = this.#images.shift()!;
    onCancel();
    image.cancel();
  }
}
