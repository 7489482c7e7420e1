/** The answers of `/api/services`. Times are milliseconds since 1970, and 0 if they are unknown. */

/** "absent" is a drained address at which nothing is registered. */
export type InstanceState = "passing" | "failing" | "drained" | "absent";
export type StateCounts = Readonly<Record<InstanceState, number>>;

/** One page of a list. An `offset` beyond the end of the list gives its last page. */
export interface Slice<T> {
  readonly offset: number;
  readonly pageSize: number;
  /** The length of the whole list. */
  readonly total: number;
  readonly items: readonly T[];
}

/** Keys of the directory that break its layout. */
export interface BrokenRecords {
  readonly count: number;
  /** The error messages for the first few of these keys. */
  readonly messages: readonly string[];
}

export interface ServiceSummary {
  readonly name: string;
  readonly counts: StateCounts;
  /** The first few of its instances' tags. */
  readonly tags: readonly string[];
  readonly firstFailure?: { readonly address: string; readonly reason: string } | undefined;
}

export interface ServicesAnswer {
  readonly revision: number;
  /** `serviceCount` and `counts` cover the whole directory, regardless of the filter. */
  readonly serviceCount: number;
  readonly counts: StateCounts;
  /** One page of the services that match the filter. Those with failing instances come first. */
  readonly services: Slice<ServiceSummary>;
  readonly broken: BrokenRecords;
}

export interface InstanceDetails {
  readonly address: string;
  readonly health: InstanceState;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  /**
   * Why the instance's check fails, or for a drained instance, the note that came with the drain.
   */
  readonly reason: string;
  /** Why the instance's check fails. Set only if the instance is drained as well. */
  readonly failure?: string | undefined;
  /** Whether an operator has drained the instance. Its owner can also report it as drained. */
  readonly isMarked: boolean;
  /** Whether its owner has ignored that drain, so that some consumers send traffic to it. */
  readonly isRegisteredAgain: boolean;
  /** When the instance got or lost its traffic, or was drained. */
  readonly sinceMs: number;
  /** The revision that created the record; 0 for an absent instance. */
  readonly sinceRevision: number;
  /** The lease of the owner, in hex. */
  readonly lease?: string | undefined;
}

export interface ServiceAnswer {
  readonly revision: number;
  /** Covers the whole service, regardless of the filter. */
  readonly counts: StateCounts;
  /** One page of the instances that match the filter, failing ones first. */
  readonly instances: Slice<InstanceDetails>;
  readonly broken: BrokenRecords;
}
