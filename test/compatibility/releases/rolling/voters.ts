/**
 * Changes the three voters to another build, under faults. Every run has every kind of fault. The
 * seed chooses their order and their members. A fault lasts until it has had its effect.
 */
import { Prng } from "../../../../src/common/base/index.ts";
import { say } from "../../../lib/cluster/command.ts";
import type { Load } from "../../../lib/cluster/load.ts";
import { until } from "../../../lib/until.ts";
import type { Build } from "../releases.ts";
import { LOG_ENTRIES, type Member } from "./members.ts";

/** Each member must acknowledge this many puts after each step, and a linearizable read. */
const PUTS_PER_STEP = 5;
const PUTS_AT_ONCE = 20;
/** This limit only turns a hang into a failure. */
const ATTEMPTS_MS_MAX = 300_000;

type Role = "leader" | "follower";

export class Voters {
  readonly #members: readonly Member[];
  readonly #voters: readonly Member[];
  readonly #load: Load;
  readonly #prng: Prng;
  #faults = 0;

  constructor(members: readonly Member[], load: Load, seed: number) {
    this.#members = members;
    this.#voters = members.filter(({ isVoter }) => isVoter);
    this.#load = load;
    this.#prng = new Prng(seed);
  }

  async roll({ from, to }: { from: Build; to: Build }): Promise<void> {
    const [first, second, third] = this.#shuffled(this.#voters) as [Member, Member, Member];
    // One of the three stops cleanly.
    const kills = this.#shuffled<Role | undefined>(["leader", "follower", undefined]);
    const change = async (member: Member): Promise<void> => {
      const role = kills.pop();
      if (role !== undefined) await until(() => this.#kill(member, role, from), ATTEMPTS_MS_MAX);
      await member.runAs(to);
      await untilAllServe(this.#load, this.#members);
    };
    // The leader in each fault is the only voter of its build, so it deals with the other build.
    await change(first);
    await this.#pause(first);
    await this.#sendSnapshot(first, from);
    await change(second);
    await this.#pause(third);
    await this.#sendSnapshot(third, to);
    await change(third);
  }

  /**
   * The other build must find a write that is only in the log. If a commit came in between, this
   * starts the member as `build` again, and resolves with false.
   */
  async #kill(member: Member, role: Role, build: Build): Promise<boolean> {
    await this.#lead(role === "leader" ? member : this.#otherThan(member));
    await this.#put(member);
    await member.stop("SIGKILL");
    const answers = this.#load.operations.filter(({ by }) => by === member.name);
    const answered = Math.max(...answers.map(({ answer }) => answer?.revision ?? 0));
    const lag = Math.max(0, answered - (await member.storedRevision()));
    this.#report(`killed the ${role} ${nameOf(member)}, whose database lacks ${lag} revisions`);
    if (lag === 0) await member.runAs(build);
    return lag > 0;
  }

  /** The paused leader still gets requests, which it must not answer from its old state. */
  async #pause(leader: Member): Promise<void> {
    const others = this.#members.filter((one) => one !== leader);
    await this.#lead(leader);
    leader.signal("SIGSTOP");
    await untilAllServe(this.#load, others);
    leader.signal("SIGCONT");
    this.#report(`paused the leader ${nameOf(leader)} until the other build led`);
    await untilAllServe(this.#load, this.#members);
  }

  /** Keeps a follower, which runs `build`, down until the leader's log lacks its next entry. */
  async #sendSnapshot(leader: Member, build: Build): Promise<void> {
    const follower = this.#otherThan(leader);
    // After an unplanned election, the snapshot comes from the wrong member, so this is repeated.
    await until(async () => {
      await this.#lead(leader);
      await follower.stop("SIGKILL");
      const sent = await leader.snapshots("send");
      for (let count = 0; count < 2 * LOG_ENTRIES; count += PUTS_AT_ONCE) {
        await Promise.all(Array.from({ length: PUTS_AT_ONCE }, () => this.#put(leader)));
      }
      await follower.runAs(build);
      await untilAllServe(this.#load, this.#members);
      return (await leader.snapshots("send")) > sent && (await follower.snapshots("receive")) > 0;
    }, ATTEMPTS_MS_MAX);
    this.#report(`killed ${nameOf(follower)}, which then took a snapshot from ${nameOf(leader)}`);
  }

  /** Resolves when all members have taken puts, and this one still leads. */
  #lead(member: Member): Promise<void> {
    return until(async () => {
      await member.lead(this.#voters);
      await untilAllServe(this.#load, this.#members);
      return member.isLeader();
    }, ATTEMPTS_MS_MAX);
  }

  async #put(member: Member): Promise<void> {
    await this.#load.perform(member, { kind: "put", key: "extra", value: `e${this.#load.count}` });
  }

  #otherThan(member: Member): Member {
    return this.#shuffled(this.#voters).find((one) => one !== member)!;
  }

  #shuffled<T>(items: readonly T[]): T[] {
    const rest = [...items];
    return items.flatMap(() => rest.splice(this.#prng.below(rest.length), 1));
  }

  #report(fault: string): void {
    say(`rolling: fault ${++this.#faults}: ${fault}`);
  }
}

export async function untilAllServe(
  { operations }: Load,
  members: readonly Member[],
): Promise<void> {
  const from = operations.length;
  const serves = ({ name }: Member): boolean => {
    const answered = operations.slice(from).filter((one) => one.by === name && one.answer);
    return (
      answered.filter(({ request }) => request.kind === "put").length >= PUTS_PER_STEP &&
      answered.some(({ request }) => request.kind === "range" && !request.isSerializable)
    );
  };
  await until(() => members.every(serves));
}

function nameOf({ name, program }: Member): string {
  return `${name} (${program})`;
}
