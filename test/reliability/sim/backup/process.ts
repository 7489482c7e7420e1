/** The real steps and the real `Destination`, with simulated members, clocks and delays. */
import { Destination } from "../../../../src/apps/backup/destination.ts";
import { Backup } from "../../../../src/apps/backup/steps/backup.ts";
import type { Clocks } from "../../../../src/apps/backup/steps/context.ts";
import type {
  Effect,
  Event,
  Failure,
  StoreEffect,
} from "../../../../src/apps/backup/steps/events.ts";
import type { Status } from "../../../../src/apps/backup/steps/status.ts";
import { textToBytes } from "../../../../src/common/base/index.ts";
import type { Logger } from "../../../../src/common/observe/index.ts";
import type { Archive } from "../../../../src/storage/archive/index.ts";
import type { Cluster, Member } from "./cluster.ts";
import type { World } from "./world.ts";

export const UPLOAD_INTERVAL_MS = 2000;
export const DELAY_MS_MAX = 10_000;
const BATCH = { ms: 1000, entries: 20 };
const SETTINGS = {
  leaseTtlSecondsMin: 2,
  learnersMax: 1,
  persistCheckpoints: false,
  quotaBytes: 0,
};

/** What the processes of one run share. Faults change the fields. */
export interface Environment {
  readonly world: World;
  readonly cluster: Cluster;
  archive: Archive;
  readonly snapshotIntervalMs: number;
  readonly retentionMs: number;
  /** The longest delay of a request, and of its answer. */
  delayMs: number;
  /** No request reaches the store before this time. */
  hangsUntilMs: number;
  /** Unless it is 0, each step kills the process with a chance of one in this number. */
  killOneIn: number;
  /** Runs a pruning, and inspects the store before and after it. */
  watchPruning: (prune: () => Promise<Event>, timeline: string | undefined) => Promise<Event>;
}

export interface ProcessOptions {
  readonly name: string;
  readonly isOnce: boolean;
  readonly retentionMs: number | undefined;
  readonly onEnd: (how: "killed" | "done" | Error) => void;
}

export class Process {
  readonly status: Status;
  readonly beganMs: number;
  isAlive = true;
  /** The timeline of its last upload. */
  timeline: string | undefined;
  /**
   * The process has checked for all damage from before this time: at its start, or with a list that
   * found none.
   */
  lookedMs: number;
  readonly #env: Environment;
  readonly #options: ProcessOptions;
  readonly #backup: Backup;
  readonly #destination: Destination;
  #link: { readonly member: Member; readonly starts: number; nextIndex: number } | undefined;
  #wakeMs = Infinity;

  constructor(env: Environment, options: ProcessOptions) {
    const { world, archive, snapshotIntervalMs } = env;
    [this.#env, this.#options, this.beganMs] = [env, options, world.nowMs];
    this.lookedMs = world.nowMs;
    const log = (message: string, fields?: object): void =>
      world.note(`${options.name}: ${message} ${Object.values(fields ?? {}).join(", ")}`);
    const logger = { debug: () => {}, info: log, warn: log, error: log } as unknown as Logger;
    const clocks = (): Clocks => this.#clocks;
    const identify = async (): Promise<undefined> => undefined;
    const destination = new Destination({
      ...options,
      archive,
      mayShorten: false,
      logger,
      clocks,
      identify,
    });
    const newId = (): string => world.random.next().toString(16).padStart(12, "0");
    this.#destination = destination;
    this.#backup = new Backup(
      {
        endpoints: ["0", "1", "2"],
        isOnce: options.isOnce,
        uploadIntervalMs: UPLOAD_INTERVAL_MS,
        snapshotIntervalMs,
        keyId: archive.keys[0]?.id,
        logger,
        newWriter: (clusterId, parent) => destination.newWriter(clusterId, parent, newId()),
      },
      this.#clocks,
    );
    this.status = this.#backup.status;
    this.#answer(0, () => ({ kind: "tick" }));
  }

  changeKeys(keys: Archive["keys"]): void {
    this.#destination.keys = keys;
    this.step({ kind: "key-changed", keyId: keys[0]!.id });
  }

