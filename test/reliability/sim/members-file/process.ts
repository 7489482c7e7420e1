/** A process on a pod: the loops of `server/members-file`, with simulated ports. */
import type { StoredClaim } from "../../../../src/server/members-file/claim-file.ts";
import { followList } from "../../../../src/server/members-file/index.ts";
import { ANSWER_MS, Observer } from "../../../../src/server/members-file/observer.ts";
import type {
  DiskPort,
  HostPort,
  LoggerPort,
  Started,
  StartOptions,
} from "../../../../src/server/members-file/ports.ts";
import { idToHex } from "../../../../src/state/cluster/index.ts";
import type { Answer, MemberList, Witness } from "../../../../src/state/member-list/index.ts";
import { allSettled } from "../event-queue.ts";
import { OpenLog } from "./log.ts";
import { memberPort } from "./member-port.ts";
import type { Pod } from "./pod.ts";
import { Server } from "./server.ts";

/** Shorter than in production, so that it passes within a run. */
const GONE_MS = 10_000;
/** A pause of the loops takes up to this much longer, so that their rounds come in any order. */
const LATE_MS_MAX = 200;
const STOP_MS_MAX = 1000;

const SILENCE: Answer = { state: "silent", reason: "-" };
const NO_LOGGER: LoggerPort = { info: () => {}, warn: () => {}, error: () => {} };

export class Process {
  readonly #pod: Pod;
  readonly #witness: Witness;
  readonly #observer: Observer;
  /** The list with which the last round of questions began. */
  #askedList: MemberList = [];
  #isStandingBy = false;

  constructor(pod: Pod) {
    this.#pod = pod;
    this.#witness = pod.site.witness;
    this.#observer = this.#newObserver();
  }

  /** Starts the process. An error in it ends the run. */
  start(): Promise<void> {
    const running = this.#pod.getsFile ? this.#followList() : this.#serveWithoutFile();
    running.catch((error: unknown) => this.#endRun(error));
    return allSettled();
  }

  get isReady(): boolean {
    return this.#observer.situation.isReady;
  }

  /** What the process tells a person who asks why it is not ready. */
  get waiting(): string | undefined {
    return this.#observer.situation.waiting?.text;
  }

  #endRun(error: unknown): void {
    this.#pod.site.world.after(0, () => Promise.reject(error));
  }

