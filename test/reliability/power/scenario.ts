/** What users had been told when the power went. */
export interface Acknowledged {
  /** The newest put that must be on the disk; 0 if there is none. */
  readonly revision: number;
  /** The revision of the last compaction; 0 if there is none. */
  readonly compacted: number;
  /** Whether the scenario's command has ended with success. */
  readonly isDone: boolean;
}

export interface Recorder {
  /** The root of the file system that loses its power. */
  readonly path: string;
  /** Ends the scenario's set-up. Cuts fall between this call and the end of `record`. */
  begin(): void;
  acknowledge(news: Partial<Acknowledged>): void;
}

export interface Recovery {
  /** Does what an operator does after a cut. Rejects if data is lost or an alarm is raised. */
  check(acknowledged: Acknowledged): Promise<void>;
  /** Stops what the checks have shared. */
  end?(): Promise<void>;
}

export interface Scenario {
  readonly name: string;
  /** The scenario's part of all cuts, in relation to that of the others. */
  readonly weight: number;
  /** Runs once on each file system. When it resolves, no process may use the disk. */
  record(recorder: Recorder): Promise<Recovery>;
}
