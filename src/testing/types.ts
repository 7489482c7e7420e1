/** The settings of a test server, or of all members of a cluster. */
export interface TestOptions {
  /**
   * The port on 127.0.0.1; by default a free one. Further members take the ports after it. With
   * `false` no port is opened, and only `quord/client` in the same thread can connect.
   */
  readonly port?: number | false | undefined;
  /**
   * Flags of `quord`, such as `["--max-txn-ops=4"]`. With `--cert-file` and `--key-file` the
   * endpoints are `https`. Flags for addresses, directories, log files and tracing are refused.
   */
  readonly flags?: readonly string[] | undefined;
  /** Receives each line of the members' logs, as JSON. By default nothing is logged. */
  readonly log?: ((line: string) => void) | undefined;
}

/** A server in this process. It keeps the process alive until it is closed. */
export interface TestServer extends AsyncDisposable {
  /** A URL for each member, such as `http://127.0.0.1:41234`. The URLs never change. */
  readonly endpoints: string[];
  /** The clock of the server, which a test can push forward. */
  readonly clock: TestClock;
  /**
   * Restarts killed members, turns authentication off, and removes all keys, leases, users, roles
   * and alarms. Clients stay connected, and their watches receive the deletions. Revisions go on.
   */
  reset(): Promise<void>;
  /** Kills all members, see `TestMember.kill`. */
  kill(): Promise<void>;
  /** Restarts all members with their data. Resolves when they serve clients. */
  restart(): Promise<void>;
  /**
   * Ends all connections and timers, frees the ports and drops the data. Rejects if a member has
   * stopped because of an internal error. After it, all other methods reject.
   */
  close(): Promise<void>;
}

/** The clock by which the members count. It also runs by itself. */
export interface TestClock {
  /**
   * Lets `ms` milliseconds pass in one step. Resolves when the leases that expired are revoked on
   * all running members. While no majority runs, no lease expires. Rejects with a RangeError if
   * `ms` is not a number from 0 to 1e13.
   */
  advance(ms: number): Promise<void>;
}

/** Several members that replicate with raft. */
export interface TestCluster extends TestServer {
  /** The members, in the order of `endpoints`. */
  readonly members: readonly TestMember[];
  /** Waits until all running members follow one leader. Rejects if no majority runs. */
  leader(): Promise<TestMember>;
}

/** One member of a cluster. */
export interface TestMember {
  /** `m1`, `m2` and so on. */
  readonly name: string;
  /** The id in the member list and in the headers of answers. */
  readonly id: bigint;
  /** The URL for clients. */
  readonly endpoint: string;
  /** False from `kill` until `restart`. */
  readonly isRunning: boolean;
  /**
   * Stops the member as `kill -9` does: connections break, and the lead is not handed over. The
   * data stay. The port stays reserved and closes each new connection.
   */
  kill(): Promise<void>;
  /**
   * Starts the member from its data; a running member is killed first. Resolves when the member
   * serves clients, or at once if the cluster still lacks a majority.
   */
  restart(): Promise<void>;
}
