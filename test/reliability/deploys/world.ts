/** What a run needs of its surroundings: `in-process.ts` and `processes.ts` provide it. */
import type { Fixture } from "../../lib/clients/fixture.ts";
import type { Machine, MachineOptions } from "./machine.ts";

export const PACE = { holdMs: 1500, waitMs: 12_000 };
export const HEALTH = { intervalMs: 200, withinMs: 3000, passes: 1, failures: 2 };
export const TTL_SECONDS = 8;
/** In a run with parts: the size of each bulk file, and the limit of a command's requests. */
export const PARTS = { fileBytes: 3500, requestBytesMax: 6000 };
export const PART_STEPS = ["command: before a write of a part", "command: after a write of a part"];

/** A command line of `quordctl deploy`. */
export type Order =
  | {
      readonly kind: "deploy";
      readonly file: string;
      readonly batch: string;
      readonly skip: readonly string[];
      readonly machines: readonly string[] | undefined;
    }
  | { readonly kind: "continue" }
  | { readonly kind: "abort"; readonly isForced?: boolean };

/** What the commands of a run name: one key, or its folder. */
export interface Scope {
  readonly isFolder: boolean;
  /** Whether each version of the folder is too large for one request of a command. */
  readonly hasParts: boolean;
}

/** The fields of the command's JSON lines that the model reads. */
export interface Line {
  readonly event: string;
  /** Each deployment has its file as its note. */
  readonly note?: string | undefined;
  readonly staged?: readonly string[];
  readonly batches?: readonly (readonly string[])[];
  readonly skipped?: readonly string[];
  readonly isHalfWritten?: boolean;
  readonly machine?: string;
  readonly reason?: string;
  readonly result?: string;
  readonly revision?: number;
}

export interface Command {
  /** Undefined if the command was killed. */
  readonly status: Promise<number | undefined>;
  kill(): void;
  /** Makes the present step fail as a timeout does. A copy of its write can be sent later. */
  failStep?(applyAfterMs?: number): Promise<void>;
}

export interface Agent {
  readonly machine: Machine;
  start(): Promise<void>;
  stop(signal: "SIGKILL" | "SIGTERM"): Promise<void>;
  pause(): void;
  resume(): void;
}

/** A process in this one waits for the result, so that a fault happens exactly at this step. */
export type OnStep = (step: string) => Promise<void>;

export interface World extends AsyncDisposable {
  readonly fixture: Fixture;
  addAgent(machine: MachineOptions, onStep: OnStep): Agent;
  startCommand(order: Order & Scope, onLine: (line: Line) => void, onStep: OnStep): Command;
  /** Resolves to a function that restarts the member. */
  killLeader(): Promise<() => Promise<void>>;
  readonly backups?: Backups;
}

export interface Backups {
  take(): Promise<Uint8Array>;
  restore(snapshot: Uint8Array, bumpRevision: number): Promise<void>;
  /** No command writes while `work` runs. */
  withoutWrites(work: () => Promise<void>): Promise<void>;
}

export interface WorldKind {
  /** The steps of commands and agents, each with how often it usually occurs in a run. */
  readonly steps: Readonly<Record<string, number>>;
  readonly hasBackups: boolean;
  /** Whether a run may have parts. Its commands then also have the `PART_STEPS`. */
  readonly hasParts: boolean;
  /** Whether each fleet has a machine that takes no stages. */
  readonly isMixed: boolean;
  open(members: number, seed: number): Promise<World>;
}
