import { settle } from "./clock.ts";
import { MemoryDisk } from "./disk.ts";
import { Instance } from "./instance.ts";
import type { Network } from "./links.ts";
import { ReservedPort } from "./port.ts";
import type { Settings } from "./settings.ts";
import type { TestMember } from "./types.ts";

export type Action = "kill" | "restart" | "pause" | "resume";

/** The things that a member needs of its cluster. */
export interface MemberContext {
  readonly settings: Settings;
  readonly network: Network;
  /**
   * Has the cluster run the action on this member. `given` has the arguments that the test passed
   * to the method; the action rejects with a TypeError if there are any.
   */
  readonly act: (action: Action, member: LocalMember, given: unknown[]) => Promise<void>;
  readonly onFatal: (error: Error) => void;
}

/** The address and the files of a member, and the instance that runs on them. */
export class LocalMember implements TestMember {
  readonly name: string;
  id = 0n;
  /** A client has removed the member from the cluster. It cannot start again. */
  isRemoved = false;
  /** The side of a partition that the member is on. */
  side = 0;
  readonly port = new ReservedPort();
  readonly #context: MemberContext;
  #revisionAtStop = 0;
  #disk: MemoryDisk | undefined;
  #instance: Instance | undefined;

  constructor(name: string, context: MemberContext) {
    this.name = name;
    this.#context = context;
  }

  get endpoint(): string {
    return this.port.endpoint;
  }

  get instance(): Instance | undefined {
    return this.#instance;
  }

  get isRunning(): boolean {
    return this.#instance !== undefined;
  }

  get isPaused(): boolean {
    return this.#instance?.clock.gate.isClosed ?? false;
  }

  get revision(): number {
    return this.#instance?.member.state.store.currentRevision ?? this.#revisionAtStop;
  }

  kill(...given: unknown[]): Promise<void> {
    return this.#context.act("kill", this, given);
  }

  restart(...given: unknown[]): Promise<void> {
    return this.#context.act("restart", this, given);
  }

  pause(...given: unknown[]): Promise<void> {
    return this.#context.act("pause", this, given);
  }

  resume(...given: unknown[]): Promise<void> {
    return this.#context.act("resume", this, given);
  }

  listen(): Promise<void> {
    const { settings } = this.#context;
    return this.port.open(settings.portOf(this.name), settings.scheme);
  }

  async start(): Promise<void> {
    if (this.isRemoved) throw new Error(`${this.name} was removed from the cluster`);
    const { settings, network, onFatal } = this.#context;
    const instance = new Instance({
      config: settings.configOf(this.name, this.port),
      logger: settings.logger.named(this.name),
      disk: (this.#disk ??= new MemoryDisk()),
      port: this.port,
      network,
      side: () => this.side,
      onRemoved: () => {
        this.isRemoved = true;
        this.stop();
      },
      onFatal: (cause) => {
        this.stop();
        onFatal(new Error(`${this.name} has stopped: ${String(cause)}`, { cause }));
      },
    });
    await instance.start().catch((error: unknown) => {
      instance.kill();
      throw error;
    });
    this.#instance = instance;
    this.id = instance.member.ids.memberId;
  }

  async freeze(): Promise<void> {
    if (!this.isRunning) return;
    this.port.hold();
    // Lets TLS handshakes finish first: one that is under way would resume reading its connection.
    await settle();
    this.port.freeze();
    this.#instance?.pause();
    // Lets the bytes that the member has already sent reach their clients.
    await settle();
  }

  thaw(): void {
    this.#instance?.resume();
    this.port.resume();
  }

  stop(): void {
    this.#revisionAtStop = this.revision;
    this.#instance?.kill();
    this.#instance = undefined;
    // The port is closed now, so resuming it refuses the connections that have waited.
    this.port.resume();
  }

  /**
   * Gives a stopped member the files of a restore. A member that was removed may then start again.
   */
  replaceDisk(disk: MemoryDisk): void {
    this.#disk = disk;
    this.isRemoved = false;
  }

  close(): void {
    this.stop();
    this.port.release();
    this.#disk = undefined;
  }
}
