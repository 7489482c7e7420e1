import { randomUUID } from "node:crypto";
import { inspect } from "node:util";
import { SerialQueue } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import { checkNone, refuse } from "./arguments.ts";
import { settle } from "./clock.ts";
import type { Instance } from "./instance.ts";
import { type Action, LocalMember, type MemberContext } from "./member.ts";
import { Operator } from "./operator.ts";
import { Settings } from "./settings.ts";
import { checkRestoreOptions, pagesOf, restoreDisk, takeSnapshot } from "./snapshots.ts";
import type { RestoreOptions, TestClock, TestCluster, TestMember, TestOptions } from "./types.ts";
import { readUsers, type User } from "./users.ts";

/** A wait fails after polling this many times. Polls are at least a millisecond apart. */
const LOOKS_MAX = 30_000;
/**
 * How many times `#renewLeases` polls while it waits for clients to reopen their keep-alive
 * streams. A client may never do that, so this wait is short and ends without an error.
 */
const RENEWAL_LOOKS_MAX = 500;

/**
 * Largest step of the clock. It exceeds the longest TTL; far larger times lose precision as
 * floating-point numbers.
 */
const PUSH_MS_MAX = 1e13;

/** Most revisions that `catchUp` makes up for. Each of them costs a write. */
const CATCH_UP_REVISIONS_MAX = 100_000;

/** The default `--heartbeat-interval`. */
const TICK_MS = 100;

/** The members of a test server, and the operations on them. Operations run one after the other. */
export class LocalCluster implements TestCluster {
  readonly members: readonly LocalMember[];
  readonly clock: TestClock = { advance: (ms) => this.#inOrder(() => this.#advance(ms)) };
  readonly #settings: Settings;
  readonly #users: readonly User[];
  /** The `--initial-cluster-token`, once a restore has changed it. */
  #token: string | undefined;
  readonly #queue = new SerialQueue();
  #closing: Promise<void> | undefined;
  #failure: Error | undefined;

  private constructor(settings: Settings, users: readonly User[]) {
    this.#settings = settings;
    this.#users = users;
    const context: MemberContext = {
      settings,
      network: new Map(),
      act: (action, member, given) => this.#act(action, () => [member], given),
      onFatal: (error) => (this.#failure ??= error),
    };
    this.members = settings.names.map((name) => new LocalMember(name, context));
  }

  static async start(size: number, options: TestOptions): Promise<LocalCluster> {
    const cluster = new LocalCluster(new Settings(size, options), await readUsers(options.users));
    try {
      for (const member of cluster.members) await member.listen();
      await cluster.#start(cluster.members);
      if (cluster.#users.length > 0) await cluster.#change((root) => root.addUsers(cluster.#users));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  get endpoints(): string[] {
    return this.members.map(({ endpoint }) => endpoint);
  }

  leader(): Promise<LocalMember> {
    return this.#inOrder(async () => {
      const { ids } = await this.#leader();
      return this.members.find(({ id }) => id === ids.memberId)!;
    });
  }

  kill(...given: unknown[]): Promise<void> {
    return this.#act("kill", () => this.#remaining, given);
  }

  restart(...given: unknown[]): Promise<void> {
    return this.#act("restart", () => this.#remaining, given);
  }

  pause(...given: unknown[]): Promise<void> {
    return this.#act("pause", () => this.#remaining, given);
  }

  resume(...given: unknown[]): Promise<void> {
    return this.#act("resume", () => this.#remaining, given);
  }

  async partition(...groups: (readonly TestMember[])[]): Promise<void> {
    const sides = sidesOf(this.members, groups);
    return this.#inOrder(() => {
      for (const [i, member] of this.members.entries()) member.side = sides[i]!;
      return settle();
    });
  }

