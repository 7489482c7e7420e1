import type { BasicLogger, DiskSpace } from "../ports.ts";
import { SAMPLE_MS, type SpaceGauge } from "./space-gauge.ts";
import type { Limit } from "./space-plan.ts";

/**
 * A history with a smaller share is not the cause of a shortage. So a member whose disk another
 * program has filled does not cost the whole cluster its history.
 */
const CAUSE_SHARE = 1 / 10;
/**
 * The store may take this share of its memory, and of its file plus the free disk space. The rest
 * is for the log, and for removed rows, whose memory the index keeps for a while.
 */
const USABLE_SHARE = 3 / 4;
/** A store that was beyond a limit at the start is taken to fill this share of its limit. */
const START_SHARE = 0.9;
/** A disk that is too large for the history to fill is measured in every so many checks: 2 s. */
const LARGE_DISK_CHECKS = 2000 / SAMPLE_MS;

export interface MachineLimitsOptions {
  readonly space: Pick<SpaceGauge, "quota" | "fileBytes" | "writes">;
  readonly diskSpace: () => Promise<DiskSpace | undefined>;
  readonly memory: () => Limit;
  /** False while a new member takes over the store of the cluster. */
  readonly hasJoined: () => boolean;
  readonly logger: BasicLogger;
}

/**
 * The disk and the memory of this member, which can be smaller than the quota. A store that is too
 * large for them from the start costs the cluster no history. It is only kept from growing.
 */
export class MachineLimits {
  readonly #options: MachineLimitsOptions;
  #disk: { readonly totalBytes: number; readonly usableBytes: number } | undefined;
  #checksSinceMeasured = 0;
  /** The least that the store has taken since the member has started and joined. */
  readonly #leastBytes = { disk: Infinity, memory: Infinity };
  #hasWarned = false;

  constructor(options: MachineLimitsOptions) {
    this.#options = options;
  }

  /** Call it every `SAMPLE_MS`. The disk is measured only while the store grows. */
  async measure(): Promise<void> {
    const { space, diskSpace } = this.#options;
    const isLarge = space.quota.historyBytes < CAUSE_SHARE * (this.#disk?.totalBytes ?? 0);
    const isDue = !isLarge || ++this.#checksSinceMeasured >= LARGE_DISK_CHECKS;
    if (!isDue || space.writes.comingBytes === 0) return;
    this.#checksSinceMeasured = 0;
    const disk = await diskSpace();
    if (disk === undefined) return;
    this.#disk = { totalBytes: disk.totalBytes, usableBytes: space.fileBytes + disk.freeBytes };
  }

  /** The limits of which the history takes enough to be the cause of a shortage. */
  limits(): Limit[] {
    const { space, memory, hasJoined } = this.#options;
    if (!hasJoined()) return [];
    const { totalBytes = Infinity, usableBytes = Infinity } = this.#disk ?? {};
    const inMemory = memory();
    return [
      ...this.#limit("disk", { ...space.quota, limitBytes: usableBytes }, totalBytes),
      ...this.#limit("memory", inMemory, inMemory.limitBytes),
    ];
  }

  #limit(resource: "disk" | "memory", whole: Limit, totalBytes: number): Limit[] {
    const leastBytes = Math.min(this.#leastBytes[resource], whole.usedBytes);
    this.#leastBytes[resource] = leastBytes;
    if (whole.historyBytes < CAUSE_SHARE * totalBytes) return [];
    const limitBytes = USABLE_SHARE * whole.limitBytes;
    if (leastBytes <= limitBytes) return [{ ...whole, limitBytes }];
    if (!this.#hasWarned) {
      const message = "the store is too large for this member's disk or --memory-limit-bytes";
      const sizes = { "used-bytes": whole.usedBytes, "usable-bytes": Math.floor(limitBytes) };
      this.#options.logger.warn(message, { resource, ...sizes });
    }
    this.#hasWarned = true;
    // A full disk would stop the member, whereas short memory only makes it refuse requests.
    const bytesMax = resource === "disk" ? whole.limitBytes : Infinity;
    return [{ ...whole, limitBytes: Math.min(leastBytes / START_SHARE, bytesMax) }];
  }
}
