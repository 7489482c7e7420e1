/** What a command asks of a deployment, and why that may be refused. */
import type { Pace, Stage } from "../rollouts/index.ts";

/** The wait covers the defaults of an agent: 30 s for `check`, 180 s for `reload`, 60 s for `healthy`. */
export const DEFAULT_PACE: Pace = { batch: "25%", holdMs: 10_000, waitMs: 300_000 };

export interface Request {
  /** The wanted value of each key. Without files, the open stage goes on, whatever it has. */
  readonly files?: ReadonlyMap<string, Uint8Array> | undefined;
  /** Deletes the other keys of the folder, unless they have a lease. */
  readonly prunes?: boolean | undefined;
  /** Picks keys that `prunes` leaves alone, with their file records. */
  readonly keeps?: ((key: string) => boolean) | undefined;
  /** Lets a change that does not fit into one transaction take several. */
  readonly inParts?: boolean | undefined;
  readonly note?: string | undefined;
  /** The least number of machines that must take stages: 1 or more, and 1 by default. */
  readonly min?: number | undefined;
  /** What is left out comes from the open stage, or else from `DEFAULT_PACE`. */
  readonly pace?: { readonly [Name in keyof Pace]?: Pace[Name] | undefined } | undefined;
  /** These machines may be silent, and get the values with the keys. */
  readonly skip?: readonly string[] | undefined;
  /** A trial: only these machines get the values, and the keys do not change. */
  readonly machines?: readonly string[] | undefined;
}

export type Refusal =
  | { readonly kind: "noMachines" | "noStage" | "unknownRecord" | "fileChanged" }
  /** A command has stopped while it stored the values in parts, or while it changed the keys. */
  | { readonly kind: "halfStored" | "halfWritten" }
  /** The stage has other changes, or has another name that overlaps this one. */
  | { readonly kind: "stageOpen"; readonly stage: Stage }
  | { readonly kind: "overtaken"; readonly keys: readonly string[] }
  /** The change needs `inParts`. `reason` is the text of the limit that one transaction exceeds. */
  | { readonly kind: "needsParts"; readonly reason: string }
  /** Even with parts, one request must take this key's value, or without `key` the stage's record. */
  | { readonly kind: "tooLarge"; readonly key?: string | undefined }
  /** The files come from a revision between two parts. `before` is the last revision before those. */
  | { readonly kind: "mixedFiles"; readonly before: number | undefined }
  | { readonly kind: "tooFew"; readonly count: number; readonly min: number }
  /** A policy would refuse the deletes at the end of the stage. */
  | { readonly kind: "endRefused"; readonly reason: string }
  /** Only these machines follow these changed keys, and they take no stages or are skipped. */
  | {
      readonly kind: "untried";
      readonly keys: readonly string[];
      readonly machines: readonly string[];
    }
  /** `unknown` and `takeNoStages` are about names in the request. */
  | {
      readonly kind:
        | "silent"
        | "sameName"
        | "mayNotReadStage"
        | "knowNoParts"
        | "unknown"
        | "takeNoStages";
      readonly machines: readonly string[];
    };

/** No key has changed, no machine has got a file, and no new stage is left. */
export class Refused extends Error {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    super(`the deployment is refused: ${refusal.kind}`);
    this.refusal = refusal;
  }
}