  heal(...given: unknown[]): Promise<void> {
    return this.#inOrder(() => {
      checkNone("heal", given);
      this.#join();
      return this.#ready();
    });
  }

  fillDatabase(...given: unknown[]): Promise<void> {
    return this.#inOrder(() => {
      checkNone("fillDatabase", given);
      return this.#change((root) => root.fillDatabase());
    });
  }

  freeDatabase(...given: unknown[]): Promise<void> {
    return this.#inOrder(() => {
      checkNone("freeDatabase", given);
      return this.#change((root) => root.freeDatabase());
    });
  }

  snapshot(...given: unknown[]): Promise<Uint8Array> {
    return this.#inOrder(async () => {
      checkNone("snapshot", given);
      return this.#finish("the snapshot is taken", takeSnapshot(await this.#leader()));
    });
  }

  async restore(snapshot: Uint8Array, options: RestoreOptions = {}): Promise<void> {
    const pages = pagesOf(snapshot);
    checkRestoreOptions(options);
    return this.#inOrder(() => this.#restore(pages, options));
  }

  reset(): Promise<void> {
    return this.#inOrder(async () => {
      this.#join();
      for (const member of this.members) member.thaw();
      await this.#start(this.#remaining.filter(({ isRunning }) => !isRunning));
      await this.#change(async (root) => {
        await root.wipe();
        await root.addUsers(this.#users);
      });
      await this.#renewLeases();
    });
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#queue.idle().then(async () => {
      for (const member of this.members) member.close();
      await settle();
      if (this.#failure !== undefined) throw this.#failure;
    }));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #running(): Instance[] {
    return this.members.flatMap(({ instance }) => instance ?? []);
  }

  /** The largest group of members that run, are not paused, and reach each other. */
  get #connected(): Instance[] {
    const awake = this.members.filter(({ isRunning, isPaused }) => isRunning && !isPaused);
    const groups = [...Map.groupBy(awake, ({ side }) => side).values()];
    const [largest = []] = groups.toSorted((a, b) => b.length - a.length);
    return largest.map(({ instance }) => instance!);
  }

  /** The members that no client has removed from the cluster. */
  get #remaining(): LocalMember[] {
    return this.members.filter(({ isRemoved }) => !isRemoved);
  }

  get #hasMajority(): boolean {
    return this.#connected.length > this.#remaining.length / 2;
  }

  #inOrder<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#closing !== undefined) return Promise.reject(new Error("the test server is closed"));
    return this.#queue.run(operation);
  }

  #act(action: Action, choose: () => LocalMember[], given: unknown[]): Promise<void> {
    return this.#inOrder(async () => {
      checkNone(action, given);
      const members = choose();
      switch (action) {
        case "kill":
          return kill(members);
        case "restart":
          await kill(members);
          return this.#start(members);
        case "pause":
          await Promise.all(members.map((member) => member.freeze()));
          return;
        case "resume":
          for (const member of members) member.thaw();
          return this.#ready();
      }
    });
  }

  #join(): void {
    for (const member of this.members) member.side = 0;
  }

  async #start(members: readonly LocalMember[]): Promise<void> {
    for (const member of members) await member.start();
    await this.#ready();
  }

  async #ready(): Promise<void> {
    if (!this.#hasMajority) return;
    const leader = await this.#leader();
    await this.#until("the members serve", () => this.#connected.every((one) => one.isServing));
    await this.#replicated(leader);
  }

  async #restore(pages: Uint8Array, options: RestoreOptions): Promise<void> {
    const { members } = this;
    const { bumpRevision = 0, newClusterId, catchUp } = options;
    const highest = (): number => Math.max(...members.map(({ revision }) => revision));
    const token = newClusterId ? randomUUID() : this.#token;
    // The new disks are made before any member is killed, so that an error leaves the cluster as it
    // is.
    const flags = members.map(({ name }) => this.#settings.bootstrapOf(name, token));
    const restored = await Promise.all(flags.map((each) => restoreDisk(pages, each, bumpRevision)));
    if (catchUp && highest() - restored[0]!.revision > CATCH_UP_REVISIONS_MAX) {
      throw new RangeError(`catchUp makes up for at most ${CATCH_UP_REVISIONS_MAX} revisions`);
    }
    await kill(members);
    const lost = highest();
    this.#token = token;
    this.#join();
    for (const [i, member] of members.entries()) member.replaceDisk(restored[i]!.disk);
    for (const { port } of members) port.hold();
    try {
      await this.#start(members);
      if (catchUp) await this.#change((root) => root.catchUp(lost));
    } finally {
      for (const { port } of members) port.resume();
    }
  }

  async #change(change: (root: Operator) => Promise<void>): Promise<void> {
    const leader = await this.#leader();
    await this.#finish("the change is applied", change(new Operator(leader)));
    await this.#replicated(leader);
  }

  #leader(): Promise<Member> {
    return this.#until("a leader is elected", async () => {
      if (!this.#hasMajority) {
        const counts = `${this.#connected.length} of ${this.#remaining.length}`;
        throw new Error(`there is no leader: only ${counts} members are running and connected`);
      }
      const members = this.#connected.map(({ member }) => member);
      const leader = members.find(({ leadership }) => leadership.isEstablished);
      if (leader !== undefined)
        return members.every((one) => one.leader === leader.leader) && leader;
      // Advancing the clock speeds up the election. That is safe: no lease runs down without a
      // leader.
      await this.#push(TICK_MS);
      return false;
    });
  }

  async #advance(ms: number): Promise<void> {
    if (!Number.isFinite(ms) || ms < 0 || ms > PUSH_MS_MAX) {
      throw new RangeError(`the clock advances by 0 to ${PUSH_MS_MAX} ms, not by ${inspect(ms)}`);
    }
    if (!this.#hasMajority) return this.#push(ms);
    // Renewals that are under way must finish before the clock jumps.
    await settle();
    // A leader is needed first: one that is elected after the jump would give all leases their full
    // TTL again.
    const leader = await this.#leader();
    await this.#push(ms);
    const { lessor } = leader.state;
    const now = leader.now();
    const leases = (await leader.slicer.run(lessor.ids())).flatMap((id) => lessor.get(id) ?? []);
    await this.#until("the expired leases are revoked", () => {
      leader.leaseExpiry.check();
      return !leases.some((one) => lessor.isExpired(one, now) && lessor.get(one.id) === one);
    });
    await this.#replicated(leader);
    await this.#renewLeases();
  }

  async #push(ms: number): Promise<void> {
    for (const { member } of this.#running) member.state.lessor.clock.skip(ms);
    await Promise.all(this.#running.map(({ clock }) => clock.push(ms)));
  }

  /** Waits until the connected members have applied as much as the leader has now. */
  async #replicated({ state: { appliedIndex } }: Member): Promise<void> {
    await this.#until("the members have caught up", () =>
      this.#connected.every(({ member }) => member.state.appliedIndex >= appliedIndex),
    );
  }

  /** Breaks the keep-alive streams. Clients then renew their leases at once, or learn of the loss. */
  async #renewLeases(): Promise<void> {
    // First lets clients end their streams, if the last changes have made them give up their
    // leases.
    await settle();
    const running = this.#connected;
    const opened = (): number => running.reduce((sum, one) => sum + one.keepAlivesOpened, 0);
    const expected = running.reduce((sum, one) => sum + one.endKeepAlives(), opened());
    for (let looks = 0; looks < RENEWAL_LOOKS_MAX && opened() < expected; looks++) await sleep(1);
    await settle();
  }

  /**
   * Awaits `work`. If a member stops with an error, `work` would never settle, so `#until` polls
   * beside it and rejects with that error, or at its own time limit.
   */
  async #finish<T>(what: string, work: Promise<T>): Promise<T> {
    let isOver = false;
    await Promise.all([work.finally(() => (isOver = true)), this.#until(what, () => isOver)]);
    return work;
  }

  /**
   * Polls `look`, and resolves to its first result that is not false. Rejects if a member has
   * stopped with an error, or after `LOOKS_MAX` polls.
   */
  async #until<T>(what: string, look: () => T | false | Promise<T | false>): Promise<T> {
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      if (this.#failure !== undefined) throw this.#failure;
      const found = await look();
      if (found !== false) return found;
      await sleep(1);
    }
    throw new Error(`the test server gave up waiting until ${what}`);
  }
}

/**
 * The side of the partition for each member: 0 if it is in no group. Throws a TypeError for wrong
 * groups.
 */
function sidesOf(members: readonly TestMember[], groups: (readonly TestMember[])[]): number[] {
  for (const group of groups) {
    if (Array.isArray(group) && group.every((one) => members.includes(one))) continue;
    refuse("a group", "an array of members of this cluster", group);
  }
  const twice = groups.flat().find((one, i, all) => all.indexOf(one) < i);
  if (twice !== undefined) throw new TypeError(`the partition names ${twice.name} twice`);
  const sides = members.map((one) => groups.findIndex((group) => group.includes(one)) + 1);
  if (new Set(sides).size < 2) throw new TypeError("a partition needs members on two sides");
  return sides;
}

/** Resolves when the other members, and clients in this process, have noticed the kill. */
function kill(members: readonly LocalMember[]): Promise<void> {
  for (const member of members) member.stop();
  return settle();
}
