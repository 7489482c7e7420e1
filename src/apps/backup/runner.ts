import { after, type Timer } from "../../common/timers/index.ts";
import { Destination, type DestinationOptions } from "./destination.ts";
import { followKeyFile } from "./key-file.ts";
import { type Access, failureOf, Link } from "./link.ts";
import type { Identify } from "./ownership.ts";
import { identifyStored } from "./snapshot-file.ts";
import { Backup } from "./steps/backup.ts";
import type { Settings } from "./steps/context.ts";
import type { Batch, Effect, Event, SnapshotFile } from "./steps/events.ts";
import type { Status } from "./steps/status.ts";

export interface RunnerOptions
  extends Omit<Settings, "keyId" | "newWriter">,
    Omit<DestinationOptions, "identify"> {
  readonly access: Access;
  readonly tempDir: string;
}

/**
 * Connects the state machine in `steps/` to real members, clocks and a destination. It makes no
 * decisions of its own.
 */
export class Runner {
  readonly status: Status;
  readonly #options: RunnerOptions;
  readonly #backup: Backup;
  readonly #destination: Destination;
  readonly #result = Promise.withResolvers<void>();
  /** `#stopping` aborts the calls to members, and `#ended` aborts the calls to the destination. */
  readonly #stopping = new AbortController();
  readonly #ended = new AbortController();
  #link: Link | undefined;
  #batches: AsyncGenerator<Batch, never> | undefined;
  #file: SnapshotFile | undefined;
  #timer: Timer | undefined;

  constructor(options: RunnerOptions) {
    this.#options = options;
    const archive = { ...options.archive, signal: this.#ended.signal };
    const identify: Identify = (file) => identifyStored(file, options);
    const destination = (this.#destination = new Destination({ ...options, archive, identify }));
    const newWriter = destination.newWriter.bind(destination);
    this.#backup = new Backup(
      { ...options, keyId: archive.keys[0]?.id, newWriter },
      options.clocks(),
    );
    this.status = this.#backup.status;
  }

  /**
   * Runs the backup. Resolves after `stop`, or with `isOnce` when all is stored. Rejects at a final
   * failure, such as a wrong setting. With `isOnce`, any failure of the destination is final,
   * except a refusal to delete.
   */
  run(): Promise<void> {
    const { archive, logger, isOnce } = this.#options;
    this.#step({ kind: "tick" });
    if (!isOnce) {
      const watch = { logger, status: this.status, signal: this.#ended.signal };
      void followKeyFile(archive, watch, (keys) => {
        this.#destination.keys = keys;
        this.#step({ kind: "key-changed", keyId: keys[0]!.id });
      });
    }
    return this.#result.promise;
  }

  /** Disconnects from the cluster. `run` resolves when the entries in memory are stored. */
  stop(): void {
    this.#step({ kind: "stop" });
    this.#stopping.abort(new Error("the backup is stopping"));
  }

  #step(event: Event): void {
    if (this.#ended.signal.aborted) return;
    const clocks = this.#options.clocks();
    const { effects, wakeMs } = this.#backup.step(event, clocks);
    this.#timer?.stop();
    this.#timer = after(Math.ceil(wakeMs - clocks.nowMs), () => this.#step({ kind: "tick" }));
    for (const effect of effects) {
      this.#perform(effect)
        .then((answer) => answer && this.#step(answer))
        .catch((error: Error) => this.#end(error));
    }
  }

  async #perform(effect: Effect): Promise<Event | void> {
    const left = (error: Error): Event => ({ kind: "left", failure: failureOf(error) });
    switch (effect.kind) {
      case "connect":
        this.#disconnect();
        this.#link = new Link(effect.endpoint, this.#options.access, this.#stopping.signal);
        return;
      case "disconnect":
        return this.#disconnect();
      case "stream":
        void this.#batches?.return(undefined as never);
        this.#batches = this.#link!.entries({
          fromIndex: effect.fromIndex,
          continuous: !this.#options.isOnce,
        });
        return this.#perform({ kind: "read" });
      case "read":
        return this.#batches!.next().then(({ value }) => ({ kind: "batch", batch: value }), left);
      case "identify":
        return this.#link!.caughtUp().then((id) => ({ kind: "identified", clusterId: id }), left);
      case "fetch":
        return this.#link!.snapshot(this.#options.tempDir).then(
          (file) => ({ kind: "fetched", file: (this.#file = file) }),
          (error: Error) => ({ kind: "fetch-failed", failure: failureOf(error) }),
        );
      case "discard":
        return effect.file.close();
      case "end":
        return this.#end(effect.error);
      default:
        return this.#destination.perform(effect);
    }
  }

  #disconnect(): void {
    this.#link?.close();
    this.#link = this.#batches = undefined;
  }

  #end(error: Error | undefined): void {
    const reason = new Error("the backup has ended");
    this.#stopping.abort(reason);
    this.#ended.abort(reason);
    this.#timer?.stop();
    this.#disconnect();
    this.#file?.close().catch(() => {});
    if (error === undefined) this.#result.resolve();
    else this.#result.reject(error);
  }
}
