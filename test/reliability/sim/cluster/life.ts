import { Prng } from "../../../../src/common/base/index.ts";
import type { ServerCall } from "../../../../src/wire/grpc/index.ts";
import type { Member, PeerInbox } from "../../../../src/consensus/member/index.ts";
import type { ChangeList } from "../../../../src/storage/mvcc/index.ts";
import { Logger, type LogLevel } from "../../../../src/common/observe/index.ts";
import { fail, type Message } from "../../../../src/wire/proto/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/bootstrap.ts";
import { BootError, type Damage, DamagedError } from "../../../../src/server/data-dir/refusals.ts";
import type { Config } from "../../../../src/server/config/config.ts";
import { MemoryGauge, type MemoryGaugeOptions } from "../../../../src/server/process/memory.ts";
import { DamageListener } from "../../../../src/server/serve/damaged.ts";
import { KvServer, type KvServerOptions } from "../../../../src/server/serve/kv-server.ts";
import { DIR, isOfDisk } from "../data-dir.ts";
import type { Disk } from "../disk.ts";
import { DiskCalls } from "../disk-calls.ts";
import { simulatedValidator } from "../features/schema.ts";
import type { ClientCall, Host } from "./call.ts";
import { LifeTime, type MachineClock } from "./machine-time.ts";
import type { Peer, PeerLinks } from "./peer-links.ts";
import { simulatedCredentials } from "./users.ts";
import { randomReads } from "../random-reads.ts";

/** Small sizes, so that rare events such as a new segment happen often. */
const SEGMENT_BYTES = 8 * 1024;
const PAGE_GROWTH_BYTES = 16 * 1024;
const FRAGMENT_BYTES = 2000;
/** A read of a network volume takes about this long. */
const SLOW_READ_MS = 2;
/** The process of a damaged member stays for this time. Then it is restarted, as a person might do. */
const DAMAGED_MS = 1000;

/** How a process ended. */
export type End = "stopped" | "removed" | "disk failed" | "damaged" | "killed" | "power lost";

/** The loops of a members file, which outlive the member that they have started. */
export interface Listing {
  readonly options: Pick<
    KvServerOptions,
    "admit" | "bootstrap" | "isListed" | "listedRole" | "peerFeatures"
  >;
  /** Awaited when the log exists, before the member starts. */
  opened(life: Life): Promise<void>;
  serves(): void;
  removed(): void;
  damaged(damage: Damage): void;
  /** Returns whether this error of a start is one that the loops deal with. */
  refused(error: unknown): boolean;
  ended(end: End): void;
}

export interface LifeOptions {
  readonly name: string;
  readonly clock: MachineClock;
  readonly disk: Disk;
  readonly config: Config;
  readonly memory: Pick<MemoryGaugeOptions, "limitBytes" | "heldBytes">;
  /** Replaces parts of the budget that follows from the limit of memory. */
  readonly budget: Partial<MemoryGauge["budget"]>;
  readonly hasSlowReads: boolean;
  /** Set for a member that joins a running cluster. */
  readonly bootstrap: Bootstrap | undefined;
  readonly listedRole: KvServerOptions["listedRole"];
  readonly listing: Listing | undefined;
  readonly seed: number;
  readonly wallMs: () => number;
  readonly bornAt: number;
  readonly say: (what: string) => void;
  /** Makes the links to the other members. They end with this process. */
  readonly links: (life: Life, inbox: PeerInbox) => PeerLinks;
  /** Called before the member applies its first entry. */
  readonly begun: (member: Member) => void;
  readonly revised: (changes: ChangeList) => void;
  /** Called when a snapshot of the leader has replaced the state. */
  readonly restored: (revision: number) => void;
  /** Called when the member has found damage; with undefined if it ended before it could say which. */
  readonly damaged: (damage: Damage | undefined) => void;
  /** Called when the process has ended. */
  readonly ended: (end: End) => void;
  readonly broken: (error: unknown) => void;
}

/** One life of a member, from its start to its end. Without a `Listing`, that is a whole process. */
export class Life implements Host, Peer {
  readonly name: string;
  readonly time: LifeTime;
  readonly bornAt: number;
  readonly calls = new Set<ClientCall>();
  readonly disk: DiskCalls;
  isAlive = true;
  /** Whether the member has found damage while it ran. */
  isHalted = false;
  /** Called at the file call at which the power is to fail. */
  onCut = (): void => {};
  /** Called for each message to another member. */
  onSent: (message: Message) => void = () => {};
  links: PeerLinks | undefined;
  readonly #options: LifeOptions;
  /** The calls have ended by the time that it would cut them off. */
  readonly #ending = new DamageListener(() => {});
  #inbox: PeerInbox | undefined;
  #server: KvServer | undefined;
  #isServing = false;
  #damage: Damage | undefined;

  constructor(options: LifeOptions) {
    const { name, clock, seed, disk } = options;
    this.#options = options;
    this.name = name;
    this.bornAt = options.bornAt;
    this.time = new LifeTime(clock, seed);
    const { time } = this;
    if (options.hasSlowReads) time.readMs = SLOW_READ_MS;
    this.disk = new DiskCalls({
      disk,
      time,
      seed,
      fault: undefined,
      onEnd: () => this.onCut(),
      isBrief: true,
    });
    time.onUncaught = (error) => this.#fail(error);
    this.#live().catch(time.onUncaught);
  }

  get member(): Member | undefined {
    return this.#server?.member;
  }

  get inbox(): PeerInbox {
    return this.#inbox!;
  }

  /** Whether other members can reach this one. */
  get isReachable(): boolean {
    return this.isAlive && !this.isHalted && this.#inbox !== undefined;
  }

  get isServing(): boolean {
    return this.isAlive && !this.isHalted && this.#isServing;
  }

