import { Prng } from "../../../../src/common/base/index.ts";
import { type Damage, RemovedError } from "../../../../src/server/data-dir/index.ts";
import { followList } from "../../../../src/server/members-file/index.ts";
import { ANSWER_MS, Observer } from "../../../../src/server/members-file/observer.ts";
import type {
  Conflict,
  DiskPort,
  HostPort,
  LinksPort,
  Started,
  StartOptions,
} from "../../../../src/server/members-file/ports.ts";
import {
  type Answer,
  lineFor,
  reportFromJson,
  reportToJson,
  roleIn,
} from "../../../../src/state/member-list/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { type Life, type Listing, TraceLogger } from "../cluster/life.ts";
import { LifeTime } from "../cluster/machine-time.ts";
import type { ListedMachine } from "./machine.ts";

/** Shorter than in production, so that it passes within a run. */
const GONE_MS = 10_000;
/** The longest time that the loops wait for the disk. */
const DISK_MS_MAX = 20;

const SILENCE: Answer = { state: "silent", reason: "no answer" };

/** A process with `--members-file`. It stands for `serve/listed-host.ts`; each member is a `Life`. */
export class ListedProcess implements HostPort {
  readonly observer: Observer;
  readonly #machine: ListedMachine;
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #time: LifeTime;
  readonly #stopping = new AbortController();

  constructor(machine: ListedMachine, cluster: Cluster, seed: number) {
    this.#machine = machine;
    this.#cluster = cluster;
    this.#random = new Prng(seed);
    this.#time = new LifeTime(machine.clock, seed);
    const { name } = machine;
    const logger = new TraceLogger((what) => cluster.say(name, what));
    const drawId = (): bigint => BigInt(1 + this.#random.below(2 ** 30)) * 0x2_0000_0001n;
    this.observer = new Observer({
      name,
      processId: drawId(),
      file: {
        get list() {
          return machine.list;
        },
        problem: undefined,
      },
      ask: (url) => this.#ask(url),
      time: this.#time,
      logger,
    });
    followList({
      host: this,
      disk: this.#disk(),
      observer: this.observer,
      logger,
      witness: {},
      isForced: false,
      onReady: () => cluster.say(name, "is ready"),
      drawId,
      backupObstacle: async () => undefined,
      wallMs: () => machine.clock.present + machine.wallOffset,
      signal: this.#stopping.signal,
      goneMs: GONE_MS,
    }).catch((error: Error) => cluster.violate(`the loops of ${name} died: ${error.stack}`));
  }

  get isAlive(): boolean {
    return !this.#time.isOver;
  }

  /** Makes the process end together with its member, as after a signal. */
  abort(): void {
    this.#stopping.abort();
  }

  end(): void {
    this.abort();
    this.#time.isOver = true;
  }

  /** The process listens whatever its list says, as with flags for the URLs. */
  configure(): { readonly hasPeerUrl: boolean } {
    return { hasPeerUrl: true };
  }

  async openPorts(): Promise<void> {}

  standBy(wait: () => Promise<void>): Promise<void> {
    return wait();
  }

  startMember({ start, check, opened }: StartOptions): Promise<Started> {
    const machine = this.#machine;
    const started = Promise.withResolvers<Started>();
    const serving = Promise.withResolvers<void>();
    const removed = Promise.withResolvers<void>();
    const damaged = Promise.withResolvers<Damage>();
    const ended = Promise.withResolvers<void>();
    let conflict: Conflict | undefined;
    machine.startMember({
      options: {
        bootstrap: async () => start!,
        ...memberOptionsOf(machine),
        admit: async ({ memberId: id, clusterId }, roster) => {
          conflict = await check({ id, clusterId, ...roster });
          if (conflict !== undefined) throw new Error("the member must stand by");
        },
      },
      opened: async (life) => {
        await opened();
        // This never ends if the member has found damage meanwhile.
        await life.time.sleep(0);
        machine.runs(life.member!);
        started.resolve({
          kind: "running",
          member: life.member!,
          links: linksOf(life),
          hasClientPort: true,
          serving: serving.promise,
          removed: removed.promise,
          damaged: damaged.promise,
          stop: () => {
            if (life.isAlive) void life.stop();
            return ended.promise;
          },
        });
      },
      serves: serving.resolve,
      removed: removed.resolve,
      damaged: (damage) => {
        started.resolve({ kind: "damaged", damage });
        damaged.resolve(damage);
      },
      refused: (error) => {
        if (error instanceof RemovedError) started.resolve({ kind: "removed", ids: error.ids });
        else if (conflict !== undefined) started.resolve(conflict);
        else return false;
        return true;
      },
      ended: (end) => {
        if (end === "disk failed" || this.#stopping.signal.aborted) this.end();
        else ended.resolve();
      },
    });
    return started.promise;
  }

  /** The disk has room for each repair, and a person deletes at once what was put aside. */
  #disk(): DiskPort {
    const machine = this.#machine;
    const late = <T>(work: () => T): Promise<T> =>
      this.#time.sleep(this.#random.below(DISK_MS_MAX)).then(work);
    return {
      claims: {
        read: () => late(() => machine.claim),
        write: (claim) => late(() => void (machine.claim = claim)),
      },
      prepare: () => late(() => ({ kind: machine.hasLog ? "member" : "empty" })),
      repairFacts: () => late(() => ({ earlier: [], room: [] })),
      putAside: (label) => late(() => machine.putAside()).then(() => label),
    };
  }

  /** A question and its answer meet the cuts, delays and pauses that raft's messages meet. */
  #ask(url: string): Promise<Answer> {
    const { network, clock, machines } = this.#cluster;
    const own = this.#machine.name;
    const other = machines.find(({ name }) => url.startsWith(`http://${name}-`)) as ListedMachine;
    const send = (from: string, to: string, arrive: () => void): void => {
      if (from === to) clock.after(0, arrive);
      else if (network.isOpen(from, to)) clock.after(network.delayBetween(from, to), arrive);
    };
    return new Promise((resolve) => {
      const reply = (): void => {
        const report = other.process?.observer.report;
        const answer = report === undefined ? SILENCE : reportFromJson(reportToJson(report));
        send(other.name, own, () => this.#time.arrive(() => resolve(answer)));
      };
      send(own, other.name, () => other.clock.run(reply));
      this.#time.after(ANSWER_MS, () => resolve(SILENCE));
    });
  }
}

function memberOptionsOf(machine: ListedMachine): Listing["options"] {
  return {
    listedRole: (member) => roleIn(machine.list, member),
    isListed: (member) => lineFor(machine.list, member) !== undefined,
    peerFeatures: {
      read: async () => machine.peerFeatures,
      write: (features) => void (machine.peerFeatures = new Map(features)),
    },
  };
}

/** All URLs of a machine lead to it, so routes change nothing. */
function linksOf({ member, links }: Life): LinksPort {
  const linkedIds = (): bigint[] =>
    member!.state.members
      .list()
      .flatMap(({ id }) => (links!.activeSince(id) === undefined ? [] : id));
  return { setRoutes: () => {}, linkedIds, heardIds: linkedIds };
}
