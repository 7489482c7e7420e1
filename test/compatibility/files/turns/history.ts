/**
 * One data directory under quord and etcd 3.5, 3.6 and 3.7 in turn. Each server must find what the
 * model has. It then rewrites most pages, and is stopped or killed.
 *
 * A seed fixes the requests. It does not fix what a kill interrupts, or the order of concurrent
 * requests, so the pages can differ between runs.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../../src/common/base/index.ts";
import { Maintenance } from "../../../lib/api.ts";
import { type Kind, needPeer } from "../../../lib/binaries.ts";
import { Client } from "../../../lib/grpc.ts";
import { freePort, type Member, type Ports, startMember } from "../../../lib/processes.ts";
import { until } from "../../../lib/until.ts";
import { checkWithBbolt, databaseOf, isSafeForEtcd } from "../database.ts";
import { compare, hashOf, revisionOf, send } from "./calls.ts";
import { Model, type Step } from "./model.ts";
import { type Pages, readPages, rewrittenShare } from "./pages.ts";
import { oneOf, type Profile, Workload } from "./workload.ts";

const ETCD_PROGRAMS = { "3.5": "etcd-3.5", "3.6": "etcd-3.6", "3.7": "etcd" } as const;
const LEVELS_MIN = 4;
const REWRITTEN_SHARE_MIN = 0.5;
const KILL_DELAY_MS_MAX = 40;

type Version = keyof typeof ETCD_PROGRAMS;
type Ending = "stopped" | "killed in writes" | "killed in a compaction" | "killed in a defrag";

/** etcd never defragments, since the new file would hide what it has done to quord's. */
const ENDINGS: Readonly<Record<Kind, readonly Ending[]>> = {
  etcd: ["stopped", "killed in writes", "killed in a compaction"],
  quord: ["stopped", "killed in writes", "killed in a compaction", "killed in a defrag"],
};

interface Server {
  readonly kind: Kind;
  /** The cluster version. quord is held at that of the etcd which follows it. */
  readonly version: Version;
}

export interface HistoryOptions {
  readonly profile: Profile;
  readonly seed: number;
  /** How often each version of etcd gets the directory. */
  readonly rounds: number;
  /** Gets a line for each server that has handed the directory on. */
  readonly report: (line: string) => void;
}

/** Rejects with the first failure. Its message begins with the server, such as "etcd 3.5:". */
export async function playHistory(dir: string, options: HistoryOptions): Promise<void> {
  const ports = { client: await freePort(), peer: await freePort() };
  const history = new History(dir, ports, options);
  const flawed: string[] = [];
  for (const server of serversOf(options)) {
    try {
      options.report(`${nameOf(server)}: ${await history.handTo(server)}`);
    } catch (cause) {
      throw new Error(`${nameOf(server)}: ${(cause as Error).message}`, { cause });
    }
    if (!(await isSafeForEtcd(dir))) flawed.push(nameOf(server));
  }
  // This verdict comes last, so that etcd also gets the files that quord's own rules reject.
  assert.ok(flawed.length === 0, `quordutl verify found flaws after ${flawed.join(", ")}`);
}

/** The versions ascend, because no etcd opens the files of a later one. */
function* serversOf({ rounds, seed }: HistoryOptions): Generator<Server> {
  if (seed % 2 === 0) yield { kind: "etcd", version: "3.5" };
  for (const version of Object.keys(ETCD_PROGRAMS) as Version[]) {
    for (let round = 0; round < rounds; round++) {
      yield { kind: "quord", version };
      yield { kind: "etcd", version };
    }
  }
  yield { kind: "quord", version: "3.7" };
}

function nameOf({ kind, version }: Server): string {
  return kind === "etcd" ? `etcd ${version}` : `quord as ${version}`;
}

class History {
  readonly #dir: string;
  readonly #ports: Ports;
  readonly #profile: Profile;
  readonly #random: Prng;
  readonly #model = new Model();
  readonly #workload: Workload;
  /** The endings that each program has yet to have, before one is repeated. */
  readonly #endings: Record<Kind, Ending[]> = { etcd: [], quord: [] };
  /** The puts that a kill left without an answer. Only the first one was sent. */
  #unanswered: Step[] = [];
  /** The previous server's hash, unless it was killed in work that changes the hash. */
  #hash: number | undefined;
  #pages: Pages | undefined;

  constructor(dir: string, ports: Ports, { profile, seed }: HistoryOptions) {
    this.#dir = dir;
    this.#ports = ports;
    this.#profile = profile;
    this.#random = new Prng(seed);
    this.#workload = new Workload(this.#random, profile, this.#model);
  }

