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
  /** The batch has the staged file, and must now stay healthy for this long. */
  | { readonly kind: "holding"; readonly holdMs: number }
  /** A machine has left outside its own batch. If it returns, it gets the file with the key. */
  | ({ readonly kind: "dropped" } & Problem)
  | ({ readonly kind: "failed" } & Problem)
  /** These machines go back to the key's file. */
  | { readonly kind: "returning"; readonly machines: readonly string[] }
  /** The key has the file, and the stage is gone. */
  | { readonly kind: "committed"; readonly revision: number };

export type Outcome =
  /** The key has had the file since `revision`. Only a complete `rollout` is a success. */
  | { readonly kind: "committed"; readonly revision: number; readonly rollout: Rollout }
  /** A trial: these machines have the staged file, and the stage stays open. */
  | { readonly kind: "staged"; readonly machines: readonly string[] }
  /** The stage is gone, and the key has not changed. An abort has no `failures`. */
  | {
      readonly kind: "undone";
      readonly failures: readonly Problem[];
      /** The machines that were named, and have not confirmed that the key's file is in effect. */
      readonly notBack: readonly Problem[];
    };
