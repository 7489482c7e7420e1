import { assert } from "../../../common/base/index.ts";
import type { DataObject, Segment, Snapshot } from "../../../storage/archive/index.ts";
import type { Context } from "./context.ts";
import type { Listing, Newest } from "./events.ts";

/** The time between two probes. The backup of a busy cluster makes 15 uploads in this time. */
export const PROBE_MS = 15_000;
/**
 * The time between two listings: `first` if a listing takes one request, plus `each` for every
 * further request, up to `most`.
 */
export const LIST_MS = { first: 30_000, each: 60_000, most: 45 * 60_000, afterFailure: 5_000 };
/** The number of objects that S3 lists in one request. */
const PAGE_OBJECTS = 1000;

/** The state of a probe or a listing. `last` is the last object stored before the check began. */
type Check =
  | { readonly kind: "waiting"; readonly dueMs: number }
  | { readonly kind: "asking"; readonly base: Snapshot; readonly last: DataObject };

/**
 * Tracks the objects that a restore of the latest state reads, and checks that they exist. A probe
 * asks for one of them, and so notices a destination that was emptied or replaced. A listing sees
 * all of them and reads some, and only a listing can declare an object lost.
 */
export class Checker {
  /** The newest snapshot. */
  base: Snapshot | undefined;
  readonly #context: Context;
  /** The segments after `base`. */
  #segments: Segment[] = [];
  /** The ids of the encryption keys that `base` and the segments use. */
  #keyIds = new Set<string | undefined>();
  /**
   * A snapshot that must be replaced: a restore of the latest state from it would fail, or would
   * have to ask the user which timeline is meant.
   */
  #unusable: Snapshot | undefined;
  /**
   * The object that probes ask for: the last one stored before a check that passed. A later object
   * might have been written after the destination was replaced, and would hide the loss.
   */
  #probeTarget: DataObject | undefined;
  /** The objects that were listed at the start. `--once` does not check them again. */
  #inherited = new WeakSet<DataObject>();
  #probe: Check = { kind: "waiting", dueMs: Infinity };
  #list: Check = { kind: "waiting", dueMs: Infinity };

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Whether the backup needs a snapshot even if nothing was written: it has none, its newest one is
   * unusable, or a restore would need an encryption key other than the current one.
   */
  get needsSnapshot(): boolean {
    const { keyId } = this.#context;
    return this.base === this.#unusable || this.#keyIds.size > 1 || !this.#keyIds.has(keyId);
  }