  end(how: Parameters<ProcessOptions["onEnd"]>[0]): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.#env.world.note(`${this.#options.name} ends: ${how}`);
    this.#options.onEnd(how);
  }

  step(event: Event): void {
    const { world, killOneIn } = this.#env;
    if (!this.isAlive) return;
    const { effects, wakeMs } = this.#backup.step(event, this.#clocks);
    for (const effect of effects) this.#perform(effect);
    if (wakeMs !== this.#wakeMs && wakeMs < Infinity) {
      world.after(
        wakeMs - world.nowMs,
        () => this.#wakeMs === wakeMs && this.step({ kind: "tick" }),
      );
    }
    this.#wakeMs = wakeMs;
    if (killOneIn > 0 && world.random.oneIn(killOneIn)) this.end("killed");
  }

  get #clocks(): Clocks {
    const { world } = this.#env;
    return { nowMs: world.nowMs, wallMs: world.clock("writer") };
  }

  #perform(effect: Effect): void {
    const { cluster } = this.#env;
    switch (effect.kind) {
      case "connect": {
        const member = cluster.members[Number(effect.endpoint)]!;
        this.#link = { member, starts: member.starts, nextIndex: Infinity };
        return;
      }
      case "disconnect":
        this.#link = undefined;
        return;
      case "stream":
        this.#link!.nextIndex = effect.fromIndex || Infinity;
        return this.#read(10);
      case "read":
        return this.#read(BATCH.ms);
      case "identify":
        return this.#askMember(10, "left", () => ({ kind: "identified", clusterId: cluster.id }));
      case "fetch":
        return this.#fetch();
      case "discard":
        return;
      case "end":
        return this.end(effect.error ?? "done");
      default:
        return this.#askStore(effect);
    }
  }

  #read(ms: number): void {
    const [link, { cluster }] = [this.#link!, this.#env];
    const left = (kind: Failure["kind"]): Event => ({
      kind: "left",
      failure: { kind, text: kind },
    });
    this.#askMember(ms, "left", () => {
      if (link.member.program === "etcd") return left("no-log");
      if (link.nextIndex < link.member.firstIndex) return left("log-lost");
      const sent = cluster.life.moments.slice(link.nextIndex - 1, link.nextIndex + BATCH.entries);
      link.nextIndex += sent.length;
      const batch = {
        clusterId: cluster.id,
        settings: SETTINGS,
        entries: sent.map(({ entry }) => entry),
        revision: sent.at(-1)?.revision ?? 0,
        confirmedIndex: cluster.latest.index,
      };
      return { kind: "batch", batch };
    });
  }

  #fetch(): void {
    const { world, cluster } = this.#env;
    const { index, revision, sum } = cluster.latest;
    const file = {
      index,
      revision,
      timeMs: world.clock("writer"),
      identity: cluster.identityAt(this.#link!.member),
      async *chunks() {
        yield textToBytes(JSON.stringify({ index, revision, sum }));
      },
      close: async () => {},
    };
    this.#askMember(world.between(50, 4000), "fetch-failed", () => ({ kind: "fetched", file }));
  }

  #askMember(ms: number, failed: "left" | "fetch-failed", answer: () => Event): void {
    const { member, starts } = this.#link!;
    const failure = { kind: "failed", text: "the member is down" } as const;
    this.#answer(ms, () =>
      member.isUp && member.starts === starts ? answer() : { kind: failed, failure },
    );
  }

  /** A request that is on its way may take effect after its process was killed. */
  #askStore(effect: StoreEffect): void {
    const env = this.#env;
    const { world } = env;
    const perform = (): Promise<Event> => this.#destination.perform(effect);
    const askedMs = world.nowMs;
    const waitMs = Math.max(0, env.hangsUntilMs - world.nowMs) + world.between(1, env.delayMs);
    world.after(waitMs, async () => {
      if (!this.isAlive && (!effect.kind.startsWith("put-") || world.random.oneIn(2))) return;
      const event = await (effect.kind === "prune"
        ? env.watchPruning(perform, effect.timeline)
        : perform());
      if (event.kind === "stored") this.timeline = event.object.run.timeline;
      // An upload that was falsely confirmed may still be unknown to a list that begins soon after.
      if (event.kind === "listed" && event.listing.losses.length === 0) {
        this.lookedMs = Math.max(this.beganMs, askedMs - DELAY_MS_MAX);
      }
      this.#answer(world.between(1, env.delayMs), () => event);
    });
  }

  #answer(ms: number, event: () => Event): void {
    this.#env.world.after(ms, () => this.isAlive && this.step(event()));
  }
}