  /** Runs a server from its start to its end. Resolves to a summary. */
  async handTo(server: Server): Promise<string> {
    const ending = this.#drawEnding(server.kind);
    const member = await this.#start(server);
    const client = new Client(member.endpoint);
    try {
      await this.#takeOver(client);
      await this.#play(client, this.#workload.rewrite());
      await until(async () => (await clusterVersionOf(member)) === `${server.version}.0`);
      await this.#end(member, client, ending);
    } catch (cause) {
      await member.stop();
      const crash = /^panic: .*|^fatal error: .*|^.*"level":"fatal".*/m.exec(member.log());
      throw crash === null ? cause : new Error(crash[0], { cause });
    } finally {
      client.close();
    }
    await checkWithBbolt(this.#dir);
    return `${this.#measure()}; ${ending}`;
  }

  #drawEnding(kind: Kind): Ending {
    const left = this.#endings[kind];
    if (left.length === 0) left.push(...ENDINGS[kind]);
    return left.splice(this.#random.below(left.length), 1)[0]!;
  }

  #start({ kind, version }: Server): Promise<Member> {
    const random = this.#random;
    const options = { dir: this.#dir, ports: this.#ports };
    const flags = [`--snapshot-count=${oneOf(random, [300, 1000, 100_000])}`];
    if (kind === "etcd") {
      // etcd commits after each delete of a role or lease, and a kill loses no unsynced write.
      flags.push("--unsafe-no-fsync");
      return startMember(kind, { ...options, flags, program: needPeer(ETCD_PROGRAMS[version]) });
    }
    flags.push(
      `--max-cluster-version=${version}`,
      // Commits go by count, so that a slow machine also makes large ones.
      "--backend-batch-interval=1h",
      `--backend-batch-limit=${oneOf(random, [300, 10_000])}`,
      `--compaction-batch-limit=${oneOf(random, [100, 1000, 100_000])}`,
    );
    return startMember(kind, { ...options, flags });
  }

  /** Ends with the puts that a kill has cut off, so that its moment changes no later step. */
  async #takeOver(client: Client): Promise<void> {
    if (this.#unanswered.length > 0 && (await revisionOf(client)) > this.#model.revision)
      this.#model.apply(this.#unanswered.shift()!);
    await compare(client, this.#model);
    if (this.#hash !== undefined) assert.equal(await hashOf(client), this.#hash, "another hash");
    this.#hash = undefined;
    await this.#playUnanswered(client);
  }

  async #play(client: Client, steps: Iterable<Step>): Promise<void> {
    for (const step of steps) {
      await send(client, step);
      this.#model.apply(step);
    }
  }

  async #playUnanswered(client: Client): Promise<void> {
    while (this.#unanswered.length > 0) {
      await send(client, this.#unanswered[0]!);
      this.#model.apply(this.#unanswered.shift()!);
    }
  }

  async #end(member: Member, client: Client, ending: Ending): Promise<void> {
    await this.#play(client, this.#workload.update({ oneIn: 10 }));
    switch (ending) {
      case "stopped": {
        this.#hash = await hashOf(client);
        client.close();
        const { code, signal } = await member.stop();
        // `stop` itself sends SIGKILL if the machine is slow.
        const isOurs = signal === "SIGTERM" || signal === "SIGKILL";
        return assert.ok(code === 0 || isOurs, `the server ended with ${code ?? signal}`);
      }
      case "killed in writes":
        this.#unanswered = [...this.#workload.update({ oneIn: 4 })];
        return this.#killSoon(member, this.#playUnanswered(client));
      case "killed in a compaction":
        await this.#play(client, [this.#workload.compaction({ physical: false })]);
        return this.#killSoon(member);
      case "killed in a defrag":
        this.#hash = await hashOf(client);
        return this.#killSoon(member, client.call(Maintenance.method.defragment, {}));
    }
  }

  /** `work` may end before the kill, but may fail only after it. */
  async #killSoon(member: Member, work: Promise<unknown> = Promise.resolve()): Promise<void> {
    const delay = sleep(this.#random.below(KILL_DELAY_MS_MAX));
    await Promise.race([delay, work.then(() => delay)]);
    assert.equal((await member.kill()).signal, "SIGKILL", "the server ended before the kill");
    await Promise.allSettled([work]);
  }

  /** Throws if the history is too weak to test what it claims. */
  #measure(): string {
    const before = this.#pages;
    const after = readPages(databaseOf(this.#dir));
    this.#pages = after;
    const levelsOf = (bucket: string): number => after.levels.get(bucket) ?? 1;
    const share = before === undefined ? 1 : rewrittenShare({ before, after });
    const summary =
      `rewrote ${Math.floor(100 * share)} %, left ${after.checksums.size} pages; levels: ` +
      ["key", "authRoles", "lease"].map((bucket) => `${bucket} ${levelsOf(bucket)}`).join(", ");
    assert.ok(share > REWRITTEN_SHARE_MIN, `too few pages were rewritten: ${summary}`);
    for (const bucket of this.#profile.deepBuckets)
      assert.ok(levelsOf(bucket) >= LEVELS_MIN, `${bucket} is too shallow: ${summary}`);
    return summary;
  }
}

async function clusterVersionOf({ endpoint }: Member): Promise<string> {
  const response = await fetch(`http://${endpoint}/version`);
  return ((await response.json()) as { etcdcluster: string }).etcdcluster;
}