  /**
   * The latest time in `base` and the segments after it, in milliseconds since 1970; 0 if there are
   * none.
   */
  get lastMs(): number {
    return Math.max(this.base?.timeMs ?? 0, this.#segments.at(-1)?.latestMs ?? 0);
  }

  inherit({ needed, loss, othersMs }: Newest): void {
    const [base] = needed;
    if (base?.kind !== "snapshot") return this.#noteLoss(loss!);
    this.#segments = needed.filter((object) => object.kind === "segment");
    this.#inherited = new WeakSet(needed);
    this.#rebase(base);
    // If another timeline was written after this snapshot, a restore would have to ask the user
    // which timeline is meant. A new snapshot removes that doubt.
    const { wallMs } = this.#context.clocks;
    if (othersMs.some((lastMs) => base.timeMs < lastMs && lastMs <= wallMs)) this.#unusable = base;
    this.#noteWhole();
    this.#listIn(this.#listMs);
    this.#probeTarget = needed.at(-1);
  }

  stored(object: DataObject): void {
    if (object.kind === "snapshot") {
      this.#rebase(object);
      if (!this.#context.settings.isOnce) this.listNow();
    } else if (
      object.run.timeline !== this.base?.run.timeline ||
      object.lastIndex > this.base.index
    ) {
      this.#segments.push(object);
      this.#keyIds.add(object.run.keyId);
    }
  }

  listNow(): void {
    if (this.#list.kind === "waiting") this.#list = { kind: "waiting", dueMs: 0 };
  }

  advance(): void {
    const [context, base] = [this.#context, this.base];
    if (base === undefined) return;
    const asking = { kind: "asking", base, last: this.#segments.at(-1) ?? base } as const;
    if (this.#list.kind === "waiting" && context.hasReached(this.#list.dueMs)) {
      const needed = [base, ...this.#segments];
      const isNew = (object: DataObject): boolean => !this.#inherited.has(object);
      const objects = context.settings.isOnce ? needed.filter(isNew) : needed;
      context.emit({ kind: "list", objects });
      this.#list = asking;
      if (this.#probe.kind === "waiting") this.#probeLater();
    }
    if (this.#probe.kind === "waiting" && context.hasReached(this.#probe.dueMs)) {
      context.emit({ kind: "probe", object: this.#probeTarget ?? base });
      this.#probe = asking;
    }
  }

  probed({ isThere }: { readonly isThere: boolean }): void {
    const { status, nowMs } = this.#context;
    assert(this.#probe.kind === "asking", "only a probe that was asked for arrives");
    if (isThere) this.#probeTarget = this.#probe.last;
    this.#probeLater();
    if (status.verdict.kind !== "whole") return;
    if (isThere) status.verdict = { ...status.verdict, probedMs: nowMs };
    else this.listNow();
  }

  /**
   * Takes the result of a listing. Returns the snapshot that was checked if it and all segments
   * after it are stored whole, and otherwise undefined.
   */
  listed({ losses, snapshot }: Listing): Snapshot | undefined {
    assert(this.#list.kind === "asking", "only a list that was asked for arrives");
    const { base, last } = this.#list;
    // Another backup process may have stored a newer snapshot, and deleted the objects that it
    // replaces. That is no loss.
    const isReplaced = snapshot !== undefined && snapshot.index > this.base!.index;
    if (isReplaced && snapshot.run.timeline === this.base!.run.timeline) this.#rebase(snapshot);
    this.#listIn(base === this.base ? this.#listMs : 0);
    if (losses.length === 0) {
      this.#probeTarget = last;
      this.#noteWhole();
      return base;
    }
    if (base !== this.base) return undefined;
    this.#unusable = base;
    const more = losses.length > 1 ? `, and ${losses.length - 1} more objects are lost` : "";
    this.#noteLoss(losses[0] + more);
    return undefined;
  }

  listFailed(error: Error): void {
    const { status, logger } = this.#context;
    this.#listIn(LIST_MS.afterFailure);
    status.failures++;
    if (status.verdict.kind === "lost") return;
    if (status.verdict.kind !== "unreadable") logger.warn("cannot check the backup", { error });
    status.verdict = { kind: "unreadable", cause: error.message };
  }

  #rebase(base: Snapshot): void {
    this.base = this.#probeTarget = base;
    this.#segments = this.#segments.filter(
      (object) => object.run.timeline === base.run.timeline && object.lastIndex > base.index,
    );
    this.#keyIds = new Set([base, ...this.#segments].map(({ run }) => run.keyId));
  }

  #noteWhole(): void {
    const { status, logger, nowMs } = this.#context;
    const wasBad = status.verdict.kind === "lost" || status.verdict.kind === "unreadable";
    if (wasBad) logger.info("the latest state can be restored again");
    status.verdict = { kind: "whole", probedMs: nowMs, listedMs: nowMs };
    if (this.#probe.kind === "waiting") this.#probeLater();
  }

  #noteLoss(cause: string): void {
    const { status, logger } = this.#context;
    if (status.verdict.kind !== "lost") {
      status.losses++;
      logger.error("the latest state cannot be restored; a new snapshot will fix that", { cause });
    }
    status.verdict = { kind: "lost", cause };
  }

  /**
   * The time until the next listing. Each run has its own folder, and so costs at least one
   * request.
   */
  get #listMs(): number {
    const runs = new Set([this.base!, ...this.#segments].map(({ run }) => run.id)).size;
    const requests = runs + Math.floor(this.#segments.length / PAGE_OBJECTS);
    return Math.min(LIST_MS.first + (requests - 1) * LIST_MS.each, LIST_MS.most);
  }

  #listIn(ms: number): void {
    const { settings, nowMs } = this.#context;
    this.#list = { kind: "waiting", dueMs: settings.isOnce && ms > 0 ? Infinity : nowMs + ms };
  }

  #probeLater(): void {
    const { settings, nowMs } = this.#context;
    this.#probe = { kind: "waiting", dueMs: settings.isOnce ? Infinity : nowMs + PROBE_MS };
  }
}
