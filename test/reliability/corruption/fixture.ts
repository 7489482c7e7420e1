/** Three members with known values, under load. Those of quord have a members file and a backup. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { Prng } from "../../../src/common/base/index.ts";
import { openArchive, readCatalog, type Timeline } from "../../../src/storage/archive/index.ts";
import { type Kind, serverProgram, utlProgram } from "../../lib/binaries.ts";
import { END, perform } from "../../lib/cluster/calls.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { Load } from "../../lib/cluster/load.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { judge } from "../../lib/cluster/verdict.ts";
import { Daemon } from "../../lib/daemon.ts";
import { Client } from "../../lib/grpc.ts";
import { dropDir, freshDir, run, startMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { VALUE_MARK } from "./damages.ts";

const STORED_KEYS = 150;
const REQUESTS_PER_SECOND = 15;
/** With these, the log begins with a snapshot, and a new member gets the leader's database file. */
const FLAGS = ["--snapshot-count=100", "--snapshot-catchup-entries=100"];
/** A store this small would otherwise be read from memory alone. */
const NO_CACHE = "--backend-cache-bytes=1";

export class Fixture {
  readonly cluster: Cluster;
  /** A folder for the files of this fixture. */
  readonly home: string;
  readonly #load: Load;
  /** The keys that the load leaves alone, in their order, with their values. */
  readonly #stored: [string, string][] = [];
  readonly #destination: string;
  #backup: Daemon | undefined;

  private constructor(cluster: Cluster, home: string, seed: number) {
    this.cluster = cluster;
    this.home = home;
    this.#destination = join(home, "backup");
    this.#load = new Load({ nodes: () => cluster.running(), seed, perSecond: REQUESTS_PER_SECOND });
  }

  static async start(program: Kind, seed: number): Promise<Fixture> {
    const home = freshDir();
    const list = join(home, "members");
    const cluster = await Cluster.start({
      programs: [program, program, program],
      flags: program === "quord" ? [...FLAGS, NO_CACHE, `--members-file=${list}`] : FLAGS,
      beforeStart: (members) => writeFileSync(list, `${members.replaceAll(",", "\n")}\n`),
    });
    const fixture = new Fixture(cluster, home, seed);
    await fixture.#fill(new Prng(seed));
    if (program === "quord") await fixture.#startBackup();
    return fixture;
  }

  /** Most values share a page with others, and some span several pages. */
  async #fill(random: Prng): Promise<void> {
    this.#load.start();
    const leader = await this.cluster.leader();
    const put = async (at: number): Promise<void> => {
      const key = `stored/${1000 + at}`;
      const filling = key.repeat(1 + random.below(random.oneIn(10) ? 1500 : 80));
      // The history tells writes apart by their values, so each attempt needs its own.
      const value = `${VALUE_MARK}${this.#load.count} ${filling}`;
      assert.ifError((await this.#load.perform(leader, { kind: "put", key, value })).failure);
      this.#stored[at] = [key, value];
    };
    await Promise.all(Array.from({ length: STORED_KEYS }, (_, at) => eventually(() => put(at))));
    await this.cluster.serving();
  }

  async #startBackup(): Promise<void> {
    const endpoints = this.cluster.nodes.map(({ endpoint }) => endpoint).join();
    const flags = [`--to=${this.#destination}`, `--endpoints=${endpoints}`];
    this.#backup = new Daemon(serverProgram("quord"), [
      "backup",
      ...flags,
      "--snapshot-interval=5s",
    ]);
    await this.#backedUp(this.#backup);
  }

  /** Reads all stored values at one member. */
  async read({ client }: ClusterNode): Promise<"right" | "wrong" | "none"> {
    const outcome = await perform(client, { kind: "range", key: "stored/", end: "stored0" });
    if ("failure" in outcome) return "none";
    const pairs = outcome.answer.pairs!.map(({ key, value }) => [key, value]);
    return isDeepStrictEqual(pairs, this.#stored) ? "right" : "wrong";
  }

  /** Stops the load. Returns what is wrong with its history, the members' hashes and the backup. */
  async judge(): Promise<string[]> {
    const problems = await judge(this.cluster, this.#load);
    if (this.#backup === undefined) return problems;
    await this.#backedUp(this.#backup);
    await this.#backup.stop();
    await this.#utl("verify");
    for (const timeline of await this.#timelines()) {
      if (await this.#restoresRight(timeline)) continue;
      problems.push(`timeline ${timeline.id} of the backup differs from the cluster`);
    }
    return problems;
  }

  async #restoresRight({ id, lastRevision: revision }: Timeline): Promise<boolean> {
    const dir = join(this.home, `restored-${id}`);
    await this.#utl("restore", `--timeline=${id}`, `--data-dir=${dir}`, "--bump-revision=0");
    const member = await startMember("quord", { dir });
    const restored = new Client(member.endpoint);
    const [ours, theirs] = await Promise.all(
      [restored, this.cluster.nodes[0]!.client].map(async (client) => {
        const outcome = await perform(client, { kind: "range", key: "\0", end: END, revision });
        if ("failure" in outcome) throw new Error(outcome.failure.text);
        return outcome.answer.pairs;
      }),
    );
    restored.close();
    await member.kill();
    return isDeepStrictEqual(ours, theirs);
  }

  async #utl(command: string, ...flags: string[]): Promise<void> {
    const args = ["backup", command, this.#destination, ...flags];
    const { code, stdout, stderr } = await run(utlProgram("quord"), args, { timeoutMs: 300_000 });
    if (code !== 0) throw new Error(`backup ${command}: ${stdout}${stderr}`);
  }

  /** Waits until the backup has all writes so far. */
  async #backedUp(backup: Daemon): Promise<void> {
    const { revision } = this.#load;
    await backup.until(async () => {
      await sleep(250);
      const timelines = await this.#timelines().catch(() => []);
      return timelines.some(({ lastRevision }) => lastRevision >= revision);
    });
  }

  async #timelines(): Promise<readonly Timeline[]> {
    return (await readCatalog(openArchive(this.#destination, { flags: {}, env: {} }))).timelines;
  }

  async close(): Promise<void> {
    await this.#backup?.stop("SIGKILL");
    this.#load.abort();
    await this.cluster.stop();
    dropDir(this.home);
  }
}
