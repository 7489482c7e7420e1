/** One seed: a member with users, three machines, a repository, and a pipeline that deploys it. */
import assert from "node:assert/strict";
import { Prng } from "../../../src/common/base/index.ts";
import { SecureCluster } from "../../clients/applications/secure-cluster.ts";
import { addUsers, User, WAIT_SECONDS } from "../../clients/stages/user.ts";
import type { Ran } from "../../lib/processes.ts";
import type { Tree } from "../../lib/clients/trees.ts";
import { Machine, type Moment, type Role, type Version } from "./machine.ts";
import { Project } from "./project.ts";
import { PREFIX, Store } from "./store.ts";

const ROLES: readonly Role[] = [
  { name: "web1", hasStages: true, hasPast: true },
  { name: "web2", hasStages: true, hasPast: false },
  { name: "plain", hasStages: false, hasPast: true },
];

/** A `kill -9` that waits for its moment. It does not happen if the command ends before. */
export type Kill =
  /** At the transaction with this number, from 1, among those that change keys with this prefix. */
  | { readonly of: "command"; readonly prefix: string; readonly write: number }
  | { readonly of: "agent"; readonly machine: Machine; readonly moment: Moment };

export interface Outcome extends Ran {
  readonly hasKilled: boolean;
}

export class Run {
  readonly random: Prng;
  readonly project: Project;
  readonly machines: readonly Machine[] = ROLES.map((role) => new Machine(role));
  readonly store: Store;
  readonly pipeline: User;
  /** What has happened, for the report of a failure. */
  readonly log: string[] = [];
  /** The kills that have happened, and the changes in parts. */
  readonly occurred: string[] = [];
  /** What the keys have. */
  deployed: Version = "none";
  readonly #cluster: SecureCluster;
  /** The flags that a refusal has named for the present commit. */
  #namedFlags: string[] = [];

  private constructor(cluster: SecureCluster, seed: number) {
    this.#cluster = cluster;
    this.random = new Prng(seed);
    this.project = new Project(this.random, seed % 2 === 1 ? "envs/prod" : ".");
    this.store = new Store(cluster);
    this.pipeline = new User(cluster, "pipeline");
  }

  /** Each user has the least permissions that the manual names. */
  static async start(seed: number): Promise<Run> {
    const cluster = await SecureCluster.start(1);
    const ofMachines = ROLES.map(({ name }) => [name, { follow: [PREFIX], machine: name }]);
    await addUsers(cluster, { pipeline: { deploy: [PREFIX] }, ...Object.fromEntries(ofMachines) });
    const run = new Run(cluster, seed);
    await Promise.all(run.machines.map((machine) => machine.start(cluster)));
    await run.pipeline.awaitReports(PREFIX, ROLES.length);
    return run;
  }

  /** Makes a commit, and returns its checkout. Machines may have it, unless `check` refuses it. */
  commit(kind: { readonly isLarge?: boolean; readonly isRefused?: boolean } = {}): Tree {
    this.project.commit(kind);
    this.#namedFlags = [];
    const checkout = this.project.checkout();
    this.allow(this.deployed, ...(kind.isRefused ? [] : [checkout]));
    return checkout;
  }

  allow(...versions: readonly Version[]): void {
    for (const machine of this.machines) machine.allowed = versions;
  }

  /** Deploys the working tree. If the command asks for `--in-parts`, repeats it with that flag. */
  async deploy(flags: readonly string[] = [], kill?: Kill): Promise<Outcome> {
    const usual = [this.project.folder, "--prune", "--hold=0s", ...this.#namedFlags];
    const outcome = await this.command([...usual, ...flags], kill);
    const isTooLarge = outcome.code !== 0 && outcome.stderr.includes("--in-parts");
    if (!isTooLarge || this.#namedFlags.length > 0) return outcome;
    this.#namedFlags = ["--in-parts"];
    this.occurred.push("a change in parts");
    return this.deploy(flags, kill);
  }

  /** Runs `quordctl deploy`. Resolves when it has ended, and a killed agent reports again. */
  async command(args: readonly string[], kill?: Kill): Promise<Outcome> {
    const command = this.pipeline.deploy(PREFIX, ...args);
    let killing: Promise<unknown> | undefined;
    if (kill?.of === "command") {
      let writes = 0;
      this.store.onWrite = (keys) => {
        if (keys.some((key) => key.startsWith(kill.prefix)) && ++writes === kill.write)
          killing = command.kill("SIGKILL");
      };
    } else if (kill?.of === "agent") {
      kill.machine.onMoment = (moment) => {
        if (moment !== kill.moment || killing !== undefined) return undefined;
        return (killing = kill.machine.crash(this.store));
      };
    }
    const ran = await command.ended();
    this.store.onWrite = () => {};
    for (const machine of this.machines) machine.onMoment = () => {};
    this.log.push(`$ deploy ${args.join(" ")}: status ${ran.code}`, summaryOf(ran));
    if (kill === undefined || killing === undefined) return { ...ran, hasKilled: false };
    await killing;
    await this.pipeline.awaitReports(PREFIX, ROLES.length);
    this.log.push(describe(kill));
    this.occurred.push(describe(kill));
    return { ...ran, hasKilled: true };
  }

  /** Waits until all machines report that they have the keys. */
  async awaitRollout(): Promise<void> {
    await this.pipeline.run("rollout", PREFIX, `--min=${ROLES.length}`, `--wait=${WAIT_SECONDS}s`);
  }

  /** Each machine runs this version, without more time, and nothing went wrong on the way. */
  async assertAt(versionOf: (machine: Machine) => Version = () => this.deployed): Promise<void> {
    const problems = this.machines.flatMap((machine) => machine.problems(versionOf(machine)));
    for (const key of await this.store.leaks()) problems.unshift(`${key} had an ignored file`);
    assert.ok(problems.length === 0, problems.join("\n"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine[Symbol.asyncDispose]()));
    this.store[Symbol.dispose]();
    await this.#cluster[Symbol.asyncDispose]();
  }
}

function describe(kill: Kill): string {
  if (kill.of === "command") return `kill of the command at a write of ${kill.prefix || "any key"}`;
  const stages = kill.machine.role.hasStages ? "with stages" : "without stages";
  return `kill of an agent ${stages} at a ${kill.moment}`;
}

const SUMMARY_CHARS_MAX = 1_000;

function summaryOf({ stdout, stderr }: Ran): string {
  return `${stdout.split("\n").at(-1)!.slice(0, SUMMARY_CHARS_MAX)}\n${stderr}`.trim();
}
