import { inspect } from "node:util";
import type { Member } from "../member/index.ts";
import { sleep } from "../timers/index.ts";
import { settle } from "./clock.ts";
import type { Instance } from "./instance.ts";
import { LocalMember, type Surroundings } from "./member.ts";
import { Settings } from "./settings.ts";
import type { TestClock, TestCluster, TestOptions } from "./types.ts";
import { wipe } from "./wipe.ts";

/** A wait fails after this many looks, which are at least a millisecond apart. */
const LOOKS_MAX = 30_000;
/** A client may never open its keep-alive stream again, so this wait ends early and silently. */
const RENEWAL_LOOKS_MAX = 500;

/** More than the longest TTL. Far larger times are too coarse as floating-point numbers. */
const PUSH_MS_MAX = 1e13;

/** The default `--heartbeat-interval`. */
const TICK_MS = 100;

/** The members of a test server, and the operations on them. These run one after the other. */
export class LocalCluster implements TestCluster {
  readonly members: readonly LocalMember[];
  readonly clock: TestClock = { advance: (ms) => this.#inOrder(() => this.#advance(ms)) };
  #last: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;
  #failure: Error | undefined;

  private constructor(settings: Settings) {
    const around: Surroundings = {
      settings,
      network: new Map(),
      kill: (member) => this.#inOrder(() => kill([member])),
      restart: (member) => this.#inOrder(() => this.#restart([member])),
      onFatal: (error) => (this.#failure ??= error),
    };
    this.members = settings.names.map((name) => new LocalMember(name, around));
  }

  static async start(size: number, options: TestOptions): Promise<LocalCluster> {
    const cluster = new LocalCluster(new Settings(size, options));
    try {
      for (const member of cluster.members) await member.listen();
      await cluster.#start(cluster.members);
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

  kill(): Promise<void> {
    return this.#inOrder(() => kill(this.members));
  }

  restart(): Promise<void> {
    return this.#inOrder(() => this.#restart(this.#remaining));
  }

  reset(): Promise<void> {
    return this.#inOrder(async () => {
      await this.#start(this.#remaining.filter(({ isRunning }) => !isRunning));
      const leader = await this.#leader();
      // If the leader fails, `wipe` never settles, but the second wait reports the failure.
      let isOver = false;
      const wiping = wipe(leader).finally(() => (isOver = true));
      await Promise.all([wiping, this.#until("the store is empty", () => isOver)]);
      await this.#spread(leader);
    });
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#last.then(async () => {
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

  /** The members that no client has removed from the cluster. */
  get #remaining(): LocalMember[] {
    return this.members.filter(({ isRemoved }) => !isRemoved);
  }

  get #hasMajority(): boolean {
    return this.#running.length > this.#remaining.length / 2;
  }

  #inOrder<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#closing !== undefined) return Promise.reject(new Error("the test server is closed"));
    const result = this.#last.then(operation);
    this.#last = result.catch(() => {});
    return result;
  }

  async #restart(members: readonly LocalMember[]): Promise<void> {
    await kill(members);
    await this.#start(members);
  }

  async #start(members: readonly LocalMember[]): Promise<void> {
    for (const member of members) await member.start();
    if (!this.#hasMajority) return;
    await this.#leader();
    await this.#until("the members serve", () => this.#running.every((one) => one.isServing));
  }

  #leader(): Promise<Member> {
    return this.#until("a leader is elected", async () => {
      if (!this.#hasMajority) {
        const counts = `${this.#running.length} of ${this.#remaining.length}`;
        throw new Error(`there is no leader: only ${counts} members are running`);
      }
      const members = this.#running.map(({ member }) => member);
      const leader = members.find(({ leadership }) => leadership.isEstablished);
      if (leader !== undefined)
        return members.every((one) => one.leader === leader.leader) && leader;
      // No lease runs down while nobody leads, so the election may be hurried.
      await this.#push(TICK_MS);
      return false;
    });
  }

  async #advance(ms: number): Promise<void> {
    if (!Number.isFinite(ms) || ms < 0 || ms > PUSH_MS_MAX) {
      throw new RangeError(`the clock advances by 0 to ${PUSH_MS_MAX} ms, not by ${inspect(ms)}`);
    }
    if (!this.#hasMajority) return this.#push(ms);
    // A renewal that is under way belongs to the time before the push.
    await settle();
    // A leader that is elected after the push would give all leases their full time again.
    const leader = await this.#leader();
    await this.#push(ms);
    const { lessor } = leader.state;
    const now = leader.now();
    const leases = (await leader.slicer.run(lessor.ids())).flatMap((id) => lessor.get(id) ?? []);
    await this.#until("the expired leases are revoked", () => {
      leader.leaseExpiry.check();
      return !leases.some((one) => lessor.isExpired(one, now) && lessor.get(one.id) === one);
    });
    await this.#spread(leader);
  }

  async #push(ms: number): Promise<void> {
    await Promise.all(this.#running.map(({ clock }) => clock.push(ms)));
  }

  /** Brings the changes that the leader has applied to the other members and to the clients. */
  async #spread({ state: { appliedIndex } }: Member): Promise<void> {
    // Clients that have given a lease up because of these changes end their streams meanwhile.
    await settle();
    await this.#until("the members have caught up", () =>
      this.#running.every(({ member }) => member.state.appliedIndex >= appliedIndex),
    );
    await this.#renewLeases();
  }

  /** Breaks the keep-alive streams. Clients then renew their leases at once, or learn of the loss. */
  async #renewLeases(): Promise<void> {
    const running = this.#running;
    const opened = (): number => running.reduce((sum, one) => sum + one.keepAlivesOpened, 0);
    const expected = running.reduce((sum, one) => sum + one.endKeepAlives(), opened());
    for (let looks = 0; looks < RENEWAL_LOOKS_MAX && opened() < expected; looks++) await sleep(1);
    await settle();
  }

  /** Resolves to the first result of `look` that is not false. */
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

/** Resolves when the other members, and clients in this process, have noticed the kill. */
function kill(members: readonly LocalMember[]): Promise<void> {
  for (const member of members) member.stop();
  return settle();
}
