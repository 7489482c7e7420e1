import { Prng } from "../../../../src/common/base/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/bootstrap.ts";
import { DIR, drawSurvival, newDisk } from "../data-dir.ts";
import type { Disk, SimFile } from "../disk.ts";
import { STORE_BYTES } from "../features/full-share.ts";
import { MEMORY_LIMIT_BYTES } from "../features/shares.ts";
import { prolongEntries } from "../long-entries.ts";
import { boundUpkeep } from "../progress/waits.ts";
import { configOf } from "../settings/config.ts";
import type { Cluster } from "./cluster.ts";
import { type End, Life, type Listing } from "./life.ts";
import { MachineClock } from "./machine-time.ts";

/** Time until a process that ended by itself is started again. */
const RESTART_MS = 1000;
/** Time that a process has to stop before it is killed. */
const STOP_MS = 3000;
/** The wall clock at the start of a simulation. */
const WALL_MS = 1_700_000_000_000;

/**
 * A simulated machine. It keeps the disk and the clock while processes come and go. Each process is
 * a `Life`, which uses both.
 */
export class Machine {
  readonly name: string;
  readonly clock: MachineClock;
  readonly #cluster: Cluster;
  readonly #random: Prng;
  #disk = newDisk();
  #life: Life | undefined;
  /** Number of faults that keep a process from running here. */
  #downs = 0;
  #revision = 0;
  /** Whether the disk has the record of a wrong state, with which no member may open again. */
  #isOutvoted = false;
  /** The record of damage is `interrupted` if a crash came between its creation and the report. */
  record: "none" | "interrupted" | "reported" = "none";
  wallOffset = 0;
  /** While true, its member finishes no request in the log. */
  hasLongEntries = false;
  /** What the memory gauge of its process measures. */
  heldBytes = 0;
  /** Whether this machine is free for a new member. */
  isSpare: boolean;
  memberId: bigint | undefined;
  /** Set for a member that joins a running cluster. */
  #bootstrap: Bootstrap | undefined;

  constructor(name: string, cluster: Cluster, seed: number, isSpare: boolean) {
    this.name = name;
    this.isSpare = isSpare;
    this.#cluster = cluster;
    this.#random = new Prng(seed);
    this.clock = new MachineClock(cluster.clock);
    cluster.network.clocks.set(name, this.clock);
    if (cluster.plan.hasSlowProcessor) this.clock.throttle(new Prng(seed ^ 0xc9));
  }

  /** The running process. */
  get life(): Life | undefined {
    return this.#life?.isAlive === true ? this.#life : undefined;
  }

  /** The running process, if it serves clients. */
  get host(): Life | undefined {
    return this.life?.isServing === true ? this.life : undefined;
  }

  get database(): SimFile | undefined {
    const path = `${DIR.snap}/db`;
    return this.#disk.has(path) ? this.#disk.file(path) : undefined;
  }

  get isDown(): boolean {
    return this.#downs > 0;
  }

  boot(): void {
    if (this.life === undefined && !this.isDown && this.memberId !== undefined) this.startMember();
  }

  startMember(listing?: Listing): void {
    const cluster = this.#cluster;
    const say = (what: string) => cluster.say(this.name, what);
    say("boots");
    this.#revision = 0;
    cluster.claims.boots(this.name, this.#disk);
    this.#life = new Life({
      name: this.name,
      clock: this.clock,
      disk: this.#disk,
      config: configOf(cluster.plan, this.name),
      memory: {
        limitBytes: cluster.plan.hasShares ? MEMORY_LIMIT_BYTES : Infinity,
        heldBytes: () => this.heldBytes,
      },
      budget: cluster.plan.hasFullShare ? { storeBytes: STORE_BYTES } : {},
      hasSlowReads: cluster.plan.hasSlowReads === true,
      bootstrap: this.#bootstrap,
      listedRole: (member) => cluster.listedRole(member),
      listing,
      seed: this.#random.next(),
      wallMs: () => this.#wallMs(),
      bornAt: cluster.clock.now,
      say,
      links: (life, inbox) => cluster.link(life, inbox),
      begun: (member) => this.#begun(member),
      revised: ({ revision }) => this.#revised(revision),
      restored: (revision) => (this.#revision = revision),
      damaged: (damage) => {
        this.#isOutvoted ||= damage?.part === "state" && damage.recordCode !== undefined;
        if (this.record === "none" && damage?.recordCode !== undefined) this.record = "reported";
        cluster.onDamage(this, damage);
      },
      ended: (end) => this.#ended(end),
      broken: (error) => cluster.violate(`${this.name} died: ${textOf(error)}`),
    });
  }

