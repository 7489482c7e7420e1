import { unreachable } from "../../../common/base/index.ts";
import type { DataObject, Snapshot, StoreError } from "../../../storage/archive/index.ts";
import { Checker } from "./checker.ts";
import { type Clocks, Context, type Settings, type Step } from "./context.ts";
import type { Event, Found, Listing, StoreEffect } from "./events.ts";
import { Retries } from "./retries.ts";
import { Snapshotter } from "./snapshotter.ts";
import { type Outcome, Source } from "./source.ts";
import type { Status } from "./status.ts";

type Phase =
  /**
   * The destination's catalog is being read. `clusterId` is set if the members have turned out to
   * belong to another cluster than expected.
   */
  | { readonly kind: "opening"; readonly clusterId: bigint | undefined }
  | { readonly kind: "running" }
  /**
   * The last phase of `--once`: it checks that the stored objects exist (not after an `error`), and
   * then deletes expired objects.
   */
  | { readonly kind: "finishing"; readonly error?: Error }
  | { readonly kind: "ended" };

/**
 * The state of the deletion of expired objects, of which only one runs at a time. `running-and-due`
 * means that another deletion starts when the running one ends.
 */
type Pruning = "idle" | "running" | "running-and-due";

/**
 * All decisions of a backup, as a state machine without I/O, clocks or randomness. Pass each event
 * to `step`, and start the effects that it returns. `events.ts` says which event answers which
 * effect.
 */
export class Backup {
  readonly status: Status;
  readonly #context: Context;
  readonly #snapshotter: Snapshotter;
  readonly #checker: Checker;
  readonly #source: Source;
  readonly #retries: Retries;
  #phase: Phase = { kind: "opening", clusterId: undefined };
  #pruning: Pruning = "idle";
  /** The snapshot that was newest at the start, or when expired objects were last deleted. */
  #prunedAt: Snapshot | undefined;
  /** The timeline whose upload has found the destination full, until uploads work again. */
  #fullAt: string | undefined;

