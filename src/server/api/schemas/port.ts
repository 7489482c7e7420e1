/** What checking values against a JSON Schema needs from outside the ported code. */
import type { FileFormat } from "../../../wire/policy/index.ts";

export interface SchemaJob {
  /** The schema as JSON. */
  readonly schema: string;
  /** The values to check. Without any, the schema is only compiled. */
  readonly entries: readonly SchemaEntry[];
}

export interface SchemaEntry {
  /** The key without the policy's prefix. */
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  /** Set if the value is a file that must parse. */
  readonly format?: FileFormat | undefined;
}

/** All texts are safe to print, and none repeats a part of a value. */
export type SchemaAnswer =
  | {
      readonly kind: "checked";
      /**
       * The rule that each entry breaks, or "" if it fits. A long job is answered for its
       * first entries only, and at least for one.
       */
      readonly problems: readonly string[];
      /** The rules that no single key is checked against. Only a job without entries gets them. */
      readonly skipped: readonly string[];
      /** What may not mean what its author expects. Only a job without entries gets them. */
      readonly warnings?: readonly string[];
      /** The checks have ended, but took so long that others should not wait for more of them. */
      readonly wasSlow?: true;
    }
  /** The schema cannot be used. With `wasStopped`, compiling it took too much time or memory. */
  | { readonly kind: "broken"; readonly problems: readonly string[]; readonly wasStopped?: true }
  /** The check of the entry with the index `at` took too much time or memory. */
  | { readonly kind: "stopped"; readonly at: number; readonly problem: string }
  /** The validator has failed, through no fault of the job. */
  | { readonly kind: "failed"; readonly reason: string };

/** A validator outside the event loop. It costs nothing before its first job. */
export interface SchemaPort {
  /** Never rejects. Give it one job at a time. */
  run(job: SchemaJob): Promise<SchemaAnswer>;
}
