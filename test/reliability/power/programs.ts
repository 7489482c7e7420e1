/** Runs members and tools. The time limits here only turn a hang into a failure. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { verifyDirectory } from "../../../src/server/data-dir/index.ts";
import { dataDirPaths } from "../../../src/storage/disk/index.ts";
import { KV, Maintenance } from "../../lib/api.ts";
import { ROOT, serverProgram } from "../../lib/binaries.ts";
import { Client } from "../../lib/grpc.ts";
import { ADVERTISED, type Member, type Ports, run, spawnMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import type { History } from "./history.ts";

export const HANG_MS = 300_000;
const POLL_MS = 100;
const ALARM = /^.*(damaged|"level":"(fatal|panic)").*/m;
const ZERO = Uint8Array.of(0);

export interface Settings {
  readonly dir: string;
  readonly walDir?: string | undefined;
  readonly name?: string;
  /** The suite has its own network, so the default is etcd's ports. */
  readonly ports?: Ports;
  readonly flags?: readonly string[];
  readonly program?: string;
}

export const walFlags = ({ walDir }: Settings): string[] => (walDir ? ["--wal-dir", walDir] : []);

/** Waits until a condition holds. Asking as often as `until` would cost more than a member's start. */
export async function poll(holds: () => boolean | Promise<boolean>): Promise<void> {
  for (const end = performance.now() + HANG_MS; !(await holds()); await sleep(POLL_MS))
    assert.ok(performance.now() < end, `never came true: ${holds}`);
}

/** A member with a client. Disposal kills it, so that it syncs nothing more. */
export class Server {
  readonly member: Member;
  readonly client: Client;

  private constructor(member: Member) {
    this.member = member;
    this.client = new Client(member.endpoint);
  }

  /** Does not wait for the member, which may need others for a quorum. */
  static async spawn(settings: Settings): Promise<Server> {
    const flags = [...walFlags(settings), ...(settings.flags ?? [])];
    const env = { ETCD_LOG_LEVEL: "info" };
    return new Server(await spawnMember("quord", { ports: ADVERTISED, ...settings, flags, env }));
  }

  /** Waits until the member is ready. Rejects as soon as the member ends or reports damage. */
  async serving(): Promise<Client> {
    const { member, client } = this;
    await poll(() => {
      this.assertNoAlarm();
      assert.ok(member.alive(), `the member has ended: ${member.log().slice(-600)}`);
      return member.log().includes("ready to serve client requests");
    });
    return client;
  }

  assertNoAlarm(): void {
    const alarm = ALARM.exec(this.member.log())?.[0];
    assert.ok(alarm === undefined, `the member reports ${alarm}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.member.kill();
  }
}

interface Expected {
  readonly history: History;
  /** The newest put that the member must have. */
  readonly revision: number;
  /** Further checks of the running member. */
  readonly also?: (client: Client) => Promise<void>;
}

/** Starts a member on what a cut has left. It must have the data, take a put, and raise no alarm. */
export async function checkMember(settings: Settings, expected: Expected): Promise<void> {
  // Before the first put, the directory may be incomplete, and only a start completes it.
  if (expected.revision > 0) await verify(settings);
  await checkServing(settings, expected);
  await verify(settings);
}

async function checkServing(settings: Settings, expected: Expected): Promise<void> {
  // The bundle starts far faster than the sources, which a planted bug needs only to record.
  await using server = await Server.spawn({ ...settings, program: serverProgram("quord") });
  const client = await server.serving();
  const all = await eventually(() => client.call(KV.method.range, { key: ZERO, rangeEnd: ZERO }));
  expected.history.check(all.kvs, expected.revision);
  await expected.also?.(client);
  await eventually(() => client.call(KV.method.put, { key: ZERO }));
  const { alarms } = await eventually(() => client.call(Maintenance.method.alarm, {}));
  assert.deepEqual(alarms, []);
  server.assertNoAlarm();
}

/** The work of `quordutl verify`, without the cost of a process. */
async function verify({ dir, walDir = "" }: Settings): Promise<void> {
  await verifyDirectory(dataDirPaths({ dataDir: dir, walDir }), {
    lock: async () => {},
    progress: () => ({ update: () => {}, clear: () => {} }),
  });
}

/** Runs a program of `bin/`, and resolves to its output. Rejects unless it succeeds. */
export async function succeed(program: string, args: readonly string[]): Promise<string> {
  const ran = await run(join(ROOT, "bin", program), args, { timeoutMs: HANG_MS });
  assert.equal(ran.code, 0, `${program} ${args.join(" ")}: ${ran.stderr.slice(-600)}`);
  return ran.stdout;
}
