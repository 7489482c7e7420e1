/** What a program needs from the owner of its instances. */

export interface DrainOptions {
  readonly services: readonly string[];
  /** The longest time that a restart may take. After it, the program counts as failed. */
  readonly limitMs: number;
  /** Aborts when the entry stops. That ends no drain, since the program may still be starting. */
  readonly signal: AbortSignal;
  /** Called when `Drain.refusal` has changed. */
  onRefusal(): void;
}

/** A reload that asks for its turn. */
export interface Reload {
  /** A stage has named this machine in a batch. Any other change may reach all machines at once. */
  readonly isPaced: boolean;
  /** The last verdict of one of the program's checks was a failure. */
  readonly hasFailed: boolean;
  readonly signal: AbortSignal;
}

/** Takes the results of one entry's health check. */
export interface Drain {
  /** Set while the machine lacks a permission that a turn needs. It says what to grant. */
  readonly refusal: string | undefined;
  /** The program gets a new file, so its time for the restart begins again. */
  noteWrite(): void;
  /** Ends the drain. */
  notePassing(): void;
  /** The instances stay out, but other machines no longer wait for them. */
  noteFailed(): void;
}

export interface Drainer {
  /** Takes no instance out. The new drain goes on with that of an entry which it replaces. */
  open(options: DrainOptions): Drain;
  /**
   * Takes the instances out of discovery. Resolves with false if the reload must wait, as for
   * another machine or during an outage. Rejects, with words for the user, if the cluster refuses.
   */
  begin(drains: readonly Drain[], reload: Reload): Promise<boolean>;
}