  #wallMs(): number {
    return this.#pod.site.world.nowMs + this.#pod.clockMs;
  }

  #followList(): Promise<void> {
    return followList({
      host: this.#host(),
      disk: this.#disk(),
      observer: this.#observer,
      logger: NO_LOGGER,
      witness: this.#witness,
      isForced: this.#pod.isForced,
      onReady: () => this.#pod.site.judge.becomesReady(this.#pod.server!),
      drawId: () => this.#pod.site.judge.drawId(),
      backupObstacle: async () => undefined,
      wallMs: () => this.#wallMs(),
      signal: new AbortController().signal,
      goneMs: GONE_MS,
    });
  }

  async #serveWithoutFile(): Promise<void> {
    const started = await this.#startMember({
      start: this.#pod.disk.claim?.start,
      isForced: false,
      check: async () => undefined,
      opened: async () => {},
    });
    if (started.kind === "running") await started.removed.then(started.stop);
  }

  /** Every wait of the process ends through this one, which never ends after a kill. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#wakeIn(ms, resolve));
  }

  /** The time stands still until the process waits again. */
  #wakeIn(ms: number, resolve: () => void): void {
    this.#pod.site.world.after(ms, () => {
      if (this.#pod.process === this) resolve();
      return allSettled();
    });
  }

  // ---- questions

  #newObserver(): Observer {
    const pod = this.#pod;
    const { world, judge } = pod.site;
    const sleep = (ms: number): Promise<void> => {
      pod.note(`waits: ${observer.situation.waiting?.text ?? "for nothing"}`);
      return this.#sleep(ms + world.between(0, LATE_MS_MAX));
    };
    const observer = new Observer({
      name: pod.name,
      processId: judge.drawId(),
      file: {
        get list() {
          return pod.list;
        },
        problem: undefined,
      },
      ask: (url) => this.#ask(url),
      time: { now: () => world.nowMs, sleep },
      logger: NO_LOGGER,
    });
    // The judge must know of each round, also of one in which the process asks only itself.
    const askAll = observer.ask.bind(observer);
    observer.ask = (urls, ownUrls, limitMs) => {
      this.#askedList = pod.list;
      // The rounds for readiness have a limit, and run beside those that change the members.
      if (pod.server !== undefined && limitMs === undefined) judge.beginsRound(pod.server);
      return askAll(urls, ownUrls, limitMs);
    };
    return observer;
  }

  /** Each answer of a round is given at a moment of its own. */
  async #ask(url: string): Promise<Answer> {
    const { site, askMsMax } = this.#pod;
    const ms = site.world.between(1, askMsMax);
    await this.#sleep(ms);
    const other = this.#pod.dial(url)?.process;
    if (other !== undefined) return other.#answer();
    if (site.world.random.oneIn(3)) await this.#sleep(ANSWER_MS - ms);
    return SILENCE;
  }

  #answer(): Answer {
    const isListening = this.#isStandingBy || this.#pod.server !== undefined;
    return (isListening && this.#observer.report) || SILENCE;
  }

  // ---- the disk

  #disk(): DiskPort {
    const pod = this.#pod;
    return {
      claims: { read: async () => pod.disk.claim, write: (claim) => this.#storeClaim(claim) },
      prepare: async () => ({ kind: pod.disk.log === undefined ? "empty" : "member" }),
      repairFacts: async () => ({
        earlier: pod.repairedAtMs === undefined ? [] : [{ path: "-", atMs: pod.repairedAtMs }],
        room: [{ path: "-", freeBytes: pod.isDiskFull ? 0 : 1, neededBytes: 1 }],
      }),
      putAside: async (label) => {
        await this.#mayCrash();
        const isRepair = label.startsWith("damaged");
        try {
          pod.site.judge.putsAside(pod, { isRepair });
        } catch (violation) {
          // The loops would take it for a failure of the disk.
          this.#endRun(violation);
        }
        if (isRepair) pod.repairedAtMs = this.#wallMs();
        pod.disk = {};
        await this.#mayCrash();
        return label;
      },
    };
  }

  async #storeClaim(claim: StoredClaim): Promise<void> {
    const pod = this.#pod;
    const { id, founders, start } = claim;
    const hasWitness = Object.keys(this.#witness).length > 0;
    if (start === undefined && founders.length > 0)
      pod.site.judge.promises(pod, { id, hasWitness });
    if (start?.isFounder) pod.site.judge.founds(start, this.#askedList);
    await this.#store({ ...pod.disk, claim });
    const promised = founders.map((founder) => idToHex(founder.id));
    pod.note(`has stored the id ${idToHex(id)} and the founders [${promised}]`);
  }

  /** Changes the disk in one step. */
  async #store(disk: Pod["disk"]): Promise<void> {
    await this.#mayCrash();
    this.#pod.disk = disk;
    await this.#mayCrash();
  }

  #mayCrash(): Promise<void> {
    const pod = this.#pod;
    const { world, crashesAtWrites } = pod.site;
    if (crashesAtWrites && world.random.oneIn(12)) {
      pod.kill();
      pod.startIn(world.between(1, 3000));
    }
    return this.#sleep(world.between(1, world.random.oneIn(10) ? pod.askMsMax : 10));
  }

  // ---- the server

  /** A pod listens at its URL whatever its list says, as with flags for the URLs. */
  #host(): HostPort {
    return {
      configure: () => ({ hasPeerUrl: true }),
      openPorts: async () => {},
      standBy: (wait) => this.#listening(wait),
      startMember: (options) => this.#startMember(options),
    };
  }

  async #listening<T>(wait: () => Promise<T>): Promise<T> {
    this.#isStandingBy = true;
    const result = await wait();
    this.#isStandingBy = false;
    return result;
  }

  async #startMember({ start, isForced, check, opened }: StartOptions): Promise<Started> {
    const pod = this.#pod;
    if (pod.disk.damage !== undefined) return { kind: "damaged", damage: pod.disk.damage };
    if (pod.disk.log !== undefined) {
      const { memberId: id, clusterId, roster = { members: [], removedIds: [] } } = pod.disk.log;
      if (roster.removedIds.includes(id)) return { kind: "removed", ids: pod.disk.log };
      const conflict = await this.#listening(() => check({ id, clusterId, ...roster }));
      if (conflict !== undefined) return conflict;
    }
    const log = pod.disk.log ?? { ...start!.ids };
    if (pod.disk.log === undefined) await this.#store({ ...pod.disk, log });
    await opened();
    const wal = await OpenLog.open(log, { isForced });
    const isEmpty = (wal.storage.initialState().hardState?.commit ?? 0) === 0;
    const server = new Server(pod, log, wal, isEmpty ? start : undefined);
    pod.server = server;
    pod.site.judge.starts(server);
    server.run();
    const when = (holds: () => boolean): Promise<void> =>
      new Promise((resolve) => server.when(holds, () => this.#wakeIn(0, resolve)));
    return {
      kind: "running",
      member: memberPort(server, (ms) => this.#sleep(ms)),
      hasClientPort: true,
      links: server,
      serving: when(() => server.isPublished),
      removed: when(() => server.isRemoved),
      damaged: when(() => pod.disk.damage !== undefined).then(() => {
        pod.endMember("closed");
        return pod.disk.damage!;
      }),
      stop: async () => {
        await this.#sleep(pod.site.world.between(1, STOP_MS_MAX));
        pod.endMember("closed");
      },
    };
  }
}
