/**
 * `quord/testing`: real members inside the process of a test. They run the code of a server in
 * production; only the disk, the clock and the links between members are replaced.
 */
import { LocalCluster } from "./cluster.ts";
import type { TestCluster, TestOptions, TestServer } from "./types.ts";

/**
 * Starts one member with an empty store in memory. Resolves when it serves clients. Rejects if an
 * option or a flag is wrong, or if the requested port is in use.
 */
export function startTestServer(options: TestOptions = {}): Promise<TestServer> {
  return LocalCluster.start(1, options);
}

/**
 * Starts a cluster of `size` members, 1 to 9. Resolves when they have a leader and all serve
 * clients. Rejects as `startTestServer` does.
 */
export function cluster(size: number = 3, options: TestOptions = {}): Promise<TestCluster> {
  return LocalCluster.start(size, options);
}

export type {
  TestOptions,
  TestUser,
  TestServer,
  RestoreOptions,
  TestClock,
  TestCluster,
  TestMember,
} from "./types.ts";
