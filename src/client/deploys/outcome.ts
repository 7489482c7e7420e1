import type { Rollout } from "../rollouts/index.ts";

/** Both texts may come from a machine, and so may be anything. */
export interface Problem {
  readonly machine: string;
  readonly reason: string;
}

/** What a deployment is doing. */
export type DeployEvent =
  /** The stage now names these machines, too. `number` counts from 1 to `count`. */
  | {
      readonly kind: "batch";
      readonly number: number;
      readonly count: number;
      readonly machines: readonly string[];
    }
  /** These machines have not finished their change yet. It comes whenever their number changes. */
  | { readonly kind: "waiting"; readonly machines: readonly Problem[] }
  /** The batch has the staged values, and must now stay healthy for this long. */
  | { readonly kind: "holding"; readonly holdMs: number }
  /** A machine has left before its batch. If it returns, it gets the values with the keys. */
  | ({ readonly kind: "dropped" } & Problem)
  | ({ readonly kind: "failed" } & Problem)
  /** Somebody else has written these changed keys, so the machines will go back. */
  | { readonly kind: "overtaken"; readonly keys: readonly string[] }
  /** These machines go back to the keys. */
  | { readonly kind: "returning"; readonly machines: readonly string[] }
  /** The staged values are stored in parts, or the keys change in parts, from now on. */
  | { readonly kind: "storing" | "writing" }
  /** The keys have changed, and the stage is gone. */
  | ({ readonly kind: "committed" } & Commit);

export interface Commit {
  /** The keys have had the files since this revision. */
  readonly revision: number;
  /** Only for a change in parts: the last revision before its first part. */
  readonly before?: number | undefined;
}

export type Outcome =
  /** Only a complete `rollout` is a success. */
  | ({ readonly kind: "committed"; readonly rollout: Rollout } & Commit)
  /** A half-written stage is gone. Its progress records stay until the next deployment. */
  | { readonly kind: "abandoned" }
  /** A trial: these machines have the staged values, and the stage stays open. */
  | { readonly kind: "staged"; readonly machines: readonly string[] }
  /** The stage is gone, and has changed no key. An abort has neither `failures` nor `overtaken`. */
  | {
      readonly kind: "undone";
      readonly failures: readonly Problem[];
      /** The keys whose write by somebody else has made the machines go back. */
      readonly overtaken?: readonly string[];
      /** The machines that were named, and have not confirmed that the keys are in effect. */
      readonly notBack: readonly Problem[];
    }
  /** Going back has stopped, and the stage stays open. */
  | {
      readonly kind: "halted";
      readonly failures: readonly Problem[];
      /** The machines that were healthy with the staged values, and are not with the keys. */
      readonly broken: readonly Problem[];
      /** The machines that keep the staged values. */
      readonly staged: readonly string[];
    };
