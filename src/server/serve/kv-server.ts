import { AuditLog, type Logger } from "../../common/observe/index.ts";
import { fail } from "../../wire/proto/index.ts";
import type { DataDir } from "../../storage/disk/index.ts";
import type { ChangeList } from "../../storage/mvcc/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import {
  ApiServer,
  type AuditPort,
  type CredentialsPort,
  type MemoryPort,
  type SchemaPort,
} from "../api/index.ts";
import { type Config, FlagError, GRPC_OVERHEAD_BYTES } from "../config/index.ts";
import { type Booted, bootIn, type BootOptions } from "../data-dir/index.ts";
import type { Host } from "../process/index.ts";
import { Validator } from "../schemas/index.ts";

export interface KvServerOptions
  extends Omit<BootOptions, "onRevision" | "onRestored" | "refusalOfRoot"> {
  readonly memory: MemoryPort;
  readonly credentials: CredentialsPort;
  /** Makes a validator for the schemas of policies; by default one with a thread. */
  readonly newValidator?: () => SchemaPort;
  /** Returns the random id of the data directory, if it has one. */
  readonly directoryId?: () => string | undefined;
  /** Takes the audit lines; by default they go to the outputs of the logger. */
  readonly audit?: AuditPort;
  /**
   * Size at which responses to watches with `fragment` are split; by default the largest message.
   */
  readonly fragmentBytes?: number;
  /** Called with each revision before the watches get it. */
  readonly onRevision?: (changes: ChangeList) => void;
  /** Called when a snapshot of the leader has replaced the store. */
  readonly onRestored?: (revision: number) => void;
}

/** The number of different values that a random fraction can have. */
const FRACTIONS = 1000;

/**
 * A member on its data directory with the API in front of it, but without ports: calls come in
 * through `api.serve`. `serve.ts` puts the ports and the process around a server; the simulation
 * and tests use one or more servers directly.
 *
 * Time, disk, chance and the network to other members are arguments. A server changes nothing else
 * in its process: it handles no signals and installs no listeners.
 */
export class KvServer {
  readonly member: Member;
  readonly api: ApiServer;
  readonly fail: Booted["fail"];
  readonly #config: Config;
  readonly #logger: Logger;
  readonly #isNew: boolean;

  private constructor(booted: Booted, api: ApiServer, { config, logger }: KvServerOptions) {
    this.member = booted.member;
    this.api = api;
    this.fail = booted.fail;
    this.#config = config;
    this.#logger = logger;
    this.#isNew = booted.isNew;
  }

  /** Opens or creates the data directory. Rejects when the directory cannot be served. */
  static async open(dir: DataDir, options: KvServerOptions, host: Host): Promise<KvServer> {
    // The store may change before there is an API. Nobody watches then.
    let api: ApiServer | undefined;
    const hooks = {
      onRevision: (changes: ChangeList) => {
        options.onRevision?.(changes);
        api?.publish(changes);
      },
      onRestored: () => {
        options.onRestored?.(booted.store.currentRevision);
        api?.restored();
      },
      refusalOfRoot: async (token?: string) => (api ? api.refusalOfRoot(token) : fail("stopped")),
    };
    const booted = await bootIn(dir, { ...options, ...hooks }, host);
    api = newApi(booted.member, options, host);
    return new KvServer(booted, api, options);
  }

  /** Starts the member. Resolves when clients can be served, see `Member.publish`. */
  async start(): Promise<void> {
    this.member.start();
    const { name, advertiseClientUrls: clientUrls } = this.#config;
    await Promise.all([this.member.publish({ name, clientUrls }), this.api.policies.read()]);
  }

  /**
   * Compares the store with those of the other members, if the gate `InitialCorruptCheck` is on and
   * this start does not found the cluster. Rejects when it differs. Call before `start`.
   */
  async checkStore(): Promise<void> {
    if (this.#isNew || !this.#config.features.initialCorruptCheck) return;
    const reason = await this.member.checkInitially();
    if (reason === undefined) return;
    this.#logger.error("checkInitialHashKV failed", { error: reason });
    throw new FlagError(reason, "start");
  }

  /**
   * Hands over the lead, ends the calls that wait, runs `endCalls`, and stops the member.
   * `endCalls` must close what clients and peers have open. They are served during the hand-over,
   * so that they do not have to wait for an election.
   */
  async stop(endCalls: () => Promise<void>): Promise<void> {
    if (!this.member.isStopped) await this.member.handOver();
    this.api.endWaiting();
    await endCalls();
    this.api.flushAudit();
    await this.member.stop();
  }
}

function newApi(member: Member, options: KvServerOptions, host: Host): ApiServer {
  const { config, memory, credentials, logger } = options;
  const { txnOpsMax, requestBytesMax, quotaBytes, features } = config;
  const stopsOnDefragment = features.stopGrpcServiceOnDefrag;
  return new ApiServer({
    member,
    timeText: (ms) => new Date(ms).toISOString(),
    limits: { txnOpsMax, requestBytesMax, quotaBytes, stopsOnDefragment },
    memory,
    credentials,
    directoryId: options.directoryId,
    newValidator: options.newValidator ?? (() => new Validator()),
    logger,
    audit: options.audit ?? new AuditLog(logger.sinks),
    random: () => host.random(FRACTIONS) / FRACTIONS,
    electionMs: config.electionMs,
    progressIntervalMs: config.watchProgressMs,
    fragmentBytes: options.fragmentBytes ?? requestBytesMax + GRPC_OVERHEAD_BYTES,
  });
}