  constructor(settings: Settings, clocks: Clocks) {
    const context = (this.#context = new Context(settings, clocks));
    this.status = context.status;
    this.#checker = new Checker(context);
    this.#snapshotter = new Snapshotter(context, this.#checker);
    this.#source = new Source(context, this.#snapshotter);
    this.#retries = new Retries(context);
    context.emit({ kind: "open", clusterId: undefined });
  }

  step(event: Event, clocks: Clocks): Step {
    this.#context.clocks = clocks;
    if (this.#phase.kind !== "ended") this.#take(event);
    if (this.#phase.kind === "running") this.#advance();
    if (this.#phase.kind !== "ended") {
      this.#checker.advance();
      this.#retries.advance();
    }
    return this.#context.takeStep();
  }

  #take(event: Event): void {
    switch (event.kind) {
      case "tick":
        return;
      case "stop":
        if (this.#phase.kind !== "running") return this.#end();
        return this.#source.end({ kind: "stopped" });
      case "key-changed":
        if (event.keyId !== this.#context.keyId) this.#snapshotter.resetBackoff();
        this.#context.keyId = event.keyId;
        return;
      case "batch":
        return this.#source.received(event.batch);
      case "identified":
        return this.#source.identified(event.clusterId);
      case "left":
        return this.#source.left(event.failure);
      case "fetched":
        return this.#source.fetched(event.file);
      case "fetch-failed":
        return this.#source.fetchFailed(event.failure);
      case "opened":
        return this.#opened(event.found);
      case "remembered":
        return this.#retries.succeeded({ isUpload: false });
      case "stored":
        return this.#stored(event.object);
      case "probed":
        return this.#checker.probed(event);
      case "listed":
        return this.#listed(event.listing);
      case "pruned":
        return this.#pruned(event);
      case "store-failed":
        return this.#storeFailed(event.effect, event.error);
      default:
        return unreachable(event);
    }
  }

  /** Starts all work that is due. Each part advances before the parts that wait for it. */
  #advance(): void {
    const { shipper, outcome } = this.#source;
    const isEnding = outcome !== undefined;
    this.#snapshotter.advance(shipper, { isEnding: isEnding || this.#source.isWithoutLog });
    shipper?.advance({ isEnding });
    if (!isEnding) {
      this.#source.advance();
      if (this.#source.outcome !== undefined) this.#advance();
    } else if (this.#snapshotter.isIdle && shipper?.isEmpty !== false) this.#conclude(outcome);
  }

  /** Acts on the source's outcome. Called once everything that was received has been stored. */
  #conclude(outcome: Outcome): void {
    switch (outcome.kind) {
      case "gap":
        this.#source.beginTimeline();
        return this.#source.advance();
      case "other-cluster":
        this.#phase = { kind: "opening", clusterId: outcome.clusterId };
        return this.#context.emit({ kind: "open", clusterId: outcome.clusterId });
      case "complete":
        this.#phase = { kind: "finishing" };
        return this.#checker.listNow();
      case "stopped":
        return this.#end();
      case "failed":
        return this.#end(outcome.error);
      default:
        return unreachable(outcome);
    }
  }

  #opened({ clusterId, newest }: Found): void {
    const { status, clocks } = this.#context;
    const wanted = this.#phase.kind === "opening" ? this.#phase.clusterId : undefined;
    this.#retries.succeeded({ isUpload: false });
    this.#phase = { kind: "running" };
    this.#source.open({ clusterId: wanted ?? clusterId, newest });
    if (newest === undefined) return;
    // A stored time that lies in the future would hide the backup's age from alerts.
    status.lastUploadMs = Math.min(newest.lastMs, clocks.wallMs);
    status.completeMs = clocks.nowMs - (clocks.wallMs - status.lastUploadMs);
    status.revision = newest.lastRevision;
    this.#noteSharing(newest.sharing);
    this.#checker.inherit(newest);
    this.#prunedAt = this.#checker.base;
    if (this.#prunedAt !== undefined) this.#snapshotter.inherit(this.#prunedAt, newest.identity);
  }

  #noteSharing(warning: string | undefined): void {
    if (warning !== undefined && !this.status.isShared) this.#context.logger.error(warning);
    this.status.isShared = warning !== undefined;
  }

  #stored(object: DataObject): void {
    const { status, logger, clocks } = this.#context;
    const { name, bytes, revision } = object;
    this.#retries.succeeded({ isUpload: true });
    if (!status.problems.has("destination")) this.#fullAt = undefined;
    status.lastUploadMs = clocks.wallMs;
    status.uploadedBytes += bytes;
    if (object.kind === "snapshot") {
      logger.info("stored a snapshot", { name, bytes, revision });
      this.#snapshotter.stored(object, this.#source.shipper);
    } else {
      logger.debug("stored entries", { name, bytes, revision });
      this.#source.shipper!.storedSegment(object);
    }
    this.#checker.stored(object);
  }

  #listed(listing: Listing): void {
    const confirmed = this.#checker.listed(listing);
    const { verdict } = this.status;
    if (this.#phase.kind === "finishing") {
      if (verdict.kind === "lost")
        this.#end(new Error(this.status.healthProblemAt(this.#context.nowMs)));
      else if (confirmed !== undefined) this.#prune();
    } else if (confirmed !== undefined) {
      this.#snapshotter.confirmed();
      // Old objects are deleted only after a listing has confirmed the snapshot that replaces them.
      if (confirmed !== this.#prunedAt) this.#prune();
      this.#prunedAt = confirmed;
    }
  }

  #prune(): void {
    // Retention must spare a timeline whose log may still be continued, even if newer snapshots
    // were taken without a log.
    const timeline =
      this.#source.shipper?.timeline ?? this.#fullAt ?? this.#checker.base?.run.timeline;
    if (this.#pruning === "idle") this.#context.emit({ kind: "prune", timeline });
    this.#pruning = this.#pruning === "idle" ? "running" : "running-and-due";
  }

  /**
   * Handles the end of a deletion of expired objects. An `error` in the last deletion fails
   * `--once`, but does not stop a continuous backup. A `refusal` to delete fails neither, because a
   * store may lock its objects on purpose.
   */
  #pruned({ error, refusal, sharing }: Omit<Extract<Event, { kind: "pruned" }>, "kind">): void {
    const { status, logger } = this.#context;
    if (error === undefined) this.#noteSharing(sharing);
    if ((error ?? refusal) !== undefined) {
      status.failures++;
      logger.warn("cannot delete expired objects", { error: error ?? refusal });
    }
    if (this.#phase.kind === "finishing") return this.#end(this.#phase.error ?? error);
    const isDue = this.#pruning === "running-and-due";
    this.#pruning = "idle";
    if (isDue) this.#prune();
  }

  #storeFailed(effect: StoreEffect, error: StoreError): void {
    const { isOnce } = this.#context.settings;
    if (effect.kind === "prune") return this.#pruned({ error });
    if (effect.kind === "probe") return this.#checker.probed({ isThere: false });
    if (effect.kind === "list") return isOnce ? this.#end(error) : this.#checker.listFailed(error);
    const isFull = error.problem === "full";
    // `--once` ends with a deletion of expired objects, which stores the retention as well.
    if (isFull && isOnce && effect.kind === "remember") return;
    // Expired objects are normally deleted after a new snapshot, but a full destination has no
    // space for one. So they are deleted now. Only an upload shows whose objects may go.
    if (isFull && "writer" in effect && this.#fullAt === undefined) {
      this.#fullAt = effect.writer.run.timeline;
      this.#prune();
    }
    if (this.#retries.failed(effect, error) === "again") return;
    // If a deletion of expired objects is running, `--once` lets it finish before it fails.
    if (isOnce && this.#pruning !== "idle") this.#phase = { kind: "finishing", error };
    else this.#end(error);
  }

  #end(error?: Error): void {
    this.#phase = { kind: "ended" };
    this.#context.emit({ kind: "end", error });
  }
}
