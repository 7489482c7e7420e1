import { MemoryDisk } from "./disk.ts";
import { Instance } from "./instance.ts";
import type { Network } from "./links.ts";
import { ReservedPort } from "./port.ts";
import type { Settings } from "./settings.ts";
import type { TestMember } from "./types.ts";

/** The things that a member needs of its cluster. */
export interface Surroundings {
  readonly settings: Settings;
  readonly network: Network;
  readonly kill: (member: LocalMember) => Promise<void>;
  readonly restart: (member: LocalMember) => Promise<void>;
  readonly onFatal: (error: Error) => void;
}

/** The address and the files of a member, and the instance that runs on them. */
export class LocalMember implements TestMember {
  readonly name: string;
  id = 0n;
  /** A client has removed the member from the cluster. It cannot start again. */
  isRemoved = false;
  readonly #around: Surroundings;
  readonly #port = new ReservedPort();
  #disk: MemoryDisk | undefined;
  #instance: Instance | undefined;

  constructor(name: string, around: Surroundings) {
    this.name = name;
    this.#around = around;
  }

  get endpoint(): string {
    return this.#port.endpoint;
  }

  get instance(): Instance | undefined {
    return this.#instance;
  }

  get isRunning(): boolean {
    return this.#instance !== undefined;
  }

  kill(): Promise<void> {
    return this.#around.kill(this);
  }

  restart(): Promise<void> {
    return this.#around.restart(this);
  }

  listen(): Promise<void> {
    const { settings } = this.#around;
    return this.#port.open(settings.portOf(this.name), settings.scheme);
  }

  async start(): Promise<void> {
    if (this.isRemoved) throw new Error(`${this.name} was removed from the cluster`);
    const { settings, network, onFatal } = this.#around;
    const instance = new Instance({
      config: settings.configOf(this.name, this.#port),
      logger: settings.logger.named(this.name),
      disk: (this.#disk ??= new MemoryDisk()),
      port: this.#port,
      network,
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

  stop(): void {
    this.#instance?.kill();
    this.#instance = undefined;
  }

  close(): void {
    this.stop();
    this.#port.release();
    this.#disk = undefined;
  }
}
