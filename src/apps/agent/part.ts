import type { Output } from "../../common/command-line/index.ts";
import type { Family, Logger } from "../../common/observe/index.ts";
import type { ClusterSettings } from "./cluster-settings.ts";
import type { Cluster } from "./cluster.ts";
import type { Setting } from "./setting.ts";

/**
 * Reads one section of the file, and starts nothing. Throws `FileError`. It reads the other files
 * that the section names, too, so that `--check` finds their mistakes.
 */
export type Section = (
  setting: Setting,
  cluster: ClusterSettings,
  stateDir: string | undefined,
) => Part[] | Promise<Part[]>;

/** What a reload starts, stops or leaves alone as a whole: a server, an instance, a group of files. */
export interface Part {
  /** Unique in a file. A reload replaces a part by the new one of the same name. */
  readonly name: string;
  /** The files that the part writes. A part of another name that writes one of them stops first. */
  readonly files?: readonly string[];
  /** The service of which the part registers an instance. */
  readonly service?: string;
  /** The names of services that the part drains. Another part must register each of them. */
  readonly drains?: readonly Setting[];
  /**
   * Plain data with everything that the part depends on. A reload leaves the part running if this
   * is unchanged.
   */
  readonly settings: unknown;
  /** Mistakes that fail `--check`. The part still starts, and reports them as its own failures. */
  readonly errors?: readonly string[];
  /** Starts the part. It must not wait for the cluster, and must leave nothing open if it fails. */
  start(agentContext: AgentContext): Running | Promise<Running>;
  /** Does the part's work for `--once` and `--dry-run`. Rejects with the cause of a failure. */
  once?(agentContext: AgentContext, options: OnceOptions): Promise<void>;
}

export interface Running {
  metrics?(): readonly Family[];
  /** Whether the part cannot do its work at present. It has logged the cause. */
  isFailing?(): boolean;
  /** Stops the part. What it has stored stays, for the part or the agent that comes next. */
  close(): Promise<void>;
  /** Called after `close` if the file no longer has the part. */
  withdraw?(): void;
}

/** What the parts of an agent share. */
export interface AgentContext {
  readonly cluster: Cluster;
  readonly logger: Logger;
  /** The metrics of the whole agent. */
  metrics(): Family[];
  /**
   * One short text for each current problem, for `/health`. The texts leave out the underlying
   * errors, which may quote stored values.
   */
  problems(): string[];
}

export interface OnceOptions {
  readonly timeoutMs: number;
  /** Only print what would change. */
  readonly isDryRun: boolean;
  /** Leave the `reload` commands to the next agent. */
  readonly skipsReload: boolean;
  readonly stdout: Output;
  /** Ends the work early, with a failure. */
  readonly signal: AbortSignal;
}

/** Makes one part of each item of a list. Throws `FileError` if two parts get the same name. */
export function partsOfList(list: Setting, partOf: (item: Setting) => Part): Part[] {
  const names = new Set<string>();
  return list.list().map((item) => {
    const part = partOf(item);
    if (names.has(part.name)) item.fail(`${part.name} is a duplicate`);
    names.add(part.name);
    return part;
  });
}