  /** Starts a founding member. */
  found(memberId: bigint): void {
    this.memberId = memberId;
    this.boot();
  }

  protected get disk(): Disk {
    return this.#disk;
  }

  protected emptyDisk(): void {
    this.#disk = newDisk();
    this.#isOutvoted = false;
    this.record = "none";
  }

  /** Starts a new member of the running cluster, on an empty disk. */
  join(bootstrap: Bootstrap): void {
    this.emptyDisk();
    this.#bootstrap = bootstrap;
    this.memberId = bootstrap.ids.memberId;
    this.boot();
  }

  /** What a snapshot of the volume would hold now. */
  copyDisk(): Disk {
    return this.#disk.copy();
  }

  /** Ends the process, and starts again after `ms` on an earlier copy of the disk. */
  putBack(copy: Disk, ms: number): void {
    this.crash("killed", ms);
    this.#disk = copy;
  }

  /** Ends the member. Only `found` or `join` starts a process again. */
  retire(): void {
    this.#life?.end("killed");
    this.memberId = undefined;
  }

  /** Ends the process or cuts the power, and starts again after `ms`. */
  crash(how: "killed" | "power lost", ms: number): void {
    this.#downs++;
    this.#life?.end(how);
    if (how === "power lost") this.#losePower();
    this.#cluster.clock.after(ms, () => this.#up());
  }

  /** Does the same at the next file call that matches. */
  crashAt(call: RegExp, how: "killed" | "power lost", ms: number): void {
    const { life } = this;
    if (life === undefined) return;
    life.onCut = () => this.crash(how, ms);
    life.disk.endNext(how === "killed" ? "killed" : "cut", call);
  }

  /** Stops the process, or kills it when that takes too long. */
  stop(ms: number): void {
    const { life } = this;
    if (life === undefined) return;
    this.#downs++;
    void life.stop();
    this.#cluster.clock.after(STOP_MS, () => life.end("killed"));
    this.#cluster.clock.after(STOP_MS + ms, () => this.#up());
  }

  #wallMs(): number {
    const timeMs = Math.floor(WALL_MS + this.clock.present + this.wallOffset);
    this.#cluster.agreement.stamps.read(this.life?.member, timeMs);
    return timeMs;
  }

  #up(): void {
    this.#downs--;
    this.boot();
  }

  #losePower(): void {
    this.#disk = this.#disk.afterPowerLoss(drawSurvival(this.#random));
  }

  #begun(member: Member): void {
    if (this.#isOutvoted) this.#cluster.violate(`${this.name} has forgotten its damage`);
    this.#revision = member.state.store.currentRevision;
    this.#cluster.agreement.observe(this, member);
    this.#cluster.claims.observe(this, member);
    prolongEntries(member.state, () => this.hasLongEntries);
    boundUpkeep(member.state, (what) => this.#cluster.violate(`${this.name} ${what}`));
  }

  #revised(revision: number): void {
    if (revision !== this.#revision + 1) {
      this.#cluster.violate(`${this.name} told revision ${revision} after ${this.#revision}`);
    }
    this.#revision = revision;
  }

  #ended(end: End): void {
    // A stop does not wait for a start whose server is not open yet.
    const isOpen = this.#life?.member !== undefined;
    const isCrash = end === "killed" || end === "power lost" || (end === "stopped" && !isOpen);
    if (isCrash && this.record === "none" && this.#disk.has(`${DIR.wal}/damaged`))
      this.record = "interrupted";
    if (end !== "power lost" && this.memberId !== undefined)
      this.#cluster.gone(this, this.memberId);
    // By then all file calls of the old process have ended.
    if (end === "disk failed" || end === "damaged") {
      this.#cluster.clock.after(RESTART_MS, () => this.boot());
    }
    if (end !== "removed") return;
    this.memberId = undefined;
    this.isSpare = true;
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
