import type { Reporter } from "../../client/rollouts/index.ts";
import type { Outcome, Readings } from "./batch.ts";
import type { Group, TargetError } from "./group.ts";
import type { ReadKeys, Sources } from "./inputs.ts";
import { type LoadedTemplate, prefixesOf } from "./options.ts";

/** How far the keys of one file have come. */
interface Progress {
  /** The keys that the file on the disk was made from, and those at the last reload. */
  written?: ReadKeys;
  inForce?: ReadKeys | undefined;
  failure?: string | undefined;
}

/** Says which keys are in force for the templates of a batch that have `report`. */
export class Reports {
  readonly #all: ReadonlyMap<LoadedTemplate, Progress>;
  readonly #reporter: Reporter | undefined;

  constructor(members: readonly LoadedTemplate[], from: Sources) {
    this.#all = new Map(members.filter(({ options }) => options.report).map((one) => [one, {}]));
    this.#reporter = this.#all.size > 0 ? from.reporter() : undefined;
    for (const loaded of this.#all.keys()) this.#send(loaded, {});
  }

  noteWrite(group: Group, outcome: Outcome, readings: Readings): void {
    if (outcome.kind === "failed") this.noteFailure(group, outcome.error);
    if (outcome.kind !== "done") return;
    for (const loaded of group.members) {
      const [progress, reading] = [this.#all.get(loaded), readings.get(loaded)!];
      if (progress === undefined) continue;
      if (reading.kind === "ready") progress.written = reading.keys;
      progress.failure = reading.kind === "ready" ? undefined : reading.cause;
    }
  }

  /** An outage changes nothing, or each would cost every machine two writes. */
  noteFailure(group: Group, { reason, target }: TargetError): void {
    for (const loaded of group.members) {
      const progress = this.#all.get(loaded);
      const where = target === loaded.options.target ? "" : `${target} of its group: `;
      if (progress !== undefined && reason !== undefined) progress.failure = where + reason;
    }
  }

  /** Call this between jobs. While a reload is due, only failures are news. */
  send(reload: { readonly isDue: boolean; readonly failure: string | undefined }): void {
    for (const [loaded, progress] of this.#all) {
      if (!reload.isDue) progress.inForce = progress.written;
      const failure = progress.failure ?? reload.failure;
      if (!reload.isDue || failure !== undefined) this.#send(loaded, { ...progress, failure });
    }
  }

  close(): void {
    for (const { options } of this.#all.keys()) this.#reporter!.delete(options.target);
  }

  #send({ options }: LoadedTemplate, { inForce, failure }: Progress): void {
    const keys = inForce?.states ?? prefixesOf(options);
    this.#reporter!.set({ name: options.target, keys, failure }, inForce?.sameHistory);
  }
}
