/**
 * Real servers on a simulated clock, disk and network, for tests that follow a script. Nothing
 * fails unless the test makes it fail, and waiting takes no real time.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SLICE, textToBytes } from "../../../../src/common/base/index.ts";
import { api, prefixRange, RPC } from "../../../../src/wire/proto/index.ts";
import { policyKey } from "../../../../src/wire/policy/index.ts";
import type { CredentialsPort } from "../../../../src/server/api/index.ts";
import { Clock } from "../cluster/clock.ts";
import { Network } from "../cluster/network.ts";
import { peerUrlOf, Server, type Who } from "./server.ts";

/** A script that lasts longer, in simulated time, waits for something that will never happen. */
const SCRIPT_MS_MAX = 400_000;

export interface Setup {
  /** The number of founding members; 1 by default. */
  readonly size?: number;
  readonly flags?: readonly string[];
  /** Simple tokens by default. */
  readonly tokens?: CredentialsPort["tokens"];
  /** Makes long work pause at every point at which it can. */
  readonly hasShortSlices?: boolean;
  /** Lets members read pages in threads. By default, all these reads block. */
  readonly hasReadThreads?: boolean;
}

/** The callers that `enableAuth` makes users of. They show a certificate. */
export const ROOT: Who = { commonName: "root" };
/** May read and write the keys under `own/`. */
export const OWNER: Who = { commonName: "owner" };
/** May read the keys under `own/`. */
export const READER: Who = { commonName: "reader" };
/** Has a role without permissions. */
export const GUEST: Who = { commonName: "guest" };

/** Declares a test with a new cluster of one member. `script` begins when all members serve. */
export function serverTest(
  claim: string,
  script: (cluster: Cluster, t: TestContext) => Promise<void>,
): void {
  testWith({})(claim, script);
}

/** Makes a `serverTest` for another setup. */
export function testWith(setup: Setup): typeof serverTest {
  return (claim, script) => void test(claim, (t) => run(setup, (cluster) => script(cluster, t)));
}

/** A `serverTest` with three members. */
export const clusterTest = testWith({ size: 3 });

async function run(setup: Setup, script: (cluster: Cluster) => Promise<void>): Promise<void> {
  const { nanoseconds } = SLICE;
  SLICE.nanoseconds = setup.hasShortSlices ? 1 : 1_000_000;
  const cluster = new Cluster(setup);
  const running = cluster.start().then(() => script(cluster));
  let isOver = false;
  const end = (): boolean => (isOver = true);
  running.then(end, end);
  try {
    await cluster.clock.runUntil(() => isOver || cluster.clock.now > SCRIPT_MS_MAX);
  } finally {
    SLICE.nanoseconds = nanoseconds;
  }
  assert.ok(isOver, "the script waits forever");
  await running;
}

export class Cluster {
  readonly clock = new Clock();
  readonly network = new Network(this.clock, 1);
  readonly setup: Setup;
  readonly servers: Server[];

  constructor(setup: Setup) {
    this.setup = setup;
    this.servers = Array.from({ length: setup.size ?? 1 }, (_, i) => new Server(i + 1, this));
  }

  get leader(): Server {
    return this.servers.find((server) => server.isAlive && server.member.leadership.isOwn)!;
  }

  get followers(): Server[] {
    return this.servers.filter((server) => server !== this.leader);
  }

  get follower(): Server {
    return this.followers[0]!;
  }

  async start(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.start()));
    await Promise.all(this.servers.map(({ member }) => member.versionKnown()));
  }

  readonly sleep = (ms: number): Promise<void> => this.clock.sleep(ms);

  /** Waits for a condition, which is checked once in each millisecond. */
  readonly until = async (holds: () => boolean): Promise<void> => {
    while (!holds()) await this.sleep(1);
  };

  /** Cuts all links of a server. `network.mendAll()` repairs them. */
  readonly isolate = (server: Server): void => {
    for (const { name } of this.servers) {
      this.network.cut(name, server.name);
      this.network.cut(server.name, name);
    }
  };

  /** Adds a learner, and starts it. */
  readonly join = async (role?: "replica"): Promise<Server> => {
    const { leader } = this;
    const server = new Server(this.servers.length + 1, this);
    server.role = role;
    const request = { peerURLs: [peerUrlOf(server)], isLearner: true };
    const { member } = await leader.call(RPC.Cluster.MemberAdd, request, ROOT);
    this.servers.push(server);
    const ids = { ...leader.member.ids, memberId: member!.ID };
    const members = leader.member.state.members.list();
    await server.start({ ids, members, isFounder: false, hasServed: false });
    return server;
  };

  /** Adds the four users above. Each has a role and a password that are named like the user. */
  readonly enableAuth = async (): Promise<void> => {
    const { leader } = this;
    for (const name of ["root", "owner", "reader", "guest"]) {
      await leader.call(RPC.Auth.UserAdd, { name, password: name });
      await leader.call(RPC.Auth.RoleAdd, { name });
      await leader.call(RPC.Auth.UserGrantRole, { user: name, role: name });
    }
    const { READ, READWRITE } = api.PERMISSION_TYPE;
    for (const [name, permType] of Object.entries({ owner: READWRITE, reader: READ })) {
      const perm = { permType, ...prefixRange(textToBytes("own/")) };
      await leader.call(RPC.Auth.RoleGrantPermission, { name, perm });
    }
    await leader.call(RPC.Auth.AuthEnable, {});
    await this.sleep(50);
  };

  /** Stores a policy, and waits until its prefix is counted. */
  readonly setPolicy = async (name: string, fields: object): Promise<void> => {
    const value = textToBytes(JSON.stringify({ version: 1, ...fields }));
    await this.leader.call(RPC.KV.Put, { key: policyKey(name), value }, ROOT);
    await this.sleep(50);
  };
}