  serve(call: ServerCall): void {
    if (this.isServing) this.#server!.api.serve(call);
    else call.end(fail("stopped"));
  }

  arrive(work: () => void): void {
    this.time.arrive(work);
  }

  /** Ends the process at once. The caller decides what is left of unsynced files. */
  end(end: End): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.time.isOver = true;
    // File calls that have begun are completed, unless the power fails.
    if (end !== "power lost") this.disk.end();
    this.links?.ended();
    for (const call of this.calls) call.hostEnded(end === "power lost" ? "machine" : "process");
    this.calls.clear();
    this.#options.say(`ends: ${end}`);
    if (this.isHalted && this.#damage === undefined) this.#options.damaged(undefined);
    this.#options.ended(end);
    this.#options.listing?.ended(end);
  }

  /** Call when the member's log, or a peer, says that the member was removed. */
  noteRemoval(): void {
    const { listing } = this.#options;
    if (listing === undefined) void this.stop("removed");
    else listing.removed();
  }

  /** Stops the server as the process does after a signal. */
  async stop(end: "stopped" | "removed" = "stopped"): Promise<void> {
    try {
      const server = this.#server;
      if (server !== undefined) await this.#ending.race(server.stop(async () => this.#endCalls()));
      this.end(end);
    } catch (error) {
      this.#fail(error);
    }
  }

  #endCalls(): void {
    this.#isServing = false;
    for (const call of this.calls) call.end(fail("stopped"));
  }

  #damaged(damage: Damage): void {
    this.#damage = damage;
    this.#options.say(`is damaged, in its ${damage.part}: ${damage.reason}`);
    this.#options.damaged(damage);
    const { listing } = this.#options;
    if (listing === undefined) return this.time.after(DAMAGED_MS, () => this.end("damaged"));
    this.end("damaged");
    listing.damaged(damage);
  }

  /** A server tells damage from other errors, and gives the others to `#died`. */
  #fail(error: unknown): void {
    if (this.#server === undefined) this.#died(error);
    else this.#server.fail(error);
  }

  #died(error: unknown): void {
    if (!this.isAlive) return;
    if (error instanceof DamagedError) this.#damaged(error.damage);
    else if (isOfDisk(error)) this.end("disk failed");
    else if (this.#options.listing?.refused(error)) this.end("stopped");
    else if (error instanceof BootError && /was removed/.test(error.message)) this.end("removed");
    else this.#options.broken(error);
  }

  async #live(): Promise<void> {
    const { seed, say, listing } = this.#options;
    const random = new Prng(seed);
    const server = await KvServer.open(DIR, this.#serverOptions(), {
      io: this.disk,
      lock: async () => {},
      time: this.time,
      wallMs: this.#options.wallMs,
      random: (bound) => random.below(bound),
      segmentBytes: SEGMENT_BYTES,
      pageGrowthBytes: PAGE_GROWTH_BYTES,
      reads: this.#options.hasSlowReads ? { poolThreads: 48 } : randomReads(seed),
    });
    this.#server = server;
    this.#options.begun(server.member);
    if (listing !== undefined) await listing.opened(this);
    await server.checkStore();
    await server.start();
    if (this.isHalted) return;
    this.#isServing = true;
    say("serves");
    listing?.serves();
  }

  #serverOptions(): KvServerOptions {
    const { config, bootstrap, revised, restored, links, say, seed } = this.#options;
    const sleep = (ms: number): Promise<void> => this.time.sleep(ms);
    const memory = new MemoryGauge({ ...this.#options.memory, now: () => this.time.now(), sleep });
    Object.assign(memory.budget, this.#options.budget);
    return {
      config,
      logger: new TraceLogger(say),
      memory,
      newValidator: () => simulatedValidator(new Prng(seed ^ 0x5c4e), sleep),
      credentials: simulatedCredentials(new Prng(seed ^ 0xa07), sleep),
      fragmentBytes: FRAGMENT_BYTES,
      listedRole: this.#options.listedRole,
      onRevision: revised,
      onRestored: restored,
      ...(bootstrap && { bootstrap: async () => bootstrap }),
      ...this.#options.listing?.options,
      onRemoved: () => this.noteRemoval(),
      flush: () => {},
      connect: (inbox) => {
        this.#inbox = inbox;
        this.links = links(this, inbox);
        return this.links;
      },
      onDamage: {
        halted: () => {
          this.isHalted = true;
          this.#endCalls();
          this.#ending.halted();
        },
        damaged: (damage) => {
          this.#damaged(damage);
          this.#ending.damaged(damage);
        },
      },
      onFatal: (error) => this.#died(error),
    };
  }
}

/** Writes the log of a member into the trace. */
export class TraceLogger extends Logger {
  readonly #say: (text: string) => void;

  constructor(say: (text: string) => void) {
    super({ level: "fatal" });
    this.#say = say;
  }

  /** Parts of a member log here, too. `isOn` keeps raft's own lines out. */
  override named(): Logger {
    return this;
  }

  override isOn(level: LogLevel): boolean {
    return level !== "debug" && level !== "info";
  }

  override info(message: string, fields?: object): void {
    this.#line("info", message, fields);
  }

  override warn(message: string, fields?: object): void {
    this.#line("warn", message, fields);
  }

  override error(message: string, fields?: object): void {
    this.#line("error", message, fields);
  }

  override fatal(message: string, fields?: object): void {
    this.#line("fatal", message, fields);
  }

  #line(level: string, message: string, fields: object = {}): void {
    const text = JSON.stringify(fields, (_key, value: unknown) =>
      typeof value === "bigint"
        ? value.toString(16)
        : value instanceof Error
          ? value.message
          : value,
    );
    this.#say(`${level} ${message}${text === "{}" ? "" : ` ${text}`}`);
  }
}
